// Starts the transactional versions of machines. `../core/version-stages.ts` has the entries.
//
// One member, the source, creates the state. `migrate` is synchronous and may run for seconds, so
// the source is a follower wherever the leader keeps its majority without that follower.
//
// 1. When every member has the version, and all voters have been compared, the source tries the
//    migration on a copy. The machine goes on meanwhile, and a failure changes nothing.
// 2. The source pauses the machine, and waits until a comparison has shown that all voters have its
//    state. It migrates that state, and logs the result.
// 3. The leader activates the version if every member still has it. Any member resumes the earlier
//    version if the source has gone silent.
//
// If the voters were equal in step 1, the large tables that `migrate` does not read are left out of
// all this (`next-states.ts`), and each member builds their new indexes before step 1. In place of
// the comparison in step 2, the leader then checks the digest of the rest.

import { chooseSource } from '../../../cluster/rules/index.ts';
import { inBackground, pause } from '../../../host/index.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import { MAX_TIMER_MS } from '../../../lib/check-arguments.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import type { NodeStatus } from '../../../node/index.ts';
import type { DefinedPart } from '../core/defined-part.ts';
import { MachineContext } from '../core/machine-context.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { VersionStage } from '../core/version-stages.ts';
import type { CapturedState } from '../state/capture-state.ts';
import type { MachineChecks } from './checks.ts';
import type { Conversions } from './conversions.ts';
import { NEVER } from './dependencies.ts';
import { type NextState, type NextStateDeps, NextStates } from './next-states.ts';
import type { PeerVersions } from './peer-versions.ts';
import type { Repairs } from './repairs.ts';
import { type StatePiece, sendState } from './send-state.ts';
import type { VersionTrials } from './version-trials.ts';

export interface StartDeps extends NextStateDeps {
  readonly checks: MachineChecks;
  readonly conversions: Conversions;
  readonly peers: PeerVersions;
  readonly repairs: Repairs;
  readonly trials: VersionTrials;
}

/** The starts of one version that this member has begun, and that have not activated it. */
interface FailedStarts {
  readonly version: number;
  readonly count: number;
  readonly notBeforeMs: number;
}

/** Gives its copy of a state once. Undefined if the state has changed since, as by a repair. */
type EarlyCopy = () => Promise<CapturedState | undefined>;

const LOOK_MS = 100;
const POLL_MS = 5;
/** The source may be silent for this long, besides three times as long as its trial took. */
const PATIENCE_MS = 3000;
/** Each start that was given up doubles the patience and the pause before the next start. */
const MAX_DOUBLINGS = 5;
const RETRY_MS = 1000;

export class VersionStarts {
  readonly #deps: StartDeps;
  /** The machines whose next state this process is creating or sending. */
  readonly #running = new Set<string>();
  /** The stages that this process has begun, and has not given up. */
  readonly #own = new WeakSet<VersionStage>();
  readonly #resuming = new WeakSet<VersionStage>();
  /** On a leader: whether the source has migrated this member's outline, once that is known. */
  readonly #outlines = new WeakMap<VersionStage, 'unknown' | 'equal' | 'unequal'>();
  /** The machines for whose next version this process is building an index. */
  readonly #preparing = new Set<DefinedPart>();
  readonly #states: NextStates;
  readonly #failed = new Map<string, FailedStarts>();

  constructor(deps: StartDeps) {
    this.#deps = deps;
    this.#states = new NextStates(deps);
  }

  /** Returns when the next step is due. */
  step(status: NodeStatus): number {
    const { clock, machine } = this.#deps;
    const { all: stages } = machine.stages;
    const waiting = machine.defined.filter((part) => part.waitsForStart);
    for (const stage of stages) this.#tend(stage, status);
    for (const part of waiting) void this.#prepare(part);
    for (const part of waiting) this.#consider(part, status);
    return stages.length + waiting.length === 0 ? NEVER : clock.now() + LOOK_MS;
  }

  /** True once a start that this member has begun is over, and has not activated its version. */
  hasTried(machine: string): boolean {
    const { isTransactional, version: active = 0 } = this.#deps.machine.find(machine) ?? {};
    const tried = this.#failed.get(machine)?.version ?? 0;
    return tried > active || (tried === active && isTransactional === false);
  }

  /** Builds the indexes of the next version, while calls go on. */
  async #prepare(part: DefinedPart): Promise<void> {
    const { clock, logger, signal } = this.#deps;
    if (this.#preparing.has(part) || part.unbuiltIndex === undefined) return;
    const { name: machine } = part;
    this.#preparing.add(part);
    logger.info(
      { machine },
      `building the indexes for the next version of the machine '${machine}'`,
    );
    try {
      await inBackground(
        clock,
        () => signal.aborted || part.unbuiltIndex?.build() === undefined || undefined,
      );
      this.#preparing.delete(part);
    } catch (err) {
      const message =
        `the next version of the machine '${machine}' waits, because this member could not build ` +
        `one of its indexes: ${messageOf(err)}. Restart this member with more memory`;
      logger.error({ err, machine }, message);
    }
  }

  #consider(part: DefinedPart, status: NodeStatus): void {
    const { clock, conversions, machine, peers, wake } = this.#deps;
    const { name, supervised } = part;
    if (this.#running.has(name) || machine.stages.of(name) !== undefined) return;
    const active = supervised?.version ?? 0;
    const common = peers.commonVersion(name);
    // No version is skipped, so that each migration is checked by its own constraints.
    const next = supervised === undefined ? common : active + 1;
    const version = supervised?.isTransactional === false ? conversions.targetOf(name) : next;
    if (!version || version > common || !this.#isSource(name, version, status)) return;
    // While one machine is blocked, no other is converted, so that 0.8.0 can come back.
    const isConversion = supervised?.isTransactional === false;
    if (isConversion && status.machineVersion < KV_SINCE.conversions) return;
    // `migrate` must get the indexes and the defaults that its `previous` declares.
    if (part.additions?.expectsIndex) return;
    const failed = this.#failed.get(name);
    if (failed?.version === version && clock.now() < failed.notBeforeMs) return;
    if (!peers.areTransactional(name, version) || !this.#isSound(supervised)) return;
    this.#running.add(name);
    void this.#start(part, version).then((hasPaused) => {
      this.#running.delete(name);
      if (hasPaused) wake();
    });
  }

  #isSource(name: string, version: number, status: NodeStatus): boolean {
    const { machine, node, self } = this.#deps;
    const coming = node.owner.absent.comingVoters.length;
    return (
      chooseSource(status, (machine.find(name)?.version ?? version) < version, coming) === self
    );
  }

  /**
   * A voter that has not reported may still need a snapshot, which it would not get in the pause.
   * States that merely differ are repaired during the pause, when no command changes them.
   */
  #isSound(supervised: SupervisedMachine | undefined): boolean {
    const { comparisons, trials } = this.#deps;
    if (supervised === undefined) return true;
    if (!trials.isCompared(supervised.name)) return false;
    const { reports = [] } = comparisons.verdictOn(supervised.name) ?? {};
    return supervised.may.answer && [...reports].every(([, { isSuspended }]) => !isSuspended);
  }

  /** Resolves with true if it has paused the machine. It never rejects. */
  async #start(part: DefinedPart, version: number): Promise<boolean> {
    const { clock, machine, notices, signal, trials } = this.#deps;
    const { name, supervised } = part;
    const from = supervised?.version ?? 0;
    const startMs = clock.now();
    let omitted: readonly string[] = [];
    const trial = async () => {
      requireDefaults(part);
      omitted = await this.#states.trial(part, version);
    };
    if (!(await trials.attempt(name, version, trial))) return false;
    const failed = this.#failed.get(name);
    const count = failed?.version === version ? failed.count : 0;
    const factor = 2 ** Math.min(count, MAX_DOUBLINGS);
    const waitMs = Math.ceil(factor * (PATIENCE_MS + 3 * (clock.now() - startMs)));
    const stage = await this.#pause(name, from, version, waitMs);
    const retryLater = () => {
      const notBeforeMs = clock.now() + factor * RETRY_MS;
      this.#failed.set(name, { version, count: count + Number(stage !== undefined), notBeforeMs });
    };
    if (stage === undefined) return retryLater() ?? false;
    const isCurrent = () => machine.stages.of(name) === stage && !signal.aborted;
    this.#own.add(stage);
    try {
      await this.#send(part, stage, omitted, isCurrent);
      while (isCurrent()) await pause(clock, LOOK_MS, signal);
    } catch (err) {
      this.#own.delete(stage);
      const subject = `version ${version} of the machine '${name}'`;
      const message = `${subject} could not start: ${messageOf(err)}`;
      if (isCurrent()) notices.tell('error', `start ${name}`, { err, machine: name }, message);
    }
    retryLater();
    return true;
  }

  /** Undefined unless this member is now the source of the paused machine. */
  async #pause(
    name: string,
    from: number,
    version: number,
    waitMs: number,
  ): Promise<VersionStage | undefined> {
    const { machine, node, peers, self: source, signal } = this.#deps;
    try {
      // The trial has blocked this member, which may now need a snapshot. A pause allows none.
      await node.read({ type: 'machine-versions' }, { signal, timeoutMs: MAX_TIMER_MS });
      // Meanwhile a member may have stopped, gone back to earlier code, or become leader.
      if (!(await peers.confirm(name, version))) return undefined;
      if (!this.#isSource(name, version, node.status())) return undefined;
      const command = {
        type: 'pause-machine',
        machine: name,
        from,
        version,
        source,
        waitMs,
      } as const;
      const { index } = await node.propose(command, { signal });
      await node.waitFor({ applied: index }, { signal });
      const stage = machine.stages.of(name);
      return stage?.entry.index === index ? stage : undefined;
    } catch {
      // If the entry is applied all the same, `#tend` ends that pause.
      return undefined;
    }
  }

  async #send(
    part: DefinedPart,
    stage: VersionStage,
    omitted: readonly string[],
    isCurrent: () => boolean,
  ): Promise<void> {
    const { name } = part;
    // A patch may have changed a row since the trial.
    await part.supervised?.betweenSteps(() => requireDefaults(part));
    const owner = { name, version: stage.pause.version, birth: this.#deps.machine.birth };
    const context = () => new MachineContext(stage.entry, owner);
    const next =
      (await this.#states.outlined(part, context, omitted, 'start')) ??
      (await this.#createWhole(part, stage, context(), isCurrent));
    if (next === undefined) return;
    const { chunks, outline } = next;
    const start = { type: 'version-chunk', machine: name, pause: stage.entry.index } as const;
    const entryOf = (piece: StatePiece) => ({
      ...start,
      ...piece,
      ...(piece.part === 0 && outline && { outline }),
    });
    await sendState(this.#deps, chunks, entryOf, isCurrent);
  }

  /** Undefined if the stage ends before the voters are known to be equal. */
  async #createWhole(
    part: DefinedPart,
    stage: VersionStage,
    context: MachineContext,
    isCurrent: () => boolean,
  ): Promise<NextState | undefined> {
    const { checks, clock, repairs, signal } = this.#deps;
    const { name } = part;
    const { entry } = stage;
    // The comparison takes its digest from this walk.
    const early = copyEarly(part);
    repairs.hurry(name);
    for (let askMs = 0; isCurrent() && !this.#areEqual(part.supervised, entry.index);) {
      if (clock.now() >= askMs) {
        checks.hurry(name);
        askMs = clock.now() + stage.pause.waitMs / 3;
      }
      await pause(clock, POLL_MS, signal);
    }
    return isCurrent() ? this.#states.whole(part, context, await early?.()) : undefined;
  }

  /** True if a check after this entry has found the same state on all voters. */
  #areEqual(supervised: SupervisedMachine | undefined, after: number): boolean {
    if (supervised === undefined) return true;
    const { comparisons, self } = this.#deps;
    const { index = 0, verdict } = comparisons.verdictOn(supervised.name) ?? {};
    if (index <= after || comparisons.isOutdated(supervised.name, index)) return false;
    const isEqual = verdict?.isWhole === true && !verdict.isUnequal;
    return isEqual && verdict.winners.includes(self) && supervised.may.answer;
  }

  #compareOutline(stage: VersionStage): 'unknown' | 'equal' | 'unequal' {
    const { outline } = stage;
    if (outline === undefined) return 'equal';
    const known = this.#outlines.get(stage);
    if (known !== undefined) return known;
    this.#outlines.set(stage, 'unknown');
    void this.#states.hasOutline(stage.pause.machine, outline).then((isEqual) => {
      this.#outlines.set(stage, isEqual ? 'equal' : 'unequal');
      this.#deps.wake();
    });
    return 'unknown';
  }

  #tend(stage: VersionStage, { role }: NodeStatus): void {
    const { clock, peers, repairs, self } = this.#deps;
    const { machine, source, version, waitMs } = stage.pause;
    const isLeader = role === 'leader';
    const lacking = isLeader ? peers.lacking(machine, version) : undefined;
    const others = lacking?.filter((id) => id !== source).join(', ');
    if (repairs.isUnderWay(machine)) stage.heardMs = clock.now();
    // The logged state may be the very mistake that a restore is meant to undo.
    const isRestored = stage.birth !== this.#deps.machine.birth;
    const outline = isLeader ? this.#compareOutline(stage) : 'unknown';
    const isReady = stage.isLoaded && outline === 'equal';
    if (isRestored) this.#resume(stage, 'the cluster was restored during that start');
    else if (outline === 'unequal') this.#resume(stage, `${source} and ${self} have diverged`);
    else if (lacking?.length === 0 && isReady) this.#resume(stage, undefined);
    else if (others) this.#resume(stage, `${others} has stopped, or no longer has that version`);
    else if (
      source === self &&
      !this.#own.has(stage) &&
      !this.#running.has(machine) &&
      !stage.loading
    ) {
      this.#resume(stage, `${source} has restarted, or could not create the state`);
    } else if (clock.now() > stage.heardMs + (isLeader ? waitMs : 2 * waitMs)) {
      this.#resume(stage, `nothing has come from ${source} for ${waitMs} ms`);
    }
  }

  /** Activates the version, unless there is an obstacle. */
  #resume(stage: VersionStage, obstacle: string | undefined): void {
    const { logger, node, signal } = this.#deps;
    const { machine, from, version } = stage.pause;
    if (this.#resuming.has(stage)) return;
    this.#resuming.add(stage);
    const isActivated = obstacle === undefined;
    const command = {
      type: 'resume-machine',
      machine,
      pause: stage.entry.index,
      isActivated,
    } as const;
    const stays = from === 0 ? '' : ` Version ${from} stays active.`;
    const report = ({ result }: { readonly result: unknown }) => {
      if (result !== true) return;
      const subject = `version ${version} of the machine '${machine}'`;
      if (isActivated) return logger.info({ machine, version }, `${subject} is active`);
      const next = 'The start is tried again when all members are running';
      const message = `${subject} has not started, because ${obstacle}.${stays} ${next}`;
      logger.warn({ machine, version }, message);
    };
    // If it fails, a later step tries again.
    node
      .propose(command, { signal, timeoutMs: RETRY_MS })
      .then(report, () => this.#resuming.delete(stage));
  }
}

function requireDefaults({ rewrites }: DefinedPart): void {
  const open = rewrites.find(({ isStored }) => !isStored);
  if (open) throw new Error(open.obstacle?.message ?? `${open.title} are not stored yet`);
}

function copyEarly(part: DefinedPart): EarlyCopy | undefined {
  const { supervised } = part;
  // Without transactions, even a query may change the state.
  if (supervised?.isTransactional !== true) return undefined;
  const { commands, repairs } = supervised;
  let capture = supervised.capture('copy');
  return async () => {
    const captured = await capture;
    capture = undefined;
    const isUnchanged = supervised.commands === commands && supervised.repairs === repairs;
    const isCompared = supervised.measured?.digest === captured?.digest;
    return part.supervised === supervised && isUnchanged && isCompared ? captured : undefined;
  };
}
