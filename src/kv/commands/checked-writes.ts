// Caches the results of validating a transaction: full key names, and checked copies of received
// versions. Applying it needs them again, and computing them is most of the work.
import type { Version } from '../../versions/index.ts';

export interface CheckedWrites {
  /** The number of leading received versions that are not shared, and so need no copy. */
  readonly own: number;
  /** The full names of the keys, in the order of the writes. */
  readonly names: string[];
  /** For each write, a checked copy of its received version, if it has one. */
  readonly received: (Version | undefined)[];
  /** The parts of each composed content. */
  readonly parts?: ReadonlyMap<Uint8Array, readonly Uint8Array[]> | undefined;
}
