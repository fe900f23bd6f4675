// What is found out about the writes of a command while it is checked. Carrying it out needs the
// same again, and finding it out takes longer than the rest.
import type { Version } from '../../versions/index.ts';

export interface CheckedWrites {
  /** So many of the first received versions are objects that nobody else has. */
  readonly own: number;
  /** The full names of the keys, in the order of the writes. */
  readonly names: string[];
  /** For each write, a checked copy of its received version, if it has one. */
  readonly received: (Version | undefined)[];
  /** The parts of the contents that were put together. */
  readonly parts?: ReadonlyMap<Uint8Array, readonly Uint8Array[]> | undefined;
}
