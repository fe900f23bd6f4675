// Compares the outcomes of commands: between the members, and between a replay and the first run.
// Outcomes cost the same for any state, so they show a difference long before a digest would.

import {
  callLabel,
  doStandInsAnswerOtherwise,
  findFirstDifference,
  MAX_LISTED,
  type MachineReport,
} from '../../rules/index.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { LocalReport } from '../supervision/checks.ts';
import type { SupervisionDeps } from '../supervision/dependencies.ts';
import { ADVICE, PREVIOUS_ADVICE } from '../supervision/verdict-messages.ts';
import type { ListedCall } from './outcomes.ts';
import type { MachineRound } from './rerun-guards.ts';
import { standInHasDiffered } from './verdict-provenance.ts';

export interface OutcomeEvents {
  /** The outcomes of a command differ, so the states should be compared. */
  suspect(machine: string): void;
  /** This process has replayed its log to something else than its predecessor reported. */
  replayed(machine: string, how: string): void;
}

export class OutcomeComparisons {
  readonly #deps: SupervisionDeps;
  readonly #events: OutcomeEvents;
  /** By machine: the first command whose outcome differed since the states were last equal. */
  readonly #culprits = new Map<string, string>();

  constructor(deps: SupervisionDeps, events: OutcomeEvents) {
    this.#deps = deps;
    this.#events = events;
  }

  culpritOf(machine: string): string | undefined {
    return this.#culprits.get(machine);
  }

  agreed(machine: string): void {
    this.#culprits.delete(machine);
  }

  /** The report of `member` has been added to the round. */
  compare(supervised: SupervisedMachine, round: MachineRound, member: string): void {
    const { index, reports } = round;
    if (!this.#deps.isHistory(index)) this.#compareOutcomes(round, member);
    this.#compareFailures(supervised, reports);
    if (doStandInsAnswerOtherwise(reports.values())) {
      this.#answeredOtherwise(supervised, index, reports);
    }
  }

  /** `past` has the reports that an earlier process on this store has logged for the check. */
  async compareWithPast(
    local: readonly LocalReport[],
    past: readonly MachineReport[],
  ): Promise<void> {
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

  #compareOutcomes({ index: check, local, reports }: MachineRound, member: string): void {
    const report = reports.get(member) as MachineReport;
    const { name: machine } = report;
    for (const [other, its] of reports) {
      const at = findFirstDifference(its, report);
      if (at === undefined) continue;
      const call = differingCall(local, report, at);
      const command = call === undefined ? 'a command' : `the ${callLabel(call.kind, call.name)}`;
      const index = call?.index;
      const where = index === undefined ? `before entry ${check}` : `at entry ${index}`;
      if (!this.#culprits.has(machine)) this.#culprits.set(machine, `${command} ${where}`);
      const message =
        `${command} of the machine '${machine}' had another outcome on ${member} than on ` +
        `${other}, ${where}. ${ADVICE}`;
      const subject = `outcome ${machine} ${command}`;
      const isNew = this.#deps.notices.once('warn', { machine, index }, message, subject);
      if (isNew && report.digest === undefined) this.#events.suspect(machine);
      return;
    }
  }

  /** A command that lacks a setting usually throws, which tells who is wrong if no vote can. */
  #compareFailures(
    { record }: SupervisedMachine,
    reports: ReadonlyMap<string, MachineReport>,
  ): void {
    const { failures = 0, from = 0 } = reports.get(this.#deps.self) ?? {};
    const hasFewer = (other: MachineReport) =>
      other.from === from && (other.failures ?? failures) < failures;
    if (from === 0 || ![...reports.values()].some(hasFewer)) return;
    record?.provenance.update((before) => ({ ...before, hasFailedAlone: true }));
  }

  #answeredOtherwise(
    supervised: SupervisedMachine,
    index: number,
    reports: ReadonlyMap<string, MachineReport>,
  ): void {
    const { name: machine } = supervised;
    standInHasDiffered(supervised, [...reports.values()]);
    if (this.#deps.isHistory(index)) return;
    const message =
      `machine '${machine}': a newer build gave other results than the active version, ` +
      `before entry ${index}. ${PREVIOUS_ADVICE}`;
    this.#deps.notices.once('error', { machine, index }, message, `other results ${machine}`);
    this.#deps.wake();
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
