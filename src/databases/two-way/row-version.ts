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
  /** The columns that the table of the last write did not have yet. */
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
  if (resolvesCollisions || !isDifferent || !areStrangers(incoming, local)) {
    return wins(incoming, local, isFromPrimary) ? 'take' : 'keep';
  }
  // A delete removes only its own row. A row without an origin may or may not be that one.
  const present = [incoming, local].filter(({ isPresent }) => isPresent);
  if (present.length > 1 || present[0]?.origin === undefined) return 'collision';
  return incoming.isPresent ? 'take' : 'keep';
}

/** Whether nothing shows that the two are states of one row. */
export function areStrangers(one: RowState, other: RowState): boolean {
  const isBlank = ({ isPresent, major, minor }: RowState) =>
    !isPresent && major === 0n && minor === 0n;
  if ([one, other].some((each) => each.origin === 0n || isBlank(each))) return false;
  return one.origin === undefined || one.origin !== other.origin;
}

/** A write decides only the columns that its table had. Returns those that the loser provides. */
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
  if (!winner.isPresent) return { ...winner, undecided: [] };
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

/** The SQL expressions for the version of a new write, from those for the version before it. */
export function nextVersion(
  rule: TwoWayRule,
  isPrimary: boolean,
  [major, minor]: readonly [string, string],
): readonly [string, string] {
  const after = (last: string) => `greatest(${NOW}, ${last} + 1)`;
  if (rule === 'newerWins') return [after(major), isPrimary ? '0' : '-1'];
  return isPrimary ? [after(major), '0'] : [major, after(minor)];
}
