// A simulated snapshot contains the entries up to its index. Its bytes are only counted, but each
// piece that is on its way says to which snapshot it belongs.
import type { SnapshotHead } from '../../../raft/index.ts';
import type { SimEntry } from './sim-entry.ts';

export interface SimSnapshot {
  readonly head: SnapshotHead;
  /** Entry i is at place i - 1. */
  readonly prefix: readonly SimEntry[];
}

/** A snapshot on a disk. */
export interface KeptSnapshot {
  readonly snapshot: SimSnapshot;
  /** Its bytes are damaged, which its receiver finds out. */
  readonly isRotten: boolean;
  /** It was taken from a state machine that had diverged. */
  isBad: boolean;
}

/** A snapshot that has arrived in part. */
export interface PartialReception {
  readonly snapshot: SimSnapshot;
  stored: number;
  isDamaged: boolean;
}

/** The contents of a chunk. */
export interface SimChunk {
  readonly snapshot: SimSnapshot;
  readonly isDamaged: boolean;
}

/** Work that takes a member's disk or state machine some time. */
export type SnapshotWork =
  | { readonly kind: 'saved'; readonly kept: KeptSnapshot; readonly machineDurable: number }
  | { readonly kind: 'given-up' }
  | { readonly kind: 'opened'; readonly visit: number }
  | {
      readonly kind: 'stored';
      readonly visit: number;
      readonly piece: SimChunk;
      readonly from: number;
      readonly until: number;
    }
  | { readonly kind: 'kept'; readonly visit: number }
  | { readonly kind: 'restored'; readonly kept: KeptSnapshot; readonly run: number };
