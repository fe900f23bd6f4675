// A defined machine, as a part of `ClusterMachine`. It creates a `SupervisedMachine` when it comes
// into force, and another one for each snapshot or transactional version that replaces the state.

import {
  type CodePrints,
  isDeletedIn,
  type MachineVersion,
  printsFor,
} from '../../../cluster/rules/index.ts';
import type { ApplyContext, OwnCommandContext, Quota } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { andThen, type Eventually } from '../../../host/index.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { MachineStats } from '../../../monitor/internal.ts';
import { SnapshotDeferred } from '../../abilities/index.ts';
import {
  ADDITION,
  type Additions,
  type AnyDefinedMachine,
  type ChangeSet,
  callsIn,
  DEFINITION,
  type DeclaredMaps,
  declaredMapsOf,
  definitionFor,
  deletedTooEarly,
  fieldsOf,
  isBuiltIn,
  isQuery,
  keyOfCall,
  kindOfCall,
  type LoggedChanges,
  type MachineCall,
  type MachineReply,
  MIGRATE,
  nameOfCall,
  newStandIn,
  REWRITE,
  repliesIn,
  replyOfStep,
  requireOwnRelease,
  STALE,
  titleOfChanges,
  unpackChanges,
} from '../../index.ts';
import { CallCounts } from '../calls/call-counts.ts';
import type { Instance } from '../state/capture-state.ts';
import { sizeOf } from '../state/machine-quota.ts';
import type {
  CapturedPart,
  CaptureRequest,
  MachineNotes,
  MachinePart,
  RestoredPart,
} from './cluster-part.ts';
import type { ClusterCommand, CustomCall } from './commands.ts';
import { EarlierBuild } from './earlier-build.ts';
import { beginState } from './index-builds.ts';
import { MachineContext } from './machine-context.ts';
import { lacksVersion } from './require-machine.ts';
import { SupervisedMachine, type SupervisedMachineDeps } from './supervised-machine.ts';
import { takeOver } from './take-over.ts';
import type { VersionStage, VersionStages } from './version-stages.ts';

export interface DefinedPartDeps extends Omit<SupervisedMachineDeps, 'counts'> {
  /** The id of this member. */
  readonly self: string;
  readonly stages: VersionStages;
  readonly replayEditedCommands: boolean;
  readonly quotasOf: (supervised: SupervisedMachine) => readonly Quota[];
}

export class DefinedPart implements MachinePart {
  readonly name: string;
  readonly supported: MachineVersion;
  readonly code: CodePrints;
  readonly earlier: EarlierBuild;
  /** True while its log holds commands, until the trial of its conversion has passed. */
  holdsKeys = false;
  /** True if this build lacks the machine, so that the part only keeps its data. */
  readonly isMissing: boolean;
  /** True if the cluster has removed the machine, so that it never starts again. */
  isRemoved = false;
  readonly returnsCopies: boolean;
  /** Creates another instance, which the cluster does not run. */
  readonly createCopy: () => Instance;
  readonly inner = undefined;
  /** The node does not compare it: `../supervision` does. */
  readonly isComparable = true;
  /** Undefined until it is active. */
  supervised: SupervisedMachine | undefined;
  /** The log time of the last tick. */
  #tickedMs = 0;
  /** The indexes of the newest version. */
  readonly #declared: DeclaredMaps;
  readonly #definition: AnyDefinedMachine;
  readonly #deps: DefinedPartDeps & Pick<SupervisedMachineDeps, 'counts'>;

  /** Throws ERR_INVALID_OPTION for a machine whose first state is not accepted. */
  constructor(name: string, given: AnyDefinedMachine | undefined, deps: DefinedPartDeps) {
    const definition = given ?? newStandIn();
    const sample = definition.create() as Instance;
    if ('runner' in sample) requireOwnRelease(`machines.${name}`, sample as object);
    this.name = name;
    this.isMissing = given === undefined;
    this.supported = [name, definition.version];
    this.code = sample.code;
    this.returnsCopies = sample.returnsCopies === true;
    this.earlier = new EarlierBuild(this.code, deps.replayEditedCommands);
    this.createCopy = () => {
      const copy = definition.create() as Instance;
      copy.keepDeleted(this.earlier.deletedFields);
      return copy;
    };
    this.#definition = definition;
    this.#deps = { ...deps, counts: new CallCounts(deps.clock) };
    if (!('beginTurn' in sample)) {
      throw invalidArgument(
        `machines.${name}: create must not be wrapped. Pass the result of defineMachine as it is`,
      );
    }
    sample.beginAt(definition.version);
    this.#declared = declaredMapsOf(sample.state);
  }

  /** True while this code has a version that is not active yet, or the log still holds commands. */
  get waitsForStart(): boolean {
    if (this.isMissing || this.isRemoved) return false;
    const { isTransactional = false, version = 0 } = this.supervised ?? {};
    return !isTransactional || version < this.#definition.version;
  }

  /** True if its log holds commands that this build may have edited. As leader, it logs none. */
  get isEdited(): boolean {
    const { supervised } = this;
    if (supervised?.isTransactional !== false || !supervised.may.apply) return false;
    return this.earlier.editedCalls(supervised.version).length > 0;
  }

  /** True until an entry keeps ticks from firing the timers of an edited machine. */
  get mustHoldTimers(): boolean {
    if (!this.isEdited || this.#running.condition.timerTerm !== undefined) return false;
    return this.#running.machine.nextDeadlineMs() !== undefined;
  }

  /** An index that the waiting version declares, and that this member has yet to build ahead. */
  get unbuiltIndex(): { build(): boolean } | undefined {
    const { machine, meter } = this.supervised ?? {};
    if (!this.waitsForStart || meter?.views === undefined) return undefined;
    return machine?.unbuiltIndex(this.#declared);
  }

  /** True if a tick has passed the deadline of a transactional machine, or `wallMs` a date. */
  hasDueTimers(wallMs: number): boolean {
    if (this.supervised?.isTransactional !== true) return false;
    const dueMs = this.#deadlineMs(wallMs - this.#tickedMs) ?? Number.POSITIVE_INFINITY;
    return dueMs <= this.#tickedMs;
  }

  /** Exists once it is active, unless its log holds commands. */
  get additions(): Additions | undefined {
    return this.supervised?.machine.additions;
  }

  get rewrites(): Additions['rewrites'] {
    return this.additions?.rewrites ?? [];
  }

  /** This code has run the machine under 0.8.0 or an earlier release, in these versions. */
  learnFrom(code: CodePrints, versions: readonly number[]): void {
    const fieldsIn = (each: number) => {
      const [before, now] = [printsFor(code, each), printsFor(this.code, each)];
      // The prints list no fields if there are many, or if they are from the first releases.
      return before.fields ?? (before.state === now.state ? this.declaredFields(each) : []);
    };
    this.earlier.learn({ code, deletedFields: versions.flatMap(fieldsIn) });
  }

  /** Call it when the state has come from an earlier release, or may have. */
  suspectFields(): void {
    if (this.supervised === undefined || this.earlier.knowsFields) return;
    const { isTransactional, machine, version } = this.supervised;
    // A strict machine could not delete a declared field. Only such a machine has declarations.
    const isStrict =
      machine.position?.declarations !== undefined || this.#definitionFor(version).strict;
    if (!isTransactional || !isStrict) this.earlier.suspect(this.declaredFields(version));
  }

  /** The top-level fields to which the `state` of this version gives a value. */
  declaredFields(version: number): readonly string[] {
    const state = this.#definitionFor(version).state();
    return isPlainObject(state) ? fieldsOf(state) : [];
  }

  get inForce(): MachineVersion | undefined {
    return this.supervised && [this.name, this.supervised.version];
  }

  get bytes(): number {
    return sizeOf(this.supervised?.measured).totalBytes;
  }

  apply({ call }: CustomCall, context: ApplyContext): unknown {
    const running = this.#running;
    // Members of 0.8.0 and earlier may send a query through the log.
    if (isQuery(call) && context.machineVersion >= KV_SINCE.standIns) return running.answer(call);
    // The leader holds the calls of a paused machine, and logs changes for a transactional one.
    if (this.#isPaused) return STALE;
    const isRefused = running.isTransactional && kindOfCall(call) !== 'patch';
    return running.apply(
      call,
      new MachineContext(context, running),
      isRefused ? refuse : undefined,
    );
  }

  /** Applies a change set. */
  commit(logged: LoggedChanges, context: ApplyContext): unknown {
    const running = this.supervised;
    if (running?.isTransactional !== true || this.#isPaused) return STALE;
    const set = unpackChanges(logged);
    const step = (entry: ApplyContext) => {
      for (const { rows } of set.steps) running.meter.rowBytes += rows?.length ?? 0;
      const { timers } = running.machine.effects;
      const { firstDateMs } = timers;
      const reply = running.machine.commit(logged, entry);
      if (timers.firstDateMs < firstDateMs) this.#deps.observer()?.wake();
      return reply;
    };
    const reply = running.apply(titleOfChanges(set), new MachineContext(context, running), step);
    if (set.steps[0]?.name === ADDITION) {
      void andThen(reply, (given) => given !== STALE && this.#reportAdditions(set, context));
    }
    if (set.steps[0]?.name === REWRITE || set.declarations) this.#deps.observer()?.wake();
    return set.isShared ? andThen(reply, (given) => countShared(running, set, given)) : reply;
  }

  startVersion(stage: VersionStage, index: number): void {
    const { version } = stage.pause;
    const earlier = this.supervised;
    const running = this.#create(stage.machine);
    running.isTransactional = true;
    this.supervised = running;
    this.#deps.changed(this.name);
    running.activate(version);
    this.earlier.isSuperseded = true;
    const mayDelete = stage.entry.machineVersion < KV_SINCE.conversions;
    if (earlier === undefined && !mayDelete) this.earlier.knowsFields = true;
    const started = () => {
      const { state } = running.machine;
      const isStored = (field: string) => Object.hasOwn(state as object, field);
      if (mayDelete && !this.earlier.knowsFields) {
        this.earlier.suspect(this.declaredFields(version).filter(isStored));
      }
      running.restored();
    };
    void running.betweenSteps(() =>
      takeOver(running, earlier, stage, this.#deps).then(started, (cause) =>
        running.suspend(cause, index),
      ),
    );
  }

  query({ call }: CustomCall): unknown {
    return this.#running.query(call);
  }

  /** A date needs no tick, since `due-timers.ts` watches the time of day. */
  nextDeadlineMs(): number | undefined {
    return this.#deadlineMs(Number.NEGATIVE_INFINITY);
  }

  tick(context: ApplyContext): void {
    const running = this.#running;
    this.#tickedMs = context.timeMs;
    if (this.hasDueTimers(context.wallMs ?? context.timeMs)) this.#deps.observer()?.wake();
    if (!running.isTransactional && !this.#isPaused)
      running.tick(new MachineContext(context, running));
  }

  ownCommand({ members }: OwnCommandContext): ClusterCommand | undefined {
    if (this.mustHoldTimers) return { type: 'hold-timers', machine: this.name, isHeld: true };
    const { isBusy, isTransactional, machine, may, version } = this.#running;
    if (isBusy || !may.answer) return undefined;
    if (isTransactional) {
      // Unlike a proposal, this command gets past a queue that is full of calls which wait for it.
      const isDue = !this.#isPaused && this.additions?.isDue === true;
      return isDue ? { type: 'machine', machine: this.name, call: MIGRATE } : undefined;
    }
    const call = machine.ownCommand?.({ machineVersion: version, members }) as MachineCall;
    return call === undefined ? undefined : { type: 'machine', machine: this.name, call };
  }

  quotas(): readonly Quota[] {
    const { machine } = this.#running;
    const quotas = this.#deps.quotasOf(this.#running);
    return machine.quotas === undefined ? quotas : [...quotas, ...machine.quotas()];
  }

  isAllowedOverQuota({ call }: CustomCall): boolean {
    const { machine } = this.#running;
    // The commands of a shared call are then sent singly.
    if (isQuery(call) || isBuiltIn(call)) return callsIn(call) === undefined;
    if (machine.whenFull.includes(nameOfCall(call))) return true;
    // A repeat adds nothing, and must not be told that its command was not applied.
    const key = keyOfCall(call);
    if (key !== undefined && machine.contents.records.find(key[0]) !== undefined) return true;
    return machine.isAllowedOverQuota?.(call) === true;
  }

  /** True for a command that the definition lists in `whenFull`. */
  frees({ call }: CustomCall): boolean {
    return (
      !isBuiltIn(call) && this.supervised?.machine.whenFull.includes(nameOfCall(call)) === true
    );
  }

  /** A node stops if its digest differs too often, which no mistake in this machine may cause. */
  digest(): undefined {
    return undefined;
  }

  snapshotObstacle(): CoxswainError | undefined {
    const { fault, may, measured, name } = this.#running;
    const unsaved = measured?.fault && `the machine '${name}' cannot be saved: ${measured.fault}`;
    const why = fault?.message ?? unsaved;
    if (!why && may.answer) return undefined;
    const message = `no snapshot can be taken, because ${why || `the machine '${name}' differs`}`;
    const details = { outcome: 'not-applied', retryable: !why } as const;
    return new CoxswainError('ERR_STATE_MACHINE', message, details);
  }

  capture({ since }: CaptureRequest): CapturedPart {
    const purpose = since === undefined ? 'snapshot' : 'changes';
    const capture = this.#running.capture(purpose);
    const { isTransactional } = this.#running;
    let size: MachineNotes['size'];
    const notes: MachineNotes = {
      member: this.#deps.self,
      provenance: { unprovenAt: 0, differedIn: 0, codes: [], answers: [] },
      timerTerm: this.#running.condition.timerTerm,
      deletedFields: [...this.earlier.deletedFields],
    };
    async function* source(): AsyncIterable<Uint8Array> {
      const captured = await capture;
      if (captured === undefined || captured.fault !== undefined) throw new SnapshotDeferred();
      if (isTransactional) size = sizeOf(captured);
      yield* captured.chunks;
    }
    return { source: source(), notes: () => ({ ...notes, size }) };
  }

  restoreNotes({ deletedFields, provenance, size, timerTerm }: MachineNotes): void {
    for (const field of deletedFields ?? []) this.earlier.deletedFields.add(field);
    if (deletedFields !== undefined) this.earlier.knowsFields = true;
    this.#running.meter.firstSize = size;
    // A build without `previous` has changed this state, so only a comparison can confirm it.
    if (provenance.unprovenAt > 0) this.#running.note({ type: 'lost' });
    this.#running.note({ type: 'timers-restored', term: timerTerm });
  }

  beginRestore(restored: MachineVersion | undefined, isIncremental: boolean): void {
    const [, version = 0] = restored ?? [];
    const canAdd = isIncremental && this.supervised !== undefined;
    // The old state is dropped first, so that it need not fit beside the new one.
    if (version === 0) this.supervised = undefined;
    else if (!canAdd) this.supervised = this.#create();
    this.supervised?.activate(version);
  }

  restore({ chunks, isIncremental, meta }: RestoredPart): unknown {
    const running = this.#running;
    const { machine, version: machineVersion } = running;
    // An incremental snapshot may begin in a version that its later parts have left behind.
    const isDeleted = meta.hasMore !== true && this.#isDeleted(machineVersion);
    const suspend = () => {
      if (this.isMissing && !this.earlier.isSuperseded)
        throw lacksVersion(this.name, machineVersion);
      if (!running.may.apply) return;
      running.suspend(deletedTooEarly('the snapshot', machineVersion), meta.index);
    };
    const method = isIncremental ? 'restoreChanges' : 'restore';
    const restoring = machine[method]?.(chunks, { ...meta, machineVersion });
    const restored = () => {
      running.isTransactional = machine.position !== undefined;
      if (running.isTransactional) this.earlier.isSuperseded = true;
      running.restored();
    };
    if (!isDeleted) return andThen(restoring, restored);
    // The changes of a deleted version can still be applied, but its commands cannot.
    return Promise.resolve(restoring).then(restored, (error) =>
      error?.code === 'ERR_VERSION_UNSUPPORTED' ? suspend() : Promise.reject(error),
    );
  }

  /** Only 0.8.0 and earlier releases raise a defined machine, and log its commands afterwards. */
  raise([, version]: MachineVersion, context: ApplyContext): void {
    if (version <= (this.supervised?.version ?? 0)) return;
    const isNew = this.supervised === undefined;
    const refusal = this.earlier.refusalOfStart(this.supervised?.version ?? 0, version);
    this.#deps.stages.end(this.name);
    this.supervised ??= this.#create();
    const running = this.supervised;
    running.activate(version);
    running.note({ type: 'timers-held', isHeld: false });
    this.suspectFields();
    const begin = () => {
      running.machine.beginWithCommands(version);
      return running.machine.state;
    };
    // It migrates by its own command. Applied here, no query can precede that.
    const migrate = (entry: ApplyContext) => {
      if (refusal !== undefined) throw refusal;
      if (isNew) beginState(context.machineVersion, begin);
      const migration = running.machine.ownCommand?.({ machineVersion: version, members: 1 });
      if (migration) running.machine.apply(migration as MachineCall, entry);
    };
    running.change(migrate, new MachineContext(context, running));
  }

  stats(): MachineStats {
    const { name, supervised } = this;
    const { fault, machine, measured, version = 0 } = supervised ?? {};
    const isMeasured = measured !== undefined && measured.digest !== 'failed';
    return {
      name,
      isHandWritten: false,
      state: stateOf(this),
      fault: fault?.message ?? measured?.fault,
      version,
      codeVersion: this.isMissing ? 0 : this.#definition.version,
      bytes: isMeasured ? this.bytes : undefined,
      pendingTimers: machine?.pendingTimers,
      outbox: machine?.outbox,
      calls: this.#deps.counts.read(),
    };
  }

  remove(): void {
    this.supervised = undefined;
    this.#deps.changed(this.name);
  }

  started(): void {
    this.supervised = undefined;
  }

  closing(): Eventually<void> {
    return this.supervised?.machine.memberClosing?.();
  }

  ended(fault: Error | undefined): void {
    this.supervised?.machine.memberEnded?.(fault);
    this.#deps.changed(this.name);
  }

  get #running(): SupervisedMachine {
    return this.supervised as SupervisedMachine;
  }

  #deadlineMs(aheadMs: number): number | undefined {
    const { condition, machine, may } = this.#running;
    const mayTick = may.apply && !condition.refusesTicks && !this.#isPaused;
    return mayTick && !this.isMissing ? machine.nextDeadlineMs(aheadMs) : undefined;
  }

  #reportAdditions({ steps }: ChangeSet, entry: ApplyContext): void {
    for (const { input } of steps) this.#deps.observer()?.added(this.name, String(input), entry);
  }

  #definitionFor(version: number): ReturnType<typeof definitionFor> {
    return definitionFor(Reflect.get(this.#definition, DEFINITION), version);
  }

  #isDeleted(version: number): boolean {
    return isDeletedIn(this.code, version);
  }

  get #isPaused(): boolean {
    return this.#deps.stages.of(this.name) !== undefined;
  }

  #create(machine: Instance = this.createCopy()): SupervisedMachine {
    machine.memberStarted();
    machine.buildAdditionsAhead();
    return new SupervisedMachine(this.name, machine, this.#deps);
  }
}

/** The statistics and the memory quota count commands, however many share an entry. */
function countShared(
  running: SupervisedMachine,
  set: ChangeSet,
  reply: MachineReply,
): MachineReply {
  const count = repliesIn(reply)?.length ?? 0;
  if (count === 0) return reply;
  running.commands += count - 1;
  if (!running.isNews) return reply;
  for (const [at, { name }] of set.steps.entries()) {
    const own = replyOfStep(set, at);
    if (own !== undefined) running.counts.add('command', name, own);
  }
  return reply;
}

function refuse(): MachineReply {
  return STALE;
}

function stateOf({ isMissing, isRemoved, supervised }: DefinedPart): MachineStats['state'] {
  if (supervised === undefined) return isRemoved ? 'removed' : 'waiting';
  if (supervised.fault !== undefined) return 'suspended';
  if (!supervised.may.answer) return 'outvoted';
  if (supervised.measured?.fault !== undefined) return 'unsaved';
  return isMissing ? 'missing' : 'ok';
}
