import type { DeterministicResolver } from '../resolver.ts';

/**
 * The received version wins. Whichever site meets a conflict decides it, so give the other site
 * `acceptTarget`: its version then wins wherever the conflict is met.
 */
export function acceptSource<V>(): DeterministicResolver<V> {
  return { name: 'acceptSource', deterministic: true, resolve: () => ({ type: 'source' }) };
}
