// The cheapest way to learn the revision of the keys.
import type { KvQuery } from '../commands/commands.ts';

/**
 * Reads one key, which need not exist. A list would walk over deleted keys, even with the limit 0.
 *
 * @internal
 */
export function revisionQuery(namespace: string): KvQuery {
  return { type: 'get', namespace, key: '\0' };
}
