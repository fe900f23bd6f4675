// The ids of snapshots. That of a machine with `lastApplied` ends with the last entry that had an
// effect on the machine. An id travels with its snapshot and seeds its checksums, and no release
// interprets the rest of it, so older ones can still receive such a snapshot.
import type { SnapshotInfo } from '../../contracts/index.ts';

const LAST_EFFECT = /-effect-(\d+)$/;

/** `unique` tells apart all snapshots of one entry. */
export function snapshotId(
  { index, term }: Pick<SnapshotInfo, 'index' | 'term'>,
  unique: string,
  lastEffect: number | undefined,
): string {
  const id = `${index}-${term}-${unique}`;
  return lastEffect === undefined ? id : `${id}-effect-${lastEffect}`;
}

/**
 * A state machine that has applied this entry has the whole state of the snapshot. Undefined if the
 * id does not say.
 */
export function lastEffectOf({ id }: Pick<SnapshotInfo, 'id'>): number | undefined {
  const digits = LAST_EFFECT.exec(id)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
