// Estimates the memory of a KvState from counters. The process cannot measure it: its own figures
// include garbage and the host's data, and rise too late. The estimates are for the state after a
// restore, which shares no strings or contents. They decide nothing inside `apply`.
import type { KvState } from './kv-state.ts';

/** An amount of memory, in bytes. */
export interface Footprint {
  readonly heapBytes: number;
  /** Includes the heap. */
  readonly totalBytes: number;
}

/** A revision in the change log, with its history hash, and its place in a snapshot header. */
const REVISION_HEAP_BYTES = 80;
/** A key in the hash index, the sorted index and the address table. */
const KEY_INDEX_BYTES = 64;
/** Slabs also hold garbage, and each older row has a place in the address table. */
const ROW_FACTOR = 1.2;
const ROW_HEADER_BYTES = 56;
/** The id of a tombstone in its group. */
const TOMBSTONE_HEAP_BYTES = 24;

export function footprintOf(state: KvState): Footprint {
  const { chunks, expiries, leases, locks, log, pins, revision, rows } = state;
  const logBytes = (revision - log.floor + state.namespaces.size) * REVISION_HEAP_BYTES;
  const lifetimeBytes = leases.heapBytes + locks.heapBytes + expiries.heapBytes;
  const listBytes = state.tombstones.size * TOMBSTONE_HEAP_BYTES;
  const heapBytes = logBytes + lifetimeBytes + listBytes + rows.heapBytes + pins.heapBytes;
  const rowBytes = Math.ceil(rows.rowBytes * ROW_FACTOR) + rows.table.size * KEY_INDEX_BYTES;
  const contentBytes = rows.objectContentBytes + pins.contentBytes + chunks.bytes;
  return { heapBytes, totalBytes: heapBytes + rowBytes + contentBytes };
}

/** The part of `footprintOf` that purging all tombstones would free. */
export function footprintOfTombstones({ tombstones: { rowBytes, size } }: KvState): Footprint {
  const heapBytes = size * TOMBSTONE_HEAP_BYTES;
  const totalBytes = heapBytes + Math.ceil(rowBytes * ROW_FACTOR) + size * KEY_INDEX_BYTES;
  return { heapBytes, totalBytes };
}

/** Estimates what new keys would add, if their names and contents have `bytes` in all. */
export function footprintOfWrites(
  { log, revision, settings }: KvState,
  keys: number,
  bytes: number,
): Footprint & { readonly rowBytes: number } {
  const freeRevisions = Math.max(0, settings.keepRevisions - (revision - log.floor));
  const heapBytes = Math.min(keys, freeRevisions) * REVISION_HEAP_BYTES;
  const rowBytes = keys * ROW_HEADER_BYTES + bytes;
  const totalBytes = heapBytes + Math.ceil(rowBytes * ROW_FACTOR) + keys * KEY_INDEX_BYTES;
  return { heapBytes, rowBytes, totalBytes };
}
