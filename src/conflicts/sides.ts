// Orders the two sides of a conflict by age, with the same result at every site.
import type { Version } from '../versions/index.ts';
import { compareAges, covers } from '../versions/internal.ts';
import type { Conflict } from './conflict.ts';

/** One side of a conflict: `source` is the received version, and `target` the local one. */
export type Side = 'source' | 'target';

/**
 * The side with the later version. A version that has seen the other's write is later, whatever the
 * clocks say. The two can still conflict, if that write has won against a third one.
 *
 * @internal
 */
export function newerSide({ source, target }: Pick<Conflict<unknown>, 'source' | 'target'>): Side {
  const isSeen = covers(source.stamp.ctx, target.stamp.dot);
  if (isSeen !== covers(target.stamp.ctx, source.stamp.dot)) return isSeen ? 'source' : 'target';
  return compareVersionAges(source, target) > 0 ? 'source' : 'target';
}

/**
 * The opposite side.
 *
 * @internal
 */
export function otherSide(side: Side): Side {
  return side === 'source' ? 'target' : 'source';
}

/** If one write has two contents, both have the same stamp, and only their checksums differ. */
function compareVersionAges(a: Version<unknown>, b: Version<unknown>): number {
  const age = compareAges(a.stamp, b.stamp);
  if (age !== 0) return age;
  return a.checksum < b.checksum ? -1 : 1;
}
