// The state machine of `openCluster`: a list of parts. The first is the keys, and each custom
// machine is another. `cluster-part.ts` has their interface.
//
// The problem: a cluster that began with keys alone gets a custom machine a year later, one member
// at a time. Meanwhile old and new members must agree on every result, digest and snapshot.
// `combineMachines` cannot do that, because it wraps every command and has another snapshot format.
//
// The rule: until a custom machine is active, this is a `KvMachine` in every byte. The machines
// that are active and their versions are replicated state, which a command changes. The leader logs
// that command once every member has announced that its code has those versions.
//
// A defined machine that the log or a snapshot names, and that this build lacks, gets a part
// without code. Its changes are applied and saved like any others, so the members stay equal.

import type { CodePrints, EarlierFacts } from '../../../cluster/rules/index.ts';
import type {
  ApplyContext,
  Clock,
  Committed,
  OwnCommandContext,
  Quota,
  SnapshotMeta,
  SnapshotSource,
  StartedMemberInfo,
  StateMachine,
} from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { andThen, type Eventually, inOrder, systemClock } from '../../../host/index.ts';
import type { KvCommand, KvMachine } from '../../../kv/index.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import {
  type CompositeMachine,
  type GuardedMachine,
  type HookedMachine,
  type MachineGuard,
  type ReadHooks,
  type ShortCommands,
  type ShorteningMachine,
  SnapshotDeferred,
} from '../../abilities/index.ts';
import { type AnyDefinedMachine, loadStandIns, STALE } from '../../index.ts';
import { CallEvaluator } from '../calls/call-evaluator.ts';
import { readSnapshot, writeSnapshot } from '../state/cluster-snapshot.ts';
import { MachineQuota, type MemoryGauge, type StateSize } from '../state/machine-quota.ts';
import { processGauge } from '../state/process-gauge.ts';
import { applyBatch } from './apply-batch.ts';
import { isFromLeader } from './change-entries.ts';
import { guardOf } from './cluster-guard.ts';
import { readClusterKey, writeOfClusterKey } from './cluster-keys.ts';
import type { ClusterObserver } from './cluster-observer.ts';
import {
  type CapturedPart,
  type ClusterPart,
  closeParts,
  endParts,
  type MachinePart,
} from './cluster-part.ts';
import {
  areVersions,
  type ClusterCommand,
  type ClusterQuery,
  isNextStart,
  isRemoval,
  isStageCommand,
  isSupervision,
  isUpkeep,
  type MachineVersions,
  type RemoveMachine,
  type StageCommand,
} from './commands.ts';
import { DefinedPart, type DefinedPartDeps } from './defined-part.ts';
import { KeysPart } from './keys-part.ts';
import { MachineChanges } from './machine-changes.ts';
import { MemberRelease } from './member-release.ts';
import { PurgeEntries } from './purge-entries.ts';
import { ReplayedKeys } from './replayed-keys.ts';
import { requireMachines, wasRemoved } from './require-machine.ts';
import type { SupervisedMachine } from './supervised-machine.ts';
import { VersionStage, VersionStages } from './version-stages.ts';

export interface ClusterMachineOptions {
  /** The id of the member. */
  readonly self?: string | undefined;
  readonly clock?: Clock | undefined;
  readonly gauge?: MemoryGauge | undefined;
  /** The custom machines that are not from `defineMachine`. */
  readonly parts?: readonly MachinePart[] | undefined;
  readonly replayEditedCommands?: boolean | undefined;
  readonly holdVersions?: boolean | undefined;
  /** The names that the option `machines` declares as `null`. */
  readonly retired?: readonly string[] | undefined;
}

const REMOVED_KEY = 'removed-machines';

export class ClusterMachine
  implements
    StateMachine<ClusterCommand, unknown, ClusterQuery, unknown>,
    CompositeMachine,
    GuardedMachine,
    HookedMachine,
    ShorteningMachine
{
  /** The version in the log is that of the keys. Custom machines have theirs in the state. */
  readonly version: number;
  readonly returnsCopies: boolean;
  /** The defined machines by name, and then the others by name. Snapshots have this order. */
  machines: readonly MachinePart[];
  defined: readonly DefinedPart[];
  /** The active machines that this build lacks. */
  missing: readonly string[] = [];
  /** The names that can never be used again. */
  removed: readonly string[] = [];
  readonly release: MemberRelease;
  readonly stages: VersionStages = new VersionStages();
  /** The versions that this code supports. */
  readonly supported: MachineVersions;
  readonly code: readonly (readonly [name: string, prints: CodePrints])[];
  readonly changes: MachineChanges = new MachineChanges();
  readonly purges: PurgeEntries;
  readonly innerMachines: readonly object[];
  readonly machineGuard: MachineGuard;
  readonly leastVersion: number;
  readonly timedTokensSince: number = KV_SINCE.timedNumbers;
  readonly readHooks: ReadHooks = { queryFeed: undefined };
  readonly shortCommands: ShortCommands;
  readonly leaseActionOf: KvMachine['leaseActionOf'];
  /** Exists only if a part takes batches, since they cost the keys time. */
  readonly applyBatch?: (
    entries: readonly Committed<ClusterCommand>[],
  ) => Eventually<readonly unknown[]>;
  observer: ClusterObserver | undefined;
  firstStepIn: (term: number) => number = () => 0;
  /** When a state that is being encoded or decoded last made progress. */
  progressMs: number = Number.NEGATIVE_INFINITY;
  /** How far the time of day was ahead of log time at the last command. */
  wallOffsetMs = 0;
  /** The active defined machines. */
  inForce: readonly SupervisedMachine[] = [];
  readonly #clock: Clock;
  readonly replayed: ReplayedKeys;
  readonly #keys: KeysPart;
  readonly #quota: MachineQuota;
  readonly #shared: DefinedPartDeps;
  /** The keys, and the active machines. Every member calls them in this order. */
  #parts: readonly ClusterPart[];
  #byName: ReadonlyMap<string, MachinePart> = new Map();

  /** Throws ERR_INVALID_OPTION for a machine whose first state is not accepted. */
  constructor(
    keys: KvMachine,
    definitions: ReadonlyMap<string, AnyDefinedMachine>,
    options: ClusterMachineOptions = {},
  ) {
    const { clock = systemClock, parts: others = [] } = options;
    this.#clock = clock;
    this.#keys = new KeysPart(keys);
    this.replayed = new ReplayedKeys(keys);
    this.purges = new PurgeEntries(keys);
    this.#parts = [this.#keys];
    this.#quota = new MachineQuota(options.gauge ?? processGauge(undefined), clock);
    const shared: DefinedPartDeps = {
      self: options.self ?? '',
      clock,
      stages: this.stages,
      replayEditedCommands: options.replayEditedCommands === true,
      birth: () => keys.birth,
      keysVersion: () => this.observer?.keysVersion() ?? keys.versionInForce,
      progressed: this.#progressed,
      changed: this.changes.report,
      observer: () => this.observer,
      quotasOf: (supervised) => this.#quota.quotasOf(supervised, this.inForce),
    };
    const defined = byName(
      [...definitions].map(([name, each]) => new DefinedPart(name, each, shared)),
    );
    this.#shared = shared;
    this.defined = defined;
    this.machines = [...defined, ...byName(others)];
    this.version = keys.version;
    this.supported = this.machines.map(({ supported }) => supported);
    this.code = defined.map(({ code, name }) => [name, code] as const);
    this.returnsCopies = defined.every(({ returnsCopies }) => returnsCopies);
    this.leastVersion = keys.leastVersion;
    this.innerMachines = this.#all.flatMap(({ inner }) => inner ?? []);
    this.release = new MemberRelease(this, keys, options);
    this.machineGuard = guardOf(this, new CallEvaluator(this, { ...shared, clock }));
    this.shortCommands = { ...keys.shortCommands, machine: this };
    this.leaseActionOf = keys.leaseActionOf;
    if (this.machines.some(({ batching }) => batching)) this.applyBatch = this.#applyBatch;
  }

  /** The active versions at the last entry that was applied on this member. */
  get versions(): MachineVersions {
    return this.machines.flatMap(({ inForce }) => (inForce === undefined ? [] : [inForce]));
  }

  get earlier(): readonly (readonly [name: string, facts: EarlierFacts])[] {
    return this.defined.flatMap(({ earlier, isMissing, name }) =>
      isMissing ? [] : [[name, earlier.facts] as const],
    );
  }

  get birth(): string | undefined {
    return this.#keys.inner.birth;
  }

  /** The length of a snapshot, roughly. */
  get bytes(): number {
    return this.#parts.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  get isComparable(): boolean {
    return this.#parts.every(({ isComparable }) => isComparable);
  }

  isActive(name: string): boolean {
    return this.#byName.has(name);
  }

  /** An active defined machine. */
  find(name: string): SupervisedMachine | undefined {
    return this.inForce.find((supervised) => supervised.name === name);
  }

  definedPart(name: string): DefinedPart | undefined {
    return this.defined.find((part) => part.name === name);
  }

  /** Await it before `keep` gets one of these names. Returns undefined if nothing is loaded. */
  loadFor(names: readonly string[]): Promise<void> | undefined {
    const isKnown = (name: string) => this.machines.some((part) => part.name === name);
    return names.every(isKnown) ? undefined : loadStandIns();
  }

  /** The part for a stored defined machine. Undefined if a hand-written one has its name. */
  keep(name: string): DefinedPart | undefined {
    if (this.machines.some((part) => part.name === name)) return this.definedPart(name);
    const others = this.machines.slice(this.defined.length);
    this.defined = byName([...this.defined, new DefinedPart(name, undefined, this.#shared)]);
    this.machines = [...this.defined, ...others];
    return this.definedPart(name);
  }

  apply(command: ClusterCommand, context: ApplyContext): unknown {
    this.replayed.before(context.index);
    this.wallOffsetMs = (context.wallMs ?? context.timeMs) - context.timeMs;
    if (command?.type === 'machine') {
      const part = this.#partOf(command);
      const isRemoved = part === this.#keys && this.removed.includes(command.machine);
      return isRemoved ? STALE : part.apply(command, context);
    }
    if (isRemoval(command, context)) return this.#remove(command, context);
    if (command?.type === 'changes' && isFromLeader(command) && this.find(command.machine)) {
      return this.definedPart(command.machine)?.commit(command.set, context);
    }
    if (isStageCommand(command) && context.machineVersion >= KV_SINCE.transactions) {
      return andThen(this.loadFor([command.machine]), () => this.#stage(command, context));
    }
    if (command?.type === 'hold-timers' && context.machineVersion >= KV_SINCE.standIns) {
      return this.find(command.machine)?.note({
        type: 'timers-held',
        isHeld: command.isHeld === true,
      });
    }
    if (command?.type === 'keep-lease' && context.machineVersion >= KV_SINCE.keptLeases) {
      return this.observer?.requests.keepLease(command, context) ?? false;
    }
    if (command?.type === 'purge' && context.machineVersion >= KV_SINCE.purge) {
      return this.purges.apply(this.inForce, this.stages.paused, context);
    }
    if (command?.type === 'raise-machines' && areVersions(command.versions)) {
      return this.#raise(command.versions, context);
    }
    if (isSupervision(command) && context.machineVersion >= KV_SINCE.supervision) {
      return this.observer?.apply(command, context);
    }
    return this.#keys.apply(command, context);
  }

  query(query: ClusterQuery): unknown {
    if (query?.type === 'machine-versions') return this.versions;
    if (query?.type === 'purge-status') return this.purges.observer?.status(query) ?? null;
    const part = this.#partOf(query);
    if (query?.type !== 'machine') return part.query(query);
    const lack = this.missing.length > 0 && this.observer?.missing.refusalOfQuery(query.machine);
    if (lack) throw lack;
    if (part !== this.#keys) return part.query(query);
    if (this.removed.includes(query.machine)) throw wasRemoved(query.machine);
    const who = this.observer?.whoLacks(query.machine, 1) ?? '';
    const message = `the machine '${query.machine}' is not active yet${who}`;
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message, details);
  }

  nextDeadlineMs(): number | undefined {
    let first: number | undefined;
    for (const part of this.#parts) {
      const ms = part.nextDeadlineMs();
      if (ms !== undefined && (first === undefined || ms < first)) first = ms;
    }
    // A tick goes to all parts, whichever has asked for it.
    return first === undefined || this.defined.some(mustHoldTimers) ? undefined : first;
  }

  tick(context: ApplyContext): Eventually<void> {
    this.replayed.before(context.index);
    return andThen(
      inOrder(this.#parts, (part) => part.tick(context)),
      () => undefined,
    );
  }

  ownCommand(context: OwnCommandContext): ClusterCommand | undefined {
    for (const part of this.#parts) {
      const command = part.ownCommand(context);
      if (command !== undefined) return command;
    }
    return undefined;
  }

  warningOfOptions(context: OwnCommandContext): string | undefined {
    return this.#keys.inner.warningOfOptions(context);
  }

  quotas(): readonly Quota[] {
    let quotas: readonly Quota[] | undefined;
    for (const part of this.#parts) quotas = quotas?.concat(part.quotas()) ?? part.quotas();
    return quotas ?? [];
  }

  /** A full part does not stop the others, and none stops the repair of the cluster. */
  isAllowedOverQuota(command: ClusterCommand): boolean {
    if (isUpkeep(command)) return true;
    const part = this.#partOf(command);
    return !part.quotas().some(isReached) || part.isAllowedOverQuota(command);
  }

  isAllowedOnLowDisk(command: ClusterCommand): boolean {
    if (command.type === 'remove-machine') return true;
    if (command.type === 'machine')
      return this.definedPart(command.machine)?.frees(command) === true;
    // A repair or a new version logs a whole state.
    if (command.type !== 'write' && isUpkeep(command)) return command.type === 'keep-lease';
    return this.#keys.inner.isAllowedOnLowDisk(command as KvCommand);
  }

  /** A quota that this machine has reached or, without a name, that the keys have reached. */
  reachedQuota(name: string | undefined): Quota | undefined {
    return ((name !== undefined && this.#byName.get(name)) || this.#keys).quotas().find(isReached);
  }

  /** Why this member has no memory to migrate a copy of this size. */
  migrationObstacle(copied: StateSize): CoxswainError | undefined {
    return this.#quota.migrationObstacle(copied, this.inForce);
  }

  /** How many calls of this machine may be in the log, and not applied yet. */
  maxUnapplied(name: string | undefined): number {
    const supervised = name === undefined ? undefined : this.find(name);
    if (supervised === undefined) return Number.POSITIVE_INFINITY;
    // Those entries may show that its state differs.
    if (this.observer?.isBehind() === true) return 1;
    return this.#quota.maxUnapplied(supervised, this.inForce);
  }

  digest(): Eventually<string> {
    const versions = this.versions.map(([name, version]) => `${name} ${version}`);
    const digests = inOrder(this.#parts, (part) => part.digest());
    return andThen(digests, ([ofKeys, ...others]) => {
      const compared = others.filter((digest) => digest !== undefined);
      const rest = compared.length === 0 ? [] : [JSON.stringify(compared)];
      return [ofKeys, ...versions, ...rest].join(', ');
    });
  }

  snapshotObstacle(): CoxswainError | undefined {
    for (const part of this.#parts) {
      const obstacle = part.snapshotObstacle();
      if (obstacle !== undefined) return obstacle;
    }
    return this.stages.snapshotObstacle;
  }

  snapshot(): Eventually<SnapshotSource> {
    return this.#capture(undefined) as Eventually<SnapshotSource>;
  }

  /** It has the whole state of the custom machines that cannot tell their changes. */
  changesSince(index: number): Eventually<SnapshotSource> | undefined {
    return this.#capture(index);
  }

  restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    return this.#restore(chunks, meta, false);
  }

  restoreChanges(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    return this.#restore(chunks, meta, true);
  }

  memberStarted(member?: StartedMemberInfo): void {
    for (const part of this.#all) part.started(member);
    this.stages.clear();
    this.#listParts();
  }

  memberClosing(): Promise<void> | undefined {
    return closeParts(this.#all);
  }

  memberEnded(fault?: Error): void {
    endParts(this.#all, fault);
  }

  get #all(): readonly ClusterPart[] {
    return [this.#keys, ...this.machines];
  }

  #partOf(call: ClusterCommand | ClusterQuery): ClusterPart {
    return (call?.type === 'machine' && this.#byName.get(call.machine)) || this.#keys;
  }

  #listParts(): void {
    const inForce = this.machines.filter((part) => part.inForce !== undefined);
    this.#parts = [this.#keys, ...inForce];
    this.#byName = new Map(inForce.map((part) => [part.name, part]));
    this.inForce = this.defined.flatMap(({ supervised }) => supervised ?? []);
    this.missing = this.defined.flatMap((part) =>
      part.isMissing && part.inForce ? part.name : [],
    );
  }

  #listRemoved(): void {
    this.removed = readClusterKey<string[]>(this.#keys.inner, REMOVED_KEY)?.value ?? [];
    for (const part of this.defined) part.isRemoved = this.removed.includes(part.name);
  }

  /** Throws like `requireMachines`, except for a defined machine whose part has no code. */
  #require(versions: MachineVersions): void {
    const isKept = ([name, , kind]: MachineVersions[number]) =>
      kind === undefined && this.definedPart(name)?.isMissing === true;
    requireMachines(
      this.supported,
      versions.filter((version) => !isKept(version)),
    );
  }

  #remove({ machine: name, term }: RemoveMachine, context: ApplyContext): boolean {
    if (this.removed.includes(name)) return true;
    const isIdle = term === context.term && this.stages.of(name) === undefined;
    if (!isIdle || this.find(name) === undefined) return false;
    const write = writeOfClusterKey(REMOVED_KEY, [...this.removed, name]);
    if (!this.#keys.inner.apply(write, context).ok) return false;
    this.definedPart(name)?.remove();
    this.#listParts();
    this.#listRemoved();
    this.observer?.removed(name, context.index);
    return true;
  }

  /** Throws ERR_VERSION_UNSUPPORTED, which stops the member, if this code lacks a version. */
  #raise(versions: MachineVersions, context: ApplyContext): MachineVersions {
    // Logged commands need their code, unless a whole state is known to follow them.
    const isNeeded = ([name]: MachineVersions[number]) => {
      const part = this.definedPart(name);
      return !(part?.isMissing && part.earlier.isSuperseded);
    };
    requireMachines(this.supported, versions.filter(isNeeded));
    for (const version of versions) {
      const [name] = version;
      this.machines.find((part) => part.name === name)?.raise(version, context);
    }
    this.#listParts();
    this.observer?.changed('raised', context.index);
    return this.versions;
  }

  /** Returns true if a pause has ended. Throws like `#raise`. */
  #stage(command: StageCommand, context: ApplyContext): boolean {
    const { machine: name } = command;
    const stage = this.stages.of(name);
    this.observer?.wake();
    if (command.type === 'version-chunk') stage?.add(command, () => this.observer?.wake());
    else if (command.type === 'pause-machine') {
      const [, active = 0] = this.#byName.get(name)?.inForce ?? [];
      if (stage !== undefined || !isNextStart(command, active, context)) return false;
      if (this.removed.includes(name)) return false;
      const deps = { clock: this.#clock, progressed: this.#progressed, birth: this.birth };
      this.stages.begin(new VersionStage(command, context, this.keep(name)?.createCopy(), deps));
    } else if (stage?.entry.index === command.pause) {
      this.stages.end(name);
      if (!command.isActivated || stage.loading === undefined) return true;
      this.#require([[name, stage.pause.version]]);
      this.definedPart(name)?.startVersion(stage, context.index);
      this.#listParts();
      this.observer?.started(name, context.index);
      return true;
    }
    return false;
  }

  readonly #progressed = (): void => {
    this.progressMs = this.#clock.now();
  };

  readonly #applyBatch = (entries: readonly Committed<ClusterCommand>[]) => {
    const batchingOf = (command: ClusterCommand) => {
      if (command?.type !== 'machine') return undefined;
      const batching = this.#byName.get(command.machine)?.batching;
      return batching?.takes(command) === true ? batching : undefined;
    };
    const apply = ({ command, context }: Committed<ClusterCommand>) => {
      this.#progressed();
      return this.apply(command, context);
    };
    return applyBatch({ batchingOf, apply }, entries);
  };

  #capture(since: number | undefined): Eventually<SnapshotSource> | undefined {
    const obstacle = this.snapshotObstacle();
    if (obstacle !== undefined) throw new SnapshotDeferred(obstacle.message);
    const { versions } = this;
    const request = { since };
    const keys = this.#keys.capture(request)?.source;
    if (keys === undefined || versions.length === 0) return keys;
    const captured = inOrder([...this.#byName.values()], (part) =>
      andThen(part.capture(request), (bytes) => ({ ...(bytes as CapturedPart), name: part.name })),
    );
    return andThen(captured, (machines) => writeSnapshot(versions, keys, machines));
  }

  async #restore(
    all: AsyncIterable<Uint8Array>,
    meta: SnapshotMeta,
    isIncremental: boolean,
  ): Promise<void> {
    this.replayed.before(meta.index);
    this.stages.clear();
    this.changes.reportAll();
    await readSnapshot(this.#progressing(all), {
      prepare: (versions) => this.loadFor(versions.map(([name]) => name)),
      versions: (versions) => {
        for (const [name, , kind] of versions) if (kind === undefined) this.keep(name);
        this.#require(versions);
        for (const part of this.machines) {
          part.beginRestore(
            versions.find(([name]) => name === part.name),
            isIncremental,
          );
        }
        this.#listParts();
      },
      keys: (chunks) => this.#keys.restore({ chunks, meta, isIncremental, isChanges: false }),
      machine: (name, chunks, isChanges) =>
        this.#byName.get(name)?.restore({ chunks, meta, isIncremental, isChanges }),
      notes: (name, notes) => this.definedPart(name)?.restoreNotes(notes),
    });
    if (meta.hasMore === true) return;
    this.#listRemoved();
    for (const part of this.defined) part.suspectFields();
    this.observer?.changed('restored', meta.index);
  }

  async *#progressing(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const chunk of chunks) {
      this.#progressed();
      yield chunk;
    }
  }
}

function byName<T extends MachinePart>(parts: readonly T[]): readonly T[] {
  return [...parts].sort((one, other) => (one.name < other.name ? -1 : 1));
}

function isReached({ limitBytes, usedBytes }: Quota): boolean {
  return usedBytes >= limitBytes;
}

function mustHoldTimers(part: DefinedPart): boolean {
  return part.mustHoldTimers;
}
