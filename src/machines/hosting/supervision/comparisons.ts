// Collects the reports of each check, and acts on what `rules/comparison.ts` makes of them. Every
// member does that by itself, with the same entries.

import {
  compareStates,
  eventsOfVerdict,
  type MachineReport,
  type StateVerdict,
} from '../../../cluster/rules/index.ts';
import type { ComparisonStats } from '../../../monitor/internal.ts';
import type { CheckMachines, ReportMachines } from '../core/commands.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { LocalReport } from './checks.ts';
import { NEVER, type SupervisionDeps } from './dependencies.ts';
import { ADVICE, describeVerdict } from './verdict-messages.ts';

export interface ComparisonEvents {
  /** This member has the state that holds, and these members need it. */
  repair(machine: string, targets: readonly string[]): void;
}

interface OpenRound {
  readonly check: CheckMachines;
  /** The reports of this member. */
  readonly local: readonly LocalReport[];
  /** By machine, and then by member. */
  readonly reports: Map<string, Map<string, MachineReport>>;
  /** By machine: the members that an earlier check has outvoted since this one. */
  readonly outvoted: Map<string, readonly string[]>;
}

/** The latest comparison of one machine. */
export interface LatestVerdict {
  readonly index: number;
  readonly atMs: number;
  readonly verdict: StateVerdict;
  readonly reports: ReadonlyMap<string, MachineReport>;
  /** The members whose reports show no trouble. */
  readonly sound: readonly string[];
}

const MAX_ROUNDS = 8;
const DIGEST_ROUNDS = 4;
/** A difference waits this long for the remaining reports, which tell who is wrong. */
const UNDECIDED_MS = 500;
const REMEMBERED_MS = 120_000;

export class Comparisons {
  readonly #deps: SupervisionDeps;
  readonly #events: ComparisonEvents;
  readonly #rounds = new Map<number, OpenRound>();
  readonly #findings = new Map<string, LatestVerdict>();
  /** By machine: checks up to this entry were about states that have been replaced since. */
  readonly #outdated = new Map<string, number>();
  readonly #differedMs = new Map<string, number>();
  readonly #undecided = new Map<string, { readonly dueMs: number; readonly text: string }>();

  constructor(deps: SupervisionDeps, events: ComparisonEvents) {
    this.#deps = deps;
    this.#events = events;
  }

  /** True from a difference until a comparison finds none. */
  isUnequal(machine: string): boolean {
    return this.#findings.get(machine)?.verdict.isUnequal === true;
  }

  /** True if a repair or a snapshot has replaced states since the check at this entry. */
  isOutdated(machine: string, check: number): boolean {
    return check <= (this.#outdated.get(machine) ?? 0);
  }

  verdictOn(machine: string): LatestVerdict | undefined {
    return this.#findings.get(machine);
  }

  latest(machine: string): ComparisonStats | undefined {
    const finding = this.#findings.get(machine);
    if (finding === undefined) return undefined;
    const { atMs, index, verdict } = finding;
    const differing = verdict.winners.length === 0 ? [] : verdict.losers;
    const ageMs = this.#deps.clock.now() - atMs;
    return { index, ageMs, isUnequal: verdict.isUnequal, differing };
  }

  /** True for a while after a difference, so that an alert sees one that was repaired at once. */
  hasDiffered(machine: string): boolean {
    const differedMs = this.#differedMs.get(machine) ?? Number.NEGATIVE_INFINITY;
    return this.#deps.clock.now() < differedMs + REMEMBERED_MS;
  }

  /** The other members that had no trouble with this machine at the latest check. */
  soundPeers(machine: string): readonly string[] {
    return this.#findings.get(machine)?.sound.filter((id) => id !== this.#deps.self) ?? [];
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
    this.#rounds.set(index, { check, local, reports: new Map(), outvoted: new Map() });
    // The digest of a large state may come many checks later, so its latest rounds stay.
    const counts = new Map<string, number>();
    for (const [age, [at, round]] of [...this.#rounds].reverse().entries()) {
      const { digests } = round.check;
      const isAwaited = digests.some((name) => (counts.get(name) ?? 0) < DIGEST_ROUNDS);
      for (const name of digests) counts.set(name, (counts.get(name) ?? 0) + 1);
      if (age >= MAX_ROUNDS && !isAwaited) this.#rounds.delete(at);
    }
  }

  reported({ check, machines, member }: ReportMachines): void {
    const { machine } = this.#deps;
    const round = this.#rounds.get(check);
    if (round === undefined) return;
    for (const report of machines) {
      const supervised = machine.find(report.name);
      if (supervised === undefined || this.isOutdated(supervised.name, check)) continue;
      if (report.isOutvoted || report.isSuspended) this.#distrust(report.name, member, check);
      const reports = round.reports.get(supervised.name) ?? new Map<string, MachineReport>();
      round.reports.set(supervised.name, reports.set(member, report));
      this.#compareStates(supervised, check, round);
    }
  }

  /** Logs the differences about which no verdict has come. Returns when the next step is. */
  step(): number {
    const { clock, notices } = this.#deps;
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

  /** Two members that each took the other for sound would hand over in turn, for ever. */
  #distrust(machine: string, member: string, check: number): void {
    const finding = this.#findings.get(machine);
    if (finding === undefined || finding.index >= check) return;
    this.#findings.set(machine, { ...finding, sound: finding.sound.filter((id) => id !== member) });
  }

  #compareStates(supervised: SupervisedMachine, index: number, round: OpenRound): void {
    const { clock, self, wake } = this.#deps;
    const { name } = supervised;
    const reports = round.reports.get(name) ?? new Map<string, MachineReport>();
    const hasDigests = round.check.digests.includes(name);
    if (!hasDigests || index < (this.#findings.get(name)?.index ?? 0)) return;
    const verdict = compareStates({ ...round.check, reports, outvoted: round.outvoted.get(name) });
    const { basis, isUnequal, losers, source, winners } = verdict;
    if (!isUnequal && winners.length === 0) return;
    for (const [later, { outvoted }] of this.#rounds) {
      if (later > index && winners.length > 0) outvoted.set(name, basis === 'leader' ? [] : losers);
    }
    const isHistory = this.#deps.isHistory(index);
    // A member with a new disk finds the reports of its predecessor in the log.
    const { known } = round.local.find((each) => each.name === name) ?? {};
    const isOurs = !isHistory && known !== undefined && known.digest === reports.get(self)?.digest;
    for (const event of eventsOfVerdict(verdict, reports, self)) supervised.note(event);
    const isSound = ([id, { isOutvoted, isSuspended }]: readonly [string, MachineReport]) =>
      winners.length > 0 ? winners.includes(id) : !isSuspended && !isOutvoted;
    const sound = [...reports].filter(isSound).map(([id]) => id);
    this.#findings.set(name, { index, atMs: clock.now(), verdict, reports, sound });
    if (isHistory || !isUnequal) return;
    this.#announce(name, index, verdict, reports);
    if (source === self && isOurs && losers.length > 0) this.#events.repair(name, losers);
    wake();
  }

  #announce(
    machine: string,
    index: number,
    verdict: StateVerdict,
    reports: ReadonlyMap<string, MachineReport>,
  ): void {
    const { clock, notices, self } = this.#deps;
    const { basis, losers, sides, winners } = verdict;
    const differing = losers.filter((id) => reports.get(id)?.isSuspended !== true);
    const start = `the machine '${machine}' has diverged: its state differs at entry ${index}`;
    if (winners.length === 0) {
      const ids = [...reports.keys()].filter((id) => sides.flat().includes(id));
      const text =
        `${start} between ${ids.join(' and ')}, and no majority is equal. It is repaired once ` +
        `all voters have reported. ${ADVICE}`;
      // Suspended members have no state to compare, and have logged why.
      if (ids.length > 1) this.#defer(machine, text);
      return;
    }
    const message = `${describeVerdict(start, verdict, differing)} ${ADVICE}`;
    this.#undecided.delete(machine);
    // A suspended member has logged why.
    if (differing.length === 0) return;
    if (basis === 'leader' || differing.includes(self)) this.#differedMs.set(machine, clock.now());
    const subject = `differs ${machine} ${basis} ${differing.includes(self)}`;
    notices.tell('error', subject, { machine, index, members: differing }, message);
  }

  /** The text is logged unless the remaining reports come soon. */
  #defer(machine: string, text: string): void {
    const dueMs = this.#undecided.get(machine)?.dueMs ?? this.#deps.clock.now() + UNDECIDED_MS;
    this.#undecided.set(machine, { dueMs, text });
  }
}
