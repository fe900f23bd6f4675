// Watches over the custom machines on one member, so that no mistake of their author goes
// unnoticed, and none stops the keys or another machine. It hears from the state machine what
// happens, and takes its steps outside of `apply`, whenever one of its tasks is due.

import type { ApplyContext, Clock, Logger } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { mayBeBug, placeOfBug, Wakeup } from '../../../host/index.ts';
import type { MachineStats } from '../../../monitor/internal.ts';
import type { NodeStatus } from '../../../node/index.ts';
import type { GuardReason, WaitingVersion } from '../../abilities/index.ts';
import { errorIn, kindOfCall, replyToError } from '../../index.ts';
import type { ClusterMachine } from '../core/cluster-machine.ts';
import type { ClusterObserver } from '../core/cluster-observer.ts';
import { isCustomCall, type MachineVersions, type SupervisionCommand } from '../core/commands.ts';
import type { FiredStep } from '../core/index-builds.ts';
import type { CallKind } from '../core/machine-observer.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { HandWrittenPart } from '../hand-written/hand-written-part.ts';
import { AdditionWatch } from './addition-watch.ts';
import { MachineChecks } from './checks.ts';
import { Comparisons } from './comparisons.ts';
import { Conversions } from './conversions.ts';
import {
  type MachineArchive,
  NEVER,
  type SupervisedNode,
  type SupervisionDeps,
} from './dependencies.ts';
import { DueTimers } from './due-timers.ts';
import { EarlySnapshots } from './early-snapshots.ts';
import { LeaderTransfers } from './leader-transfers.ts';
import { MissingMachines } from './missing-machines.ts';
import { Notices } from './notices.ts';
import { OutboxRequests } from './outbox-requests.ts';
import { OutboxWatch } from './outbox-watch.ts';
import { patchRefusal } from './patch-refusal.ts';
import { type Announcements, PeerVersions } from './peer-versions.ts';
import { ReleaseSteps } from './release-steps.ts';
import { Repairs } from './repairs.ts';
import { SoundStates } from './sound-states.ts';
import { StartGate } from './start-gate.ts';
import { VersionStarts } from './version-starts.ts';
import { VersionTrials } from './version-trials.ts';

export interface SupervisorOptions {
  readonly self: string;
  readonly node: SupervisedNode;
  readonly handWritten: readonly HandWrittenPart[];
  readonly machine: ClusterMachine;
  readonly transport: Announcements;
  readonly archive: MachineArchive | undefined;
  /** Is called when the active versions may have changed. */
  readonly versionsChanged: () => void;
  /** True if this process has found no entries in its store. */
  readonly isNewMember: () => boolean;
  readonly maxCommandBytes: number;
  readonly requestTimeoutMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

const LONGEST_PAUSE_MS = 3_600_000;
const LOOK_MS = 500;
/** A suspended leader waits this long to hear of a member that is not, and then refuses calls. */
const PATIENCE_MS = 1000;
/** On a busy host, a garbage collection can make any function slow, but hardly this slow. */
const WARNED_CALL_MS = 1000;
const MAX_CHUNK_BYTES = 256 * 1024;

export class Supervisor implements ClusterObserver {
  readonly states: SoundStates;
  readonly additions: AdditionWatch;
  readonly startGate: StartGate;
  readonly requests: OutboxRequests;
  readonly snapshots: EarlySnapshots;
  readonly missing: MissingMachines;
  readonly steps: ReleaseSteps;
  readonly #conversions: Conversions;
  readonly #options: SupervisorOptions;
  readonly #deps: SupervisionDeps;
  readonly #wakeup: Wakeup;
  readonly #checks: MachineChecks;
  readonly #comparisons: Comparisons;
  readonly #repairs: Repairs;
  readonly #peers: PeerVersions;
  readonly #trials: VersionTrials;
  readonly #starts: VersionStarts;
  readonly #timers: DueTimers;
  readonly #transfers: LeaderTransfers;
  readonly #outboxes: OutboxWatch;
  readonly #suspendedMs = new Map<string, number>();
  /** By machine: its latest measurement. */
  readonly #measured = new WeakMap<SupervisedMachine, SupervisedMachine['measured']>();
  readonly #startWallMs: number;
  #historyUpTo: number;
  /** The end of the log when this member became the leader, until it has applied that. */
  #electedAt = 0;
  #isCaughtUp = false;

  /** Call it as soon as the node is open, before that applies its first entry. */
  constructor(options: SupervisorOptions) {
    const { clock, logger, machine, node, transport } = options;
    this.#options = options;
    this.#wakeup = new Wakeup(clock);
    const notices = new Notices(logger, clock);
    this.#historyUpTo = node.status().last;
    const isHistory = (index: number) => index <= this.#historyUpTo;
    const chunkBytes = Math.min(MAX_CHUNK_BYTES, Math.ceil(options.maxCommandBytes / 2));
    const deps = { ...options, chunkBytes, isHistory, notices, wake: this.#wakeup.wake };
    this.#deps = deps;
    this.#checks = new MachineChecks(deps);
    this.#peers = new PeerVersions(deps, transport);
    this.#repairs = new Repairs({
      ...deps,
      isCaughtUp: () => this.#isCaughtUp,
      ended: (name, index, source) => {
        this.#comparisons.outdate(name, index);
        if (machine.find(name)?.isTransactional === false) this.snapshots.commanded(index);
        if (source === deps.self) this.#checks.hurry(name);
      },
    });
    this.#comparisons = new Comparisons(deps, {
      repair: (name, targets) => this.#repairs.want(name, targets),
    });
    this.states = new SoundStates(deps, this.#comparisons);
    this.#trials = new VersionTrials(deps, this.#checks, this.#comparisons);
    this.additions = new AdditionWatch(deps, this.#peers);
    this.#timers = new DueTimers(deps);
    this.#transfers = new LeaderTransfers(deps, this.#comparisons);
    this.#outboxes = new OutboxWatch(deps);
    this.requests = new OutboxRequests(deps);
    this.#startWallMs = clock.wallMs();
    this.snapshots = new EarlySnapshots(deps);
    for (const part of options.handWritten) {
      part.onChange = (index) => this.snapshots.commanded(index);
    }
    this.#conversions = new Conversions({
      ...deps,
      comparisons: this.#comparisons,
      peers: this.#peers,
      trials: this.#trials,
    });
    const all = {
      ...deps,
      conversions: this.#conversions,
      checks: this.#checks,
      comparisons: this.#comparisons,
      peers: this.#peers,
      repairs: this.#repairs,
      trials: this.#trials,
    };
    this.#starts = new VersionStarts(all);
    this.startGate = new StartGate({ ...all, starts: this.#starts });
    this.missing = new MissingMachines(all);
    this.steps = new ReleaseSteps(deps, this.#peers, this.missing);
    machine.observer = this;
    node.on('role', () => this.#noteRole());
    this.#noteRole();
  }

  /** Why this member is not ready, as far as its machines are concerned. */
  get obstacle(): string | undefined {
    const { suspicion } = this.#deps.machine.release;
    if (suspicion !== undefined) return suspicion.message;
    return this.startGate.obstacle ?? this.#conversions.obstacle ?? this.states.obstacle;
  }

  /** Adds what only the supervision knows about a defined machine. */
  withFindings(stats: MachineStats): MachineStats {
    if (stats.isHandWritten) return stats;
    const comparison = this.#comparisons.latest(stats.name);
    const blocked = this.additions.blocked.filter(({ machine }) => machine === stats.name);
    return { ...stats, blocked, comparison, overdueMs: this.#timers.overdueMs(stats.name) };
  }

  /** The versions that are not active yet, with the members for which they wait. */
  waiting(): readonly WaitingVersion[] {
    return this.#peers.waiting();
  }

  /**
   * Resolves when the signal aborts or the node has ended. `caughtUp` resolves when this member has
   * applied what the cluster had committed at its start.
   */
  async run(caughtUp: Promise<void>): Promise<void> {
    const { clock, machine, node, signal } = this.#deps;
    void caughtUp.then(() => {
      this.#isCaughtUp = true;
      // Later entries were not committed at the start, and a leader may have replaced them since.
      this.#historyUpTo = Math.min(this.#historyUpTo, node.status().applied);
      if (machine.machines.length > 0) this.#peers.announce();
      for (const { name } of machine.inForce) this.#checks.hurry(name);
      this.#wakeup.wake();
    });
    for (let status = node.status(); status.running && !signal.aborted; status = node.status()) {
      const dueMs = Math.min(
        this.#peers.step(status),
        this.#isCaughtUp ? this.#step(status) : NEVER,
        this.startGate.step(this.#isCaughtUp),
      );
      const pauseMs = Math.min(Math.max(1, Math.ceil(dueMs - clock.now())), LONGEST_PAUSE_MS);
      await this.#wakeup.pause(pauseMs, signal);
    }
  }

  /** The versions that one entry activates. Those of defined machines begin with their state. */
  raisable(versions: MachineVersions): MachineVersions {
    return versions.filter(([name]) => !this.#deps.machine.definedPart(name));
  }

  prepareHandover(): void {
    this.#transfers.isClosing = true;
  }

  reasons(): readonly GuardReason[] {
    return this.#deps.machine.inForce.flatMap((supervised): GuardReason[] => {
      if (supervised.fault ?? this.#conversions.refusalOf(supervised)) return ['machine-suspended'];
      const differs = !supervised.may.answer || this.#comparisons.hasDiffered(supervised.name);
      const reasons: GuardReason[] = differs ? ['machine-differs'] : [];
      if (supervised.measured?.fault !== undefined) reasons.push('machine-unsaved');
      if (this.#deps.machine.missing.includes(supervised.name)) reasons.push('machine-missing');
      else if (this.#outboxes.isStuck(supervised.machine.outbox)) reasons.push('messages-stuck');
      return reasons;
    });
  }

  /** Why this leader does not log the command. */
  refusalOf(command: unknown): CoxswainError | undefined {
    if (!isCustomCall(command)) return undefined;
    const isPatch = kindOfCall(command.call) === 'patch';
    const supervised = this.#deps.machine.find(command.machine);
    const lack = this.missing.refusalOfCall(command.machine, isPatch);
    if (lack !== undefined || supervised === undefined) return lack;
    if (!supervised.may.answer) return this.failureOf(supervised) ?? supervised.distrust();
    return isPatch ? this.patchRefusalOf(supervised) : this.#conversions.refusalOf(supervised);
  }

  patchRefusalOf(supervised: SupervisedMachine): CoxswainError | undefined {
    const checks = { comparisons: this.#comparisons, peers: this.#peers, repairs: this.#repairs };
    return patchRefusal(checks, supervised);
  }

  /** True while some member has another state, or is being repaired. */
  diverges({ may, name }: SupervisedMachine): boolean {
    return this.#comparisons.isUnequal(name) || this.#repairs.isUnderWay(name) || !may.answer;
  }

  keysVersion(): number {
    return this.#deps.node.status().machineVersion;
  }

  isBehind(): boolean {
    if (this.#electedAt > 0 && this.#deps.node.status().applied >= this.#electedAt)
      this.#electedAt = 0;
    return this.#electedAt > 0;
  }

  failureOf({ name, condition: { suspension } }: SupervisedMachine): CoxswainError | undefined {
    const isRecent = this.#deps.clock.now() < (this.#suspendedMs.get(name) ?? 0) + PATIENCE_MS;
    const hasSoundPeers = this.#comparisons.soundPeers(name).length > 0;
    if (suspension === undefined || isRecent || hasSoundPeers) return undefined;
    const message = `${suspension.message}. Start the members with a corrected build`;
    return new CoxswainError('ERR_STATE_MACHINE', message, { outcome: 'not-applied' });
  }

  called(
    supervised: SupervisedMachine,
    kind: CallKind | 'query',
    name: string,
    index: number,
  ): void {
    if (kind === 'query') return;
    if (kind === 'message') this.requests.ended(supervised, name);
    else if (kind === 'timer') this.requests.timerFired(supervised);
    this.#checks.commanded(supervised.name);
    if (supervised.isTransactional) return;
    this.snapshots.commanded(index);
    this.#conversions.called(supervised, kind, name, index);
  }

  isNews({ index, timeMs, wallMs = timeMs }: ApplyContext): boolean {
    return index > this.#historyUpTo && (this.#isCaughtUp || wallMs >= this.#startWallMs);
  }

  stepFailed(
    { name: machine }: SupervisedMachine,
    { kind, name }: FiredStep,
    index: number,
    err: unknown,
  ): void {
    const step = kind === 'timer' ? `the timer '${name}'` : `outbox.${name}`;
    const message =
      `${step} of the machine '${machine}' threw at entry ${index}, and is not ` +
      `retried: ${errorIn(replyToError(err, false))?.message}`;
    const fields = { err, machine, [kind === 'timer' ? kind : 'outbox']: name, index };
    const place = mayBeBug(err) ? placeOfBug(err) : '';
    this.#deps.notices.tell('error', `${kind} ${machine} ${name} ${place}`, fields, message);
    this.#wakeup.wake();
  }

  /** The caller gets no stack, because it may be on another member. So the log has to show it. */
  threw({ name: machine }: SupervisedMachine, kind: string, name: string, err: unknown): void {
    if (!mayBeBug(err)) return;
    const message =
      `the ${kind} '${name}' of the machine '${machine}' threw an error that looks like a bug. ` +
      'Its caller gets that error, and it is logged only once for each place in the code';
    this.#deps.notices.once('warn', { err, machine }, message, message + placeOfBug(err));
  }

  wasSlow(machine: string, kind: CallKind | 'query', call: string, tookMs: number): void {
    const durationMs = Math.round(tookMs);
    const level = durationMs < WARNED_CALL_MS ? 'info' : 'warn';
    const subject = `the ${kind} '${call}' of the machine '${machine}'`;
    const message =
      `${subject} has blocked the event loop for ${durationMs} ms. ` +
      'Read fewer rows, or split the work into several calls';
    const fields = { machine, kind, call, durationMs };
    this.#deps.notices.tell(level, `slow ${level} ${subject}`, fields, message);
  }

  warned({ name: machine }: SupervisedMachine, kind: string, message: string): void {
    const text = `in the machine '${machine}', ${message}`;
    this.#deps.notices.once('warn', { machine }, text, `warned ${machine} ${kind}`);
  }

  added(machine: string, title: string, entry: ApplyContext): void {
    const message = `the machine '${machine}' has gained ${title}`;
    if (this.isNews(entry)) this.#deps.logger.info({ machine, index: entry.index }, message);
    this.#wakeup.wake();
  }

  suspended({ name }: SupervisedMachine, err: CoxswainError): void {
    const { clock, notices } = this.#deps;
    const message =
      `${err.message}. Keys and other machines keep working. It is repaired if another member ` +
      'has its state; otherwise start the members with a corrected build';
    notices.tell('error', `suspended ${name}`, { err: err.cause, machine: name }, message);
    this.#suspendedMs.set(name, clock.now());
    this.#comparisons.forgetPeers(name);
    this.#checks.hurry(name);
  }

  measured(supervised: SupervisedMachine): void {
    const { measured, name: machine } = supervised;
    const before = this.#measured.get(supervised);
    const { notices } = this.#deps;
    this.#measured.set(supervised, measured);
    this.requests.measured(supervised);
    if (measured?.fault !== undefined) {
      const message =
        `the state of the machine '${machine}' cannot be saved: ${measured.fault}. Commands go ` +
        'on, but snapshots and backups fail, and the log grows, until that value is gone';
      notices.tell('error', `unsaved ${machine}`, { machine }, message);
    } else if (before?.fault !== undefined) {
      const message = `the state of the machine '${machine}' can be saved again`;
      notices.tell('info', message, { machine, recovered: true }, message);
    }
    if (measured?.hugeObject !== undefined) {
      const message =
        `${measured.hugeObject} in the machine '${machine}' has more than 100,000 keys. Listing ` +
        'them blocks the event loop at each snapshot and comparison; use a Map or a LargeMap';
      notices.once('warn', { machine }, message, `huge ${machine}`);
    }
    if (before?.commands !== measured?.commands || before?.digest === measured?.digest) return;
    const message =
      `the state of the machine '${machine}' has changed without a command. A query must not ` +
      'change it, as sort and reverse do, and nor may code that keeps a reference to it';
    notices.tell('error', `queried ${machine}`, { machine }, message);
    this.#checks.hurry(machine);
  }

  whoLacks(machine: string, version: number): string {
    return this.#peers.whoLacks(machine, version);
  }

  changed(how: 'raised' | 'restored', index: number): void {
    this.#options.versionsChanged();
    const { handWritten, machine } = this.#deps;
    const isReplayed = handWritten.length > 0 || machine.inForce.some((it) => !it.isTransactional);
    if (how === 'raised' && isReplayed) this.snapshots.commanded(index);
    if (how === 'restored') this.#repairs.clear();
    this.#wakeup.wake();
    for (const { name } of machine.inForce) {
      if (how === 'raised') this.#checks.commanded(name);
      else {
        this.#comparisons.outdate(name, index);
        this.#checks.hurry(name);
      }
    }
  }

  started(machine: string, index: number): void {
    // The next release may edit the commands, so no replay should pass through them again.
    if (this.#conversions.targetOf(machine) !== undefined) this.snapshots.commanded(index);
    this.#repairs.forget(machine);
    this.#comparisons.outdate(machine, index);
    this.changed('raised', index);
  }

  removed(machine: string, index: number): void {
    // The snapshot lets the log drop the machine's data too.
    this.snapshots.commanded(index);
    this.#repairs.forget(machine);
    this.#options.versionsChanged();
    this.#wakeup.wake();
  }

  wake(): void {
    this.#wakeup.wake();
  }

  apply(command: SupervisionCommand, context: ApplyContext): void {
    const { index } = context;
    if (command.type === 'check-machines') {
      this.#comparisons.checked(command, index, this.#checks.apply(command, index));
    } else if (command.type === 'report-machines') this.#comparisons.reported(command);
    else if (command.type === 'repair-machine') this.#repairs.begin(command, context);
    else this.#repairs.chunk(command, context);
  }

  #noteRole(): void {
    const { last, role } = this.#deps.node.status();
    if (role !== 'leader') return;
    this.#electedAt = last;
    this.#checks.elected();
    this.#wakeup.wake();
  }

  /** Returns when the next step is due. */
  #step(status: NodeStatus): number {
    const { clock, machine } = this.#deps;
    const always = Math.min(
      this.snapshots.step(),
      this.#conversions.step(status),
      this.#transfers.step(
        status,
        this.#conversions.betterLeader(status) ?? this.missing.betterLeader(status),
      ),
    );
    const isTroubled = ({ may, name }: SupervisedMachine) =>
      !may.answer || this.#comparisons.isUnequal(name);
    const troubled = machine.inForce.filter(isTroubled).map(({ name }) => name);
    const waiting = troubled.filter((name) => !this.#repairs.isUnderWay(name));
    const additionsMs = this.additions.step();
    const timersMs = this.#timers.step(status);
    this.missing.step();
    return Math.min(
      always,
      additionsMs,
      timersMs,
      this.#starts.step(status),
      this.#comparisons.step(),
      this.#repairs.step(),
      this.#checks.step(status, waiting),
      this.#outboxes.step(status),
      waiting.length < troubled.length ? clock.now() + LOOK_MS : NEVER,
    );
  }
}
