// Decides what follows from the members' reports about a custom machine.
//
// The problem: a, b and c apply the same commands, but one command reads a setting that c lacks. Or
// it stores `Date.now()`, and all three differ.
//
// The obvious answer is that a member which differs stops. But then one mistake in one machine ends
// the keys and locks too, and with `Date.now()` it ends them on every member.
//
// The rule: nobody stops. If a majority of the voters has one state, the others are outvoted: they
// give no results until they have received that state. If all voters have reported and there is no
// majority, nobody can tell who is right, so all take the leader's state, and go on answering.

/** A report lists the outcomes of at most this many commands. */
export const MAX_LISTED = 1024;

/** What one member says about one machine at one entry of the log. */
export interface MachineReport {
  readonly name: string;
  /** The outcomes are those of the commands after this entry. 0 if the member lacks some. */
  readonly from: number;
  /** A hash of all these outcomes, and two bytes for each of the first ones. */
  readonly outcomes: number;
  readonly each: Uint8Array;
  /** Is missing if the check has not asked for it, or the machine is suspended. */
  readonly digest?: string | undefined;
  /** The state holds a value that cannot be saved, so it cannot be sent either. */
  readonly isUnsaved?: boolean | undefined;
  readonly isSuspended?: boolean | undefined;
  /** An earlier comparison went against this member. */
  readonly isOutvoted?: boolean | undefined;
}

export interface ReportRound {
  readonly voters: readonly string[];
  readonly leader: string;
  /** By member, in the order of the log. Learners report too, but do not count. */
  readonly reports: ReadonlyMap<string, MachineReport>;
}

export interface StateVerdict {
  /** True if two members have different states, or one has none. */
  readonly isUnequal: boolean;
  /** The members whose state holds. Empty while that is not decided. */
  readonly winners: readonly string[];
  readonly isMajority: boolean;
  /** The winner that sends its state. Undefined if none can. */
  readonly source: string | undefined;
  /** The members that have reported, and are not among the winners. */
  readonly losers: readonly string[];
}

export function compareStates({ leader, reports, voters }: ReportRound): StateVerdict {
  const groups = new Map<string, string[]>();
  const suspended: string[] = [];
  for (const [id, { digest, isSuspended }] of reports) {
    if (isSuspended === true) suspended.push(id);
    else if (digest !== undefined) groups.set(digest, [...(groups.get(digest) ?? []), id]);
  }
  const all = [...groups.values()];
  const reported = [...all.flat(), ...suspended];
  const votesOf = (ids: readonly string[]) => ids.filter((id) => voters.includes(id)).length;
  const isSaved = (id: string) => reports.get(id)?.isUnsaved !== true;
  const majority = all.find((ids) => 2 * votesOf(ids) > voters.length);
  // Without a majority, the first of these that tells two states apart decides.
  const merits: readonly ((ids: readonly string[]) => number | boolean)[] = [
    // Only a state that can be saved can be sent to the others.
    (ids) => ids.every(isSaved),
    // An outvoted state has given no results since then.
    (ids) => ids.some((id) => reports.get(id)?.isOutvoted !== true),
    // The leader's results are those that callers have got.
    (ids) => ids.includes(leader),
    votesOf,
  ];
  const byMerit = (one: readonly string[], other: readonly string[]) =>
    merits.map((merit) => Number(merit(other)) - Number(merit(one))).find((by) => by !== 0) ?? 0;
  const isWhole = voters.every((id) => reported.includes(id));
  const [best = []] = isWhole ? [...all].sort(byMerit) : [];
  const winners = majority ?? best;
  // The choice must not change when a later report joins the winners.
  const source = winners.find(isSaved);
  return {
    isUnequal: groups.size > 1 || suspended.length > 0,
    winners,
    isMajority: majority !== undefined,
    source,
    losers: winners.length === 0 ? [] : reported.filter((id) => !winners.includes(id)),
  };
}

/**
 * Returns the position of the first command whose outcome differs between two reports, as for
 * `Array.at`; Infinity if it is not listed; undefined if none is known to differ. A member that
 * has just started lists fewer commands than the others, so such lists are compared from their end.
 */
export function findFirstDifference(one: MachineReport, other: MachineReport): number | undefined {
  if (one.isSuspended === true || other.isSuspended === true) return undefined;
  if (one.from !== 0 && one.from === other.from) {
    if (one.outcomes === other.outcomes) return undefined;
    const at = one.each.findIndex((byte, place) => byte !== other.each[place]);
    return at < 0 ? Number.POSITIVE_INFINITY : at >> 1;
  }
  if (Math.max(one.each.length, other.each.length) >= 2 * MAX_LISTED) return undefined;
  for (let back = -Math.min(one.each.length, other.each.length); back < 0; back++) {
    if (one.each.at(back) !== other.each.at(back)) return back >> 1;
  }
  return undefined;
}
