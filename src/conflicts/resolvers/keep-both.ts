import type { DeterministicResolver } from '../resolver.ts';

/**
 * Keeps both versions: the newer one under the key, and a copy of the older one under `key~site`.
 * If that key exists with another value, the copy goes to `key~site~checksum`.
 */
export function keepBoth<V>(): DeterministicResolver<V> {
  return { name: 'keepBoth', deterministic: true, resolve: () => ({ type: 'both' }) };
}
