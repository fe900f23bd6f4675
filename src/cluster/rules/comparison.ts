// Decides what follows from the members' reports about a custom machine.
//
// The problem: a, b and c apply the same commands, but one command reads a setting that c lacks. Or
// it stores `Date.now()`, and all three differ. Or b and c have a release with a mistake.
//
// The obvious answer is that a member which differs stops. But then one mistake in one machine ends
// the keys and locks too, and with `Date.now()` it ends them on every member. The next answer is a
// vote. But between two codes, a majority shows only how far a release has come.
//
// Nobody stops. Members with one digest are a side, and the first rule that applies decides:
//
// 1. A proven state holds against those that stand-ins have made (`provenance.ts`). Once a stand-in
//    has differed, only a proven state holds.
// 2. If the sides split as their codes do, the one that has given results holds. If two have, the
//    machine is disputed, and the operator chooses.
// 3. A majority of the voters holds. Copies of one state count once.
// 4. Once all voters have reported, the side with the best merits holds: usually the leader's. In a
//    transactional machine only the leader runs the user's code, so its state is the least trusted.
//
// The losers are outvoted: they give no results until they have received the state that holds. Only
// when no state is in a majority at all can nobody tell who is right, so all go on answering.
import { type AnswerMark, answersOnlyIn, hasFailedAlone, type Provenance } from './provenance.ts';
import type { MachineReport } from './reports.ts';

export interface ReportRound {
  readonly voters: readonly string[];
  readonly leader: string;
  /** By member, in the order of the log. Learners report too, but do not count. */
  readonly reports: ReadonlyMap<string, MachineReport>;
  /** The losers of an earlier check whose verdict has come after this check. */
  readonly outvoted?: readonly string[] | undefined;
}

/** Why the winners have won, or why there are none. */
export type VerdictBasis =
  | 'proven'
  | 'answered'
  | 'majority'
  | 'copies'
  | 'leader'
  | 'undecided'
  | 'unproven'
  | 'disputed';

export interface StateVerdict {
  /** True if two members have different states, or one has none. */
  readonly isUnequal: boolean;
  /** True if all voters have reported. */
  readonly isWhole: boolean;
  readonly basis: VerdictBasis;
  /** The members with each state. */
  readonly sides: readonly (readonly string[])[];
  /** The members whose state holds. Empty while that is not decided. */
  readonly winners: readonly string[];
  /** True if their state counts as proven from now on. */
  readonly isProven: boolean;
  /** True if a stand-in has another state than a proven one. */
  readonly hasStandInDiffered: boolean;
  /** The winner that sends its state. Undefined if none can, or a later report may still decide. */
  readonly source: string | undefined;
  /**
   * True if a loser may have given results with its own code since the check. It is outvoted now,
   * so the next check knows all its results.
   */
  readonly needsRecheck: boolean;
  /** The members that have reported, and are not among the winners. */
  readonly losers: readonly string[];
}

interface StateSide {
  readonly ids: readonly string[];
  readonly reports: readonly MachineReport[];
  /** That of each member that reports one. */
  readonly origins: readonly Provenance[];
}

interface Ballot extends ReportRound {
  readonly isWhole: boolean;
  /** The sides that may still win. */
  readonly sides: readonly StateSide[];
}

type Ruling = readonly [basis: VerdictBasis, winner?: StateSide];
type Merit = (side: StateSide) => number | boolean;

export function compareStates(round: ReportRound): StateVerdict {
  const { reports, voters } = round;
  const sides = sidesOf(reports);
  const suspended = [...reports].flatMap(([id, { isSuspended }]) => (isSuspended ? id : []));
  const reported = [...sides.flatMap(({ ids }) => ids), ...suspended];
  const isWhole = voters.every((id) => reported.includes(id));
  const proven = sides.filter((side) => side.reports.some(isProven));
  const hasStandIns = [...reports.values()].some(({ isStandIn }) => isStandIn);
  // Without stand-ins, no later comparison can prove a state.
  const isFinal = isWhole && !hasStandIns;
  const hasDiffered = sides.some(({ origins }) => origins.some(({ differedIn }) => differedIn > 0));
  const ballot = { ...round, isWhole, sides: proven.length > 0 ? proven : sides };
  const decide = (): Ruling => {
    if (proven.length === 0 && hasDiffered) return ['unproven'];
    if (proven.length === 1 && sides.length > 1) return ['proven', proven[0] as StateSide];
    return decideByCode(ballot) ?? decideByVotes(ballot);
  };
  const [basis, winner] = decide();
  const winners = winner?.ids ?? [];
  const losers = winners.length === 0 ? [] : reported.filter((id) => !winners.includes(id));
  // An earlier release of this library may never count itself outvoted.
  const mayAnswer = (side: StateSide) =>
    side !== winner && side.reports.some((each) => each.provenance && !isOutvoted(each));
  const isBinding = winner !== undefined && basis !== 'leader' && isSaved(winner);
  const needsRecheck = isBinding && hasSeveralCodes(ballot) && ballot.sides.some(mayAnswer);
  const isSettled = (isWhole || isMajority(winners, voters)) && !needsRecheck;
  const isStandInOnly = (side: StateSide) =>
    !proven.includes(side) && side.reports.some(({ isStandIn }) => isStandIn);
  return {
    isUnequal: sides.length > 1 || suspended.length > 0,
    isWhole,
    basis,
    sides: sides.map(({ ids }) => ids),
    winners,
    isProven: winner !== undefined && (proven.includes(winner) || isFinal),
    hasStandInDiffered: proven.length > 0 && sides.some(isStandInOnly),
    // The choice must not change when a later report joins the winners.
    source: isSettled ? winners.find((id) => reports.get(id)?.isUnsaved !== true) : undefined,
    needsRecheck,
    losers,
  };
}

function sidesOf(reports: ReportRound['reports']): readonly StateSide[] {
  const byDigest = new Map<string, string[]>();
  for (const [id, { digest, isSuspended }] of reports) {
    if (isSuspended === true || digest === undefined) continue;
    byDigest.set(digest, [...(byDigest.get(digest) ?? []), id]);
  }
  return [...byDigest.values()].map((ids) => {
    const its = ids.map((id) => reports.get(id) as MachineReport);
    return { ids, reports: its, origins: its.flatMap(({ provenance }) => provenance ?? []) };
  });
}

/** Undefined if the difference may have another cause than different code. */
function decideByCode(ballot: Ballot): Ruling | undefined {
  const { isWhole, leader, sides, voters } = ballot;
  if (sides.length < 2 || !hasSeveralCodes(ballot)) return undefined;
  const before = sides.filter((side) => answersOf(side, ballot).length > 0);
  // If only timers have made the difference, the leader has given the results since the check.
  const answered = before.length > 0 ? before : sides.filter(({ ids }) => ids.includes(leader));
  const [first, second] = answered;
  if ((first ? answered : sides).some((side) => isImpure(side, ballot))) return undefined;
  const isSole = first !== undefined && second === undefined;
  // A member that has not reported may be the one that has answered.
  if (!isWhole) return isSole && isMajority(first.ids, voters) ? undefined : ['undecided'];
  if (isSole) return isSaved(first) ? ['answered', first] : undefined;
  const answering = new Set(answered.flatMap((side) => answersOf(side, ballot).map(codeOf)));
  // Two members with one state show that the code can be repeated.
  const isRepeatable = sides.some(({ ids }) => ids.length > 1);
  return answering.size > 1 && isRepeatable ? ['disputed'] : undefined;
}

function hasSeveralCodes({ sides }: Ballot): boolean {
  const codes = sides
    .flatMap(({ origins }) => origins)
    .flatMap(({ answers, codes }) => [...codes.map(([code]) => code), ...answers.map(codeOf)]);
  return new Set(codes).size > 1;
}

function decideByVotes(ballot: Ballot): Ruling {
  const { isWhole, leader, outvoted = [], sides, voters } = ballot;
  const crowd = sides.find(({ ids }) => isMajority(ids, voters));
  // An outvoted state has given no results since then.
  const isTrusted = ({ ids, reports }: StateSide) =>
    reports.some((report, at) => !isOutvoted(report) && !outvoted.includes(ids[at] as string));
  if (crowd && isTrusted(crowd) && isMajority(originalsOf(crowd, ballot), voters)) {
    return ['majority', crowd];
  }
  if (!isWhole) return ['undecided'];
  // The leader's results are those that callers have got.
  const hasLeader = ({ ids }: StateSide) => ids.includes(leader);
  const votesOf = ({ ids }: StateSide) => ids.filter((id) => voters.includes(id)).length;
  // A state on which a command threw may lack one that another leader has confirmed.
  const hasNotFailed = (side: StateSide) => !hasFailedAlone(side.origins, rivalsOf(side, ballot));
  // The results that were given first came from the state that all had in common.
  const earliness = (side: StateSide) =>
    -Math.min(Number.MAX_SAFE_INTEGER, ...answersOf(side, ballot).map(([term]) => term));
  const isTransactional = sides.some(({ reports }) => reports[0]?.isTransactional === true);
  const merits: readonly Merit[] = isTransactional
    ? [isSaved, isTrusted, votesOf, (side) => !hasLeader(side)]
    : crowd
      ? [isSaved, isTrusted, hasNotFailed, earliness, votesOf]
      : [isSaved, isTrusted, hasNotFailed, hasLeader, earliness, votesOf];
  const byMerit = (one: StateSide, other: StateSide) =>
    merits.map((merit) => Number(merit(other)) - Number(merit(one))).find((by) => by !== 0) ?? 0;
  const [best] = [...sides].sort(byMerit);
  if (best === undefined) return ['undecided'];
  return [crowd === undefined ? 'leader' : best === crowd ? 'majority' : 'copies', best];
}

/** One member of the side for each time that its state was computed. */
function originalsOf(side: StateSide, ballot: Ballot): readonly string[] {
  const rivals = rivalsOf(side, ballot);
  const rootOf = (id: string) => {
    const { copyOf } = ballot.reports.get(id)?.provenance ?? {};
    // If a rival began with the same copy, the difference is younger than that.
    const counts = rivals.length === 0 || rivals.some((rival) => rival.copyOf === copyOf);
    return counts ? id : (copyOf ?? id);
  };
  const voting = side.ids.filter((id) => ballot.voters.includes(id));
  return [...new Map(voting.map((id) => [rootOf(id), id])).values()];
}

/** True if a member of another side has run the same codes as a member of this one. */
function isImpure(side: StateSide, ballot: Ballot): boolean {
  const pathOf = ({ codes }: Provenance) => codes.map(([code]) => code).join();
  const paths = rivalsOf(side, ballot).map(pathOf);
  return side.origins.some((origin) => paths.includes(pathOf(origin)));
}

function answersOf(side: StateSide, ballot: Ballot): readonly AnswerMark[] {
  return answersOnlyIn(side.origins, rivalsOf(side, ballot));
}

function rivalsOf(side: StateSide, { sides }: Ballot): readonly Provenance[] {
  return sides.flatMap((each) => (each === side ? [] : each.origins));
}

function codeOf([, code]: AnswerMark): string {
  return code;
}

function isOutvoted(report: MachineReport): boolean {
  return report.isOutvoted === true;
}

function isProven({ provenance }: MachineReport): boolean {
  return (provenance?.unprovenAt ?? 0) === 0;
}

/** Only a state that can be saved can be sent to the others. */
function isSaved({ reports }: StateSide): boolean {
  return reports.every(({ isUnsaved }) => !isUnsaved);
}

function isMajority(ids: readonly string[], voters: readonly string[]): boolean {
  return 2 * ids.filter((id) => voters.includes(id)).length > voters.length;
}
