// Predicts whether a series of transactions fits the quotas. It is exact for `maxBytes`, and an
// estimate for memory. It reserves nothing, so other writers may still take the room.
import type { Quota } from '../../contracts/index.ts';
import type { KvQuery } from '../commands/commands.ts';
import { footprintOfWrites } from '../state/footprint.ts';
import type { KvState } from '../state/kv-state.ts';
import { COUNTED_OVERHEAD_BYTES } from '../state/retention.ts';
import { maxBytesQuota } from './max-bytes.ts';
import type { MemoryQuota } from './memory-quota.ts';

/** Returns the first quota that would be exceeded, with the bytes that would be used then. */
export function exceededQuota(
  state: KvState,
  memory: MemoryQuota,
  { addedBytes, addedKeys, writtenBytes }: KvQuery & { readonly type: 'room' },
): Quota | undefined {
  const { heapBytes, rowBytes, totalBytes } = footprintOfWrites(state, addedKeys, writtenBytes);
  const needed: Readonly<Record<string, number>> = {
    maxBytes: addedKeys * COUNTED_OVERHEAD_BYTES + addedBytes,
    heap: heapBytes,
    memory: totalBytes,
    rows: rowBytes,
  };
  for (const quota of [maxBytesQuota(state) ?? [], memory.quotasOf(state)].flat()) {
    const usedBytes = quota.usedBytes + (needed[quota.name] ?? 0);
    if (usedBytes > Math.max(quota.usedBytes, quota.limitBytes)) return { ...quota, usedBytes };
  }
  return undefined;
}
