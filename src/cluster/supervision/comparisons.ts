// Collects the reports of each check, and acts on what `rules/comparison.ts` makes of them. Every
// member does that by itself, with the same entries.
import type { ComparisonStats } from '../../monitor/index.ts';
import type { CheckMachines, ReportMachines } from '../machines/commands.ts';
import type { ListedCall } from '../machines/outcomes.ts';
import type { SupervisedMachine } from '../machines/supervised-machine.ts';
import {
  callLabel,
  compareStates,
  findFirstDifference,
  MAX_LISTED,
  type MachineReport,
  type StateVerdict,
} from '../rules/index.ts';
import type { LocalReport } from './checks.ts';
import { NEVER, type SupervisionParts } from './parts.ts';

export interface ComparisonEvents {
  /** The outcomes of a command differ, so the states should be compared. */
  suspect(machine: string): void;
  /** This member has the state that holds, and these members need it. */
  repair(machine: string, targets: readonly string[]): void;
  /** This process has replayed its log to something else than its predecessor reported. */
  replayed(machine: string, how: string): void;
}

interface OpenRound {
  readonly check: CheckMachines;
  /** The reports of this member. */
  readonly local: readonly LocalReport[];
  /** By machine, and then by member. */
  readonly reports: Map<string, Map<string, MachineReport>>;
}

/** The latest comparison of one machine. */
interface LatestVerdict {
  readonly index: number;
  readonly atMs: number;
  readonly verdict: StateVerdict;
  /** The members whose reports show no trouble. */
  readonly sound: readonly string[];
}

const MAX_ROUNDS = 8;
/** A difference waits this long for the remaining reports, which tell who is wrong. */
const UNDECIDED_MS = 500;
const REMEMBERED_MS = 120_000;
const ADVICE =
  'A command may depend only on the state, its input and its context, a query must not change ' +
  'the state, and changed behaviour needs a new version';

export class Comparisons {
  readonly #parts: SupervisionParts;
  readonly #events: ComparisonEvents;
  readonly #rounds = new Map<number, OpenRound>();
  readonly #findings = new Map<string, LatestVerdict>();
  /** By machine: checks up to this entry were about states that have been replaced since. */
  readonly #outdated = new Map<string, number>();
  /** By machine: the first command whose outcome differed since the states were last equal. */
  readonly #culprits = new Map<string, string>();
  readonly #differedMs = new Map<string, number>();
  readonly #undecided = new Map<string, { readonly dueMs: number; readonly text: string }>();

  constructor(parts: SupervisionParts, events: ComparisonEvents) {
    this.#parts = parts;
    this.#events = events;
  }

  /** True from a difference until a comparison finds none. */
  isUnequal(machine: string): boolean {
    return this.#findings.get(machine)?.verdict.isUnequal === true;
  }

  latest(machine: string): ComparisonStats | undefined {
    const finding = this.#findings.get(machine);
    if (finding === undefined) return undefined;
    const { atMs, index, verdict } = finding;
    const differing = verdict.winners.length === 0 ? [] : verdict.losers;
    const ageMs = this.#parts.clock.now() - atMs;
    return { index, ageMs, isUnequal: verdict.isUnequal, differing };
  }

  /** True for a while after a difference, so that an alert sees one that was repaired at once. */
  hasDiffered(machine: string): boolean {
    const differedMs = this.#differedMs.get(machine) ?? Number.NEGATIVE_INFINITY;
    return this.#parts.clock.now() < differedMs + REMEMBERED_MS;
  }

  /** The other members that had no trouble with this machine at the latest check. */
  soundPeers(machine: string): readonly string[] {
    return this.#findings.get(machine)?.sound.filter((id) => id !== this.#parts.self) ?? [];
  }

  /** What was reported up to this entry says nothing about the machine any more. */
  outdate(machine: string, index: number): void {
    this.#outdated.set(machine, index);
  }

  /** This member has met trouble, which the others may have met as well. */
  forgetPeers(machine: string): void {
    const finding = this.#findings.get(machine);
    if (finding !== undefined) this.#findings.set(machine, { ...finding, sound: [] });
  }

  checked(check: CheckMachines, index: number, local: OpenRound['local']): void {
    this.#rounds.set(index, { check, local, reports: new Map() });
    for (const oldest of this.#rounds.keys()) {
      if (this.#rounds.size > MAX_ROUNDS) this.#rounds.delete(oldest);
    }
  }

  reported({ check, machines, member }: ReportMachines): void {
    const { isHistory, machine, self } = this.#parts;
    const round = this.#rounds.get(check);
    if (round === undefined) return;
    if (member === self && isHistory(check)) void this.#compareWithPast(round, machines);
    for (const report of machines) {
      const supervised = machine.find(report.name);
      if (supervised === undefined || check <= (this.#outdated.get(supervised.name) ?? 0)) continue;
      const reports = round.reports.get(supervised.name) ?? new Map<string, MachineReport>();
      round.reports.set(supervised.name, reports.set(member, report));
      if (!isHistory(check)) this.#compareOutcomes(round, check, member, report);
      this.#compareStates(supervised, check, round);
    }
  }

  /** Logs the differences about which no verdict has come. Returns when the next step is. */
  step(): number {
    const { clock, notices } = this.#parts;
    let nextMs = NEVER;
    for (const [machine, { dueMs, text }] of this.#undecided) {
      if (dueMs > clock.now()) nextMs = Math.min(nextMs, dueMs);
      else {
        this.#undecided.delete(machine);
        this.#differedMs.set(machine, clock.now());
        notices.tell('error', `undecided ${machine}`, { machine }, text);
      }
    }
    return nextMs;
  }

  #compareOutcomes(round: OpenRound, check: number, member: string, report: MachineReport): void {
    const { name: machine } = report;
    for (const [other, its] of round.reports.get(machine) ?? []) {
      const at = findFirstDifference(its, report);
      if (at === undefined) continue;
      const call = differingCall(
        round.local.find(({ name }) => name === machine),
        report,
        at,
      );
      const command = call === undefined ? 'a command' : `the ${callLabel(call.kind, call.name)}`;
      const index = call?.index;
      const where = index === undefined ? `before entry ${check}` : `at entry ${index}`;
      if (!this.#culprits.has(machine)) this.#culprits.set(machine, `${command} ${where}`);
      const message =
        `${command} of the machine '${machine}' had another outcome on ${member} than on ` +
        `${other}, ${where}. ${ADVICE}`;
      const subject = `outcome ${machine} ${command}`;
      const isNew = this.#parts.notices.once('warn', { machine, index }, message, subject);
      if (isNew && report.digest === undefined) this.#events.suspect(machine);
      return;
    }
  }

  #compareStates(supervised: SupervisedMachine, index: number, round: OpenRound): void {
    const { isHistory, self, wake } = this.#parts;
    const { name } = supervised;
    const reports = round.reports.get(name) ?? new Map<string, MachineReport>();
    const hasDigests = round.check.digests.includes(name);
    if (!hasDigests || index < (this.#findings.get(name)?.index ?? 0)) return;
    const verdict = compareStates({ ...round.check, reports });
    const { isMajority, isUnequal, losers, source, winners } = verdict;
    if (!isUnequal && winners.length === 0) return;
    const isSound = ([id, { isSuspended }]: readonly [string, MachineReport]) =>
      isSuspended !== true && !losers.includes(id);
    const sound = [...reports].filter(isSound).map(([id]) => id);
    this.#findings.set(name, { index, atMs: this.#parts.clock.now(), verdict, sound });
    if (winners.includes(self)) supervised.isOutvoted = false;
    else if (isMajority && source !== undefined && losers.includes(self))
      supervised.isOutvoted = true;
    if (isHistory(index)) return;
    if (isUnequal) {
      this.#announce(name, index, verdict, reports);
      if (source === self && losers.length > 0) this.#events.repair(name, losers);
      wake();
    } else if (round.check.voters.every((id) => winners.includes(id))) this.#culprits.delete(name);
  }

  #announce(
    machine: string,
    index: number,
    { isMajority, losers, source, winners }: StateVerdict,
    reports: ReadonlyMap<string, MachineReport>,
  ): void {
    const { clock, notices, self } = this.#parts;
    const differing = losers.filter((id) => reports.get(id)?.isSuspended !== true);
    const culprit = this.#culprits.get(machine);
    const first = culprit === undefined ? '' : ` The first outcome that differed: ${culprit}.`;
    const start = `the state of the machine '${machine}' differs at entry ${index}`;
    if (winners.length === 0) {
      const ids = [...reports].flatMap(([id, { digest }]) => (digest === undefined ? [] : id));
      const text =
        `${start} between ${ids.join(' and ')}, and no majority is equal. It is repaired once ` +
        `all voters have reported.${first} ${ADVICE}`;
      const dueMs = this.#undecided.get(machine)?.dueMs ?? clock.now() + UNDECIDED_MS;
      if (ids.length > 1) this.#undecided.set(machine, { dueMs, text });
      return;
    }
    this.#undecided.delete(machine);
    // A suspended member has logged why.
    if (differing.length === 0) return;
    if (!isMajority || differing.includes(self)) this.#differedMs.set(machine, clock.now());
    const how = isMajority
      ? `on ${differing.join(' and ')} from that of a majority`
      : 'between the members, and no majority is equal';
    const next =
      source === undefined
        ? 'It cannot be repaired until it can be saved'
        : `The state of ${source} replaces that of ${differing.join(' and ')}`;
    const subject = `differs ${machine} ${isMajority} ${differing.includes(self)}`;
    const fields = { machine, index, members: differing };
    notices.tell('error', subject, fields, `${start} ${how}. ${next}.${first} ${ADVICE}`);
  }

  async #compareWithPast({ local }: OpenRound, past: readonly MachineReport[]): Promise<void> {
    for (const { commands, report: reporting } of local) {
      const report = await reporting;
      const then = past.find(({ name }) => name === report.name);
      // Such a state was not the cluster's, so nothing is lost if it does not come back.
      if (then === undefined || then.isOutvoted || then.isUnsaved || report.isSuspended) continue;
      const at = findFirstDifference(then, report);
      const call = at === undefined ? undefined : commands.at(at);
      const hasDigests = then.digest !== undefined && report.digest !== undefined;
      // Without digests, a result that is merely random cannot be told from a changed state.
      if (hasDigests ? then.digest === report.digest : at === undefined) continue;
      const first =
        call && `, first for the ${callLabel(call.kind, call.name)} at entry ${call.index}`;
      const what = hasDigests ? 'another state' : 'other results';
      this.#events.replayed(report.name, `has given ${what} than before the start${first ?? ''}`);
    }
  }
}

/** The call at a position from `findFirstDifference`, if this member has listed the same calls. */
function differingCall(
  local: LocalReport | undefined,
  report: MachineReport,
  at: number,
): ListedCall | undefined {
  if (local === undefined) return undefined;
  const isAligned = at < 0 ? local.commands.length < MAX_LISTED : local.from === report.from;
  return isAligned ? local.commands.at(at) : undefined;
}
