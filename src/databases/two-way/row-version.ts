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
//
// Versions only order the states of one row. Two rows with the same key are told apart by their
// origins: a database draws one when it first writes a key, and the origin travels with the row.
// Rows that were found equal have the origin 0, which matches every other.
//
// A key may be used again after a delete. So each state also says when each database last did that,
// as a version vector: a row has replaced another one if it has seen all reuses that the other one
// has, and a later one. If each has a reuse that the other one lacks, they are different rows.

/** How a conflict is resolved: the later write wins, or that of the primary database. */
export type TwoWayRule = 'newerWins' | 'primaryWins';

export interface RowVersion {
  readonly major: bigint;
  readonly minor: bigint;
}

export interface RowState extends RowVersion {
  readonly isPresent: boolean;
  /** Undefined if the key was neither written here nor compared with the other database. */
  readonly origin: bigint | undefined;
  /** Whether the origin is stored for this key. */
  readonly isRecorded: boolean;
  /** When the primary and the secondary last gave this key to a new row; 0 if never. */
  readonly reuses: readonly [primary: bigint, secondary: bigint];
  /** The new columns whose values were neither written here nor compared with the other side. */
  readonly undecided: readonly string[];
}

export interface JudgingRules {
  readonly isFromPrimary: boolean;
  /** Whether rows with different origins are treated as states of one row. */
  readonly resolvesCollisions: boolean;
}

/** Says whether the target takes the incoming state, keeps its own, or cannot decide. */
export function judge(
  incoming: RowState,
  local: RowState,
  isDifferent: boolean,
  { isFromPrimary, resolvesCollisions }: JudgingRules,
): 'take' | 'keep' | 'collision' {
  const isTaken = wins(incoming, local, isFromPrimary);
  const [winner, loser] = isTaken ? [incoming, local] : [local, incoming];
  // A write to a row must not destroy the row that has replaced it.
  const losesRow = areStrangers(incoming, local) || (loser.isPresent && hasReuse(loser, winner));
  if (resolvesCollisions || !isDifferent || !losesRow) return isTaken ? 'take' : 'keep';
  // A delete removes only its own row. A row without an origin may or may not be that one.
  const present = [incoming, local].filter(({ isPresent }) => isPresent);
  if (present.length > 1 || present[0]?.origin === undefined) return 'collision';
  return incoming.isPresent ? 'take' : 'keep';
}

/** Whether `one` comes from a reuse of the key that `other` has not seen. */
export function hasReuse(one: RowState, other: RowState): boolean {
  return one.reuses[0] > other.reuses[0] || one.reuses[1] > other.reuses[1];
}

/** Whether nothing shows that the two are states of one row, or that one has replaced the other. */
export function areStrangers(one: RowState, other: RowState): boolean {
  if (hasReuse(one, other) && hasReuse(other, one)) return true;
  const isBlank = ({ isPresent, major, minor }: RowState) =>
    !isPresent && major === 0n && minor === 0n;
  if ([one, other].some((each) => each.origin === 0n || isBlank(each))) return false;
  return one.origin === undefined || one.origin !== other.origin;
}

/** Returns the columns that the winner has not decided, and the loser has. */
export function takenFromLoser(
  winner: RowState,
  loser: RowState,
  columns: readonly string[],
): readonly string[] {
  if (!winner.isPresent || !loser.isPresent) return [];
  return winner.undecided.filter((it) => columns.includes(it) && !loser.undecided.includes(it));
}

/** The state of the winner, once it has the values of `takenFromLoser`. */
export function mergeStates(winner: RowState, loser: RowState): RowState {
  if (!winner.isPresent) {
    // The loser's row may still be on its way, and must not count as newer than its tombstone.
    const latest = (at: 0 | 1) =>
      (winner.reuses[at] > loser.reuses[at] ? winner : loser).reuses[at];
    return { ...winner, reuses: [latest(0), latest(1)], undecided: [] };
  }
  if (!loser.isPresent) return winner;
  const origin = winner.origin === loser.origin ? winner.origin : 0n;
  const undecided = winner.undecided.filter((name) => loser.undecided.includes(name));
  return { ...winner, origin, undecided };
}

export function compareVersions(one: RowVersion, other: RowVersion): number {
  return Math.sign(Number(one.major - other.major) || Number(one.minor - other.minor));
}

/**
 * Rows with the same version differ if they are older than the replication, if no trigger saw their
 * change, or if a column was new. A row then wins against its absence, so that only a recorded
 * delete removes data. Otherwise the database that wrote the version has the original.
 */
function wins(incoming: RowState, local: RowState, isFromPrimary: boolean): boolean {
  const order =
    compareVersions(incoming, local) || Number(incoming.isPresent) - Number(local.isPresent);
  const isFromAuthor = isFromPrimary === (incoming.minor === 0n);
  return order === 0 ? isFromAuthor : order > 0;
}

const NOW = '(extract(epoch from clock_timestamp()) * 1000000)::bigint';

/** The SQL expression for an origin that the other database cannot draw. */
export function newOrigin(isPrimary: boolean): string {
  return isPrimary ? NOW : `-${NOW}`;
}

/** The SQL expression for a time of the hybrid logical clock that follows `last`. */
export function timeAfter(last: string): string {
  return `greatest(${NOW}, ${last} + 1)`;
}

/** The SQL expressions for the version of a new write, from those for the version before it. */
export function nextVersion(
  rule: TwoWayRule,
  isPrimary: boolean,
  [major, minor]: readonly [string, string],
): readonly [string, string] {
  if (rule === 'newerWins') return [timeAfter(major), isPrimary ? '0' : '-1'];
  return isPrimary ? [timeAfter(major), '0'] : [major, timeAfter(minor)];
}
