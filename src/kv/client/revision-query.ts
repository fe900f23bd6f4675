// The cheapest way to learn the revision of the keys.
import type { KvQuery } from '../commands/commands.ts';

/**
 * Reads one key, which need not exist. A list would walk over deleted keys, even with the limit 0.
 * A token may be limited to the keys with `prefix`.
 *
 * @internal
 */
export function revisionQuery(namespace: string, prefix = ''): KvQuery {
  return { type: 'get', namespace, key: `${prefix}\0` };
}
