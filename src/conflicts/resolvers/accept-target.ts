import type { DeterministicResolver } from '../resolver.ts';

/**
 * The version at this site wins. Whichever site meets a conflict decides it, so give the other site
 * `acceptSource`: this site's version then wins wherever the conflict is met.
 */
export function acceptTarget<V>(): DeterministicResolver<V> {
  return { name: 'acceptTarget', deterministic: true, resolve: () => ({ type: 'target' }) };
}
