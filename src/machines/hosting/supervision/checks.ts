// Decides when the members' machines are compared, and sends this member's reports.
//
// A check and its reports are entries of the log. So all members describe their machines at the
// same entry, every member learns every report, and a new leader needs nothing from the old one.
//
// The leader logs a check soon after commands. Any member logs one after it has started or has
// installed a snapshot, and again and again while one of its machines is in trouble. Otherwise an
// idle cluster logs nothing.

import type { MachineReport } from '../../../cluster/rules/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { pause } from '../../../host/index.ts';
import type { NodeStatus } from '../../../node/index.ts';
import type { CheckMachines } from '../core/commands.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import { sizeOf } from '../state/machine-quota.ts';
import type { Measurement } from '../state/state-meter.ts';
import { NEVER, PAUSE_FACTOR, type SupervisionDeps } from './dependencies.ts';

/** This member's report about one machine, with what it knows besides. */
export interface LocalReport {
  readonly name: string;
  /** It may have to wait for the digest. */
  readonly report: Promise<MachineReport>;
  /** The report, once it is complete. */
  known?: MachineReport;
}

/** The least time between two checks that follow commands. */
const CHECK_MS = 500;
/** The pauses between the checks of a member in trouble double from the first to the last. */
const FIRST_RECHECK_MS = 2000;
const LAST_RECHECK_MS = 60_000;
const RESEND_MS = 200;
/** A state of up to this size is encoded in a few tens of ms. */
const SMALL_ITEMS = 100_000;
const SMALL_BYTES = 16 * 1024 * 1024;

export class MachineChecks {
  readonly #deps: SupervisionDeps;
  /** The machines that have had commands since their last digest was asked for. */
  readonly #undigested = new Set<string>();
  /** The machines whose digest this member wants at once. */
  readonly #urgent = new Set<string>();
  /** By machine: when its last digest was compared. Walks for the quota do not put off the next. */
  readonly #comparedMs = new Map<string, number>();
  /** By machine: the latest check that has asked for its digest. */
  readonly #digestChecks = new Map<string, number>();
  /** By machine: the report for which a view is being read. More checks would pile up views. */
  readonly #walking = new Map<string, LocalReport>();
  #checkedMs = Number.NEGATIVE_INFINITY;
  #recheckMs = FIRST_RECHECK_MS;
  #latest = 0;
  #isProposing = false;

  constructor(deps: SupervisionDeps) {
    this.#deps = deps;
  }

  commanded(name: string): void {
    if (!this.#undigested.has(name)) this.#deps.wake();
    this.#undigested.add(name);
  }

  /** A new leader compares the members, but does not hurry the digest of a large state. */
  elected(): void {
    for (const { name } of this.#deps.machine.inForce) this.commanded(name);
  }

  hurry(name: string): void {
    this.#urgent.add(name);
    this.#deps.wake();
  }

  /** Logs a check if one is due. Returns when the next step is. */
  step(status: NodeStatus, troubled: readonly string[]): number {
    const { clock, machine } = this.#deps;
    if (troubled.length === 0) this.#recheckMs = FIRST_RECHECK_MS;
    const nowMs = clock.now();
    const dueOf = (supervised: SupervisedMachine) => {
      if (this.#walking.has(supervised.name)) return NEVER;
      if (this.#urgent.has(supervised.name)) return nowMs;
      const isChanged = status.role === 'leader' && this.#undigested.has(supervised.name);
      const pauseMs = isChanged
        ? CHECK_MS
        : troubled.includes(supervised.name)
          ? this.#recheckMs
          : NEVER;
      const comparedMs = this.#comparedMs.get(supervised.name) ?? Number.NEGATIVE_INFINITY;
      const shareMs = (PAUSE_FACTOR + 1) * (supervised.measured?.tookMs ?? 0);
      return Math.max(this.#checkedMs + pauseMs, comparedMs + shareMs);
    };
    const dueMs = Math.min(...machine.inForce.map(dueOf));
    if (dueMs > nowMs) return dueMs;
    const { leader, voters } = status;
    if (this.#isProposing || leader === undefined) return nowMs + RESEND_MS;
    const digests = machine.inForce
      .filter((supervised) => dueOf(supervised) <= nowMs)
      .map(({ name }) => name);
    if (digests.some((name) => troubled.includes(name) && !this.#urgent.has(name))) {
      this.#recheckMs = Math.min(2 * this.#recheckMs, LAST_RECHECK_MS);
    }
    void this.#propose({ type: 'check-machines', voters, leader, digests });
    return nowMs + RESEND_MS;
  }

  /** The check at this entry is applied. Returns this member's reports. */
  apply({ digests }: CheckMachines, index: number): readonly LocalReport[] {
    const { clock, machine } = this.#deps;
    const isHistory = this.#deps.isHistory(index);
    this.#latest = index;
    if (!isHistory) this.#checkedMs = clock.now();
    const reports = machine.inForce.map((supervised) => {
      const isAsked = digests.includes(supervised.name);
      if (isAsked) this.#undigested.delete(supervised.name);
      if (isAsked && !isHistory) {
        this.#urgent.delete(supervised.name);
        this.#digestChecks.set(supervised.name, index);
        this.#comparedMs.set(supervised.name, clock.now());
      }
      // A replay of many checks would repeat the digests of hours.
      const isCheap = isSmall(supervised.measured) && !supervised.isWalking;
      const isPreparing = machine.definedPart(supervised.name)?.unbuiltIndex !== undefined;
      const facts = { ...(isPreparing && { isPreparing }) };
      const report = reportOn(supervised, facts, isAsked && (!isHistory || isCheap));
      const local: LocalReport = { name: supervised.name, report };
      void report.then((known) => Object.assign(local, { known }));
      if (isAsked && supervised.isWalking) void this.#awaitWalk(local);
      return local;
    });
    if (!isHistory) void this.#send(index, reports);
    return reports;
  }

  async #awaitWalk(local: LocalReport): Promise<void> {
    this.#walking.set(local.name, local);
    await local.report;
    if (this.#walking.get(local.name) === local) this.#walking.delete(local.name);
    this.#deps.wake();
  }

  async #propose(check: CheckMachines): Promise<void> {
    const { node, signal } = this.#deps;
    this.#isProposing = true;
    // The check stays due until one is applied.
    await node.propose(check, { signal }).catch((error: unknown) => this.#failed(error));
    this.#isProposing = false;
  }

  /** Ends when a later check has made the report useless. */
  async #send(check: number, reports: readonly LocalReport[]): Promise<void> {
    const { clock, node, self: member, signal } = this.#deps;
    const machines = await Promise.all(reports.map(({ report }) => report));
    while (!signal.aborted) {
      try {
        await node.propose({ type: 'report-machines', check, member, machines }, { signal });
        return;
      } catch (error) {
        const isUseful = [this.#latest, ...this.#digestChecks.values()].includes(check);
        if (!this.#failed(error) || !isUseful) return;
      }
      await pause(clock, RESEND_MS, signal);
    }
  }

  /** Returns true if another attempt may succeed. The node itself reports a missing leader. */
  #failed(err: unknown): boolean {
    if (err instanceof CoxswainError && err.retryable) return true;
    const { node, notices, signal } = this.#deps;
    if (signal.aborted || !node.status().running) return false;
    notices.tell('warn', 'check', { err }, 'the machines of the members could not be compared');
    return false;
  }
}

function isSmall(measured: Measurement | undefined): boolean {
  const walkedBytes = sizeOf(measured).totalBytes - (measured?.skippedBytes ?? 0);
  return (measured?.items ?? 0) <= SMALL_ITEMS && walkedBytes <= SMALL_BYTES;
}

/** Everything up to the first `await` happens at the entry of the check. */
async function reportOn(
  supervised: SupervisedMachine,
  facts: Pick<MachineReport, 'isPreparing'>,
  hasDigest: boolean,
): Promise<MachineReport> {
  const { condition, name, version } = supervised;
  const report = {
    name,
    ...facts,
    from: 0,
    outcomes: 0,
    each: new Uint8Array(0),
    isOutvoted: condition.hasLost,
    version,
    ...(supervised.isTransactional && { isTransactional: true as const }),
  };
  const suspended = { ...report, isSuspended: true };
  if (!hasDigest) return supervised.may.apply ? report : suspended;
  const captured = await supervised.capture('digest');
  if (captured === undefined) return suspended;
  const { digest, fault } = captured;
  return { ...report, digest, isUnsaved: fault !== undefined };
}
