// Decides which of two states of a row wins. Both databases use the same total order, so they end
// with the same row, in whichever order the changes arrive and however often they are sent.
//
// Each write gives its row a version, a pair of numbers that is larger than the version before it.
// A write therefore wins against everything that its database had received, whatever the clocks
// say. The rule for conflicts only decides how the numbers are chosen:
//
//   rule          write in the primary    write in the secondary
//   newerWins     (now, 0)                (now, -1)
//   primaryWins   (now, 0)                (unchanged, now)
//
// `now` is a hybrid logical clock: the time in microseconds, or the last number plus one. A deleted
// row keeps its version as a tombstone. A row that was never written has the version (0, 0). So
// the second number also says where a version was written: it is 0 exactly for the primary.

/** How a conflict is resolved: the later write wins, or that of the primary database. */
export type TwoWayRule = 'newerWins' | 'primaryWins';

export interface RowVersion {
  readonly major: bigint;
  readonly minor: bigint;
}

export interface RowState extends RowVersion {
  readonly isPresent: boolean;
}

export function compareVersions(one: RowVersion, other: RowVersion): number {
  return Math.sign(Number(one.major - other.major) || Number(one.minor - other.minor));
}

/**
 * Rows with the same version differ if they are older than the replication, if no trigger saw their
 * change, or if a column was new. A row then wins against its absence, so that only a recorded
 * delete removes data. Otherwise the database that wrote the version has the original.
 */
export function wins(incoming: RowState, local: RowState, isFromPrimary: boolean): boolean {
  const order =
    compareVersions(incoming, local) || Number(incoming.isPresent) - Number(local.isPresent);
  const isFromAuthor = isFromPrimary === (incoming.minor === 0n);
  return order === 0 ? isFromAuthor : order > 0;
}

/** The SQL expressions for the version of a new write, from those for the version before it. */
export function nextVersion(
  rule: TwoWayRule,
  isPrimary: boolean,
  [major, minor]: readonly [string, string],
): readonly [string, string] {
  const now = '(extract(epoch from clock_timestamp()) * 1000000)::bigint';
  const after = (last: string) => `greatest(${now}, ${last} + 1)`;
  if (rule === 'newerWins') return [after(major), isPrimary ? '0' : '-1'];
  return isPrimary ? [after(major), '0'] : [major, after(minor)];
}
