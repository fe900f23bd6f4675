// The id of a message, which receivers use as an idempotency key.
//
// A counter would begin again in another cluster, and after a restore. So the id is a hash of all
// that tells its entry from any other: the cluster's birth id, the machine, the position and the
// time. It has the form of a UUID of version 8 (RFC 9562), which many services ask for.
import { createHash } from 'node:crypto';
import type { ApplyContext } from '../../../contracts/index.ts';

/** In `openCluster`, the context of an entry also says in which cluster and machine it runs. */
export type PlacedContext = ApplyContext & { readonly origin?: string };

export function messageIdOf(number: number, entry: PlacedContext): string {
  const { index, origin = '', term, timeMs, wallMs = timeMs } = entry;
  const text = `${number} ${index} ${term} ${timeMs} ${wallMs} ${origin}`;
  const hex = createHash('sha256').update(text).digest('hex');
  const variant = '89ab'[Number.parseInt(hex.charAt(16), 16) % 4];
  const third = `8${hex.slice(13, 16)}`;
  const fourth = `${variant}${hex.slice(17, 20)}`;
  return [hex.slice(0, 8), hex.slice(8, 12), third, fourth, hex.slice(20, 32)].join('-');
}
