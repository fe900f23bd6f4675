// The state machine of `openCluster`: a `KvMachine`, and beside it the custom machines.
//
// The problem: a cluster that began with keys alone gets a machine of its own a year later, one
// member at a time. Meanwhile old and new members must agree on every result, digest and snapshot.
// `combineMachines` cannot do that, because it wraps every command and has its own snapshot format.
//
// The rule: until a custom machine is in force, this is a `KvMachine` in every byte. The machines
// in force and their versions are replicated state, which a command changes. The leader logs that
// command once every member has announced that its code has those versions.
//
// The digest leaves out the states of custom machines, because a node stops if it differs too
// often. `../supervision` compares and repairs them one by one. Machines that are written by hand
// are the exception: see `../hand-written`.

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
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  markParts,
  offerShortCommands,
  SnapshotDeferred,
  shortenerOf,
  systemClock,
} from '../../host/index.ts';
import { KV_SINCE, type KvCommand, type KvMachine } from '../../kv/index.ts';
import type { AnyDefinedMachine, MachineCall } from '../../machines/defined/index.ts';
import { CLUSTER_NAMESPACE } from '../cluster-namespace.ts';
import { HandWrittenMachines } from '../hand-written/hand-written-machines.ts';
import type { CodePrints } from '../rules/index.ts';
import { CallCounts } from './call-counts.ts';
import type { Instance } from './capture-state.ts';
import { readSnapshot, writeSnapshot } from './cluster-snapshot.ts';
import {
  areVersions,
  type ClusterCommand,
  type ClusterQuery,
  isSupervision,
  type MachineVersions,
  type SupervisionCommand,
} from './commands.ts';
import { CustomMachine, type CustomMachineParts, type MachineObserver } from './custom-machine.ts';
import { MachineChanges } from './machine-changes.ts';
import { MachineContext } from './machine-context.ts';
import { MachineQuota, type MemoryGauge } from './machine-quota.ts';
import { processGauge } from './process-gauge.ts';
import { lacksVersion, requireMachines } from './require-machine.ts';

export interface ClusterObserver extends MachineObserver {
  /** Machines have come into force, were raised, or were restored from a snapshot. */
  changed(how: 'raised' | 'restored', index: number): void;
  apply(command: SupervisionCommand, context: ApplyContext): void;
  /** Why no snapshot may replace the log, apart from the machines' own reasons. */
  readonly snapshotHold: CoxswainError | undefined;
}

export interface ClusterMachineOptions {
  readonly clock?: Clock | undefined;
  readonly gauge?: MemoryGauge | undefined;
  readonly handWritten?: HandWrittenMachines | undefined;
  readonly checksEachCommand?: boolean | undefined;
}

export class ClusterMachine
  implements StateMachine<ClusterCommand, unknown, ClusterQuery, unknown>
{
  /** The version in the log is that of the keys. Custom machines have theirs in the state. */
  readonly version: number;
  readonly returnsCopies: boolean;
  /** The versions that this code supports. */
  readonly supported: MachineVersions;
  readonly code: readonly (readonly [name: string, prints: CodePrints])[];
  readonly changes: MachineChanges = new MachineChanges();
  readonly handWritten: HandWrittenMachines;
  /** Exists only if a machine that is written by hand has it, since batches cost the keys time. */
  readonly applyBatch?: (
    entries: readonly Committed<ClusterCommand>[],
  ) => readonly unknown[] | PromiseLike<readonly unknown[]>;
  observer: ClusterObserver | undefined;
  /** When a state that is being encoded or decoded last made progress. */
  progressMs: number = Number.NEGATIVE_INFINITY;
  readonly #keys: KvMachine;
  readonly #defined: ReadonlyMap<string, AnyDefinedMachine>;
  readonly #parts: CustomMachineParts;
  readonly #quota: MachineQuota;
  /** Sorted by name, so that every member calls them in the same order. */
  #inForce: readonly CustomMachine[] = [];
  /** The highest version of the keys that an entry or a snapshot has shown. */
  #logVersion = 1;

  /** Throws ERR_INVALID_OPTION for a machine whose first state is not accepted. */
  constructor(
    keys: KvMachine,
    defined: ReadonlyMap<string, AnyDefinedMachine>,
    options: ClusterMachineOptions = {},
  ) {
    const {
      checksEachCommand = false,
      clock = systemClock,
      handWritten = new HandWrittenMachines(),
    } = options;
    this.#keys = keys;
    this.#defined = defined;
    this.version = keys.version;
    this.handWritten = handWritten;
    const versions = [...defined].map(([name, { version }]) => [name, version] as const);
    this.supported = [...versions, ...handWritten.supported];
    const samples = [...defined].map(([name, { create }]) => [name, create() as Instance] as const);
    this.code = samples.flatMap(([name, { code }]) => (code ? [[name, code] as const] : []));
    this.returnsCopies = samples.every(([, { returnsCopies }]) => returnsCopies === true);
    const progressed = () => {
      this.progressMs = clock.now();
    };
    const changed = this.changes.report;
    const counts = new Map([...defined.keys()].map((name) => [name, new CallCounts(clock)]));
    const countsOf = (name: string) => counts.get(name) as CallCounts;
    const observer = () => this.observer;
    this.#parts = { clock, checksEachCommand, progressed, changed, countsOf, observer };
    this.#quota = new MachineQuota(options.gauge ?? processGauge(undefined), clock);
    if (handWritten.all.some(({ machine }) => machine.applyBatch !== undefined)) {
      this.applyBatch = (entries) =>
        handWritten.applyBatch(entries, ({ command, context }) => {
          progressed();
          return this.apply(command, context);
        });
    }
    markParts(this, [keys, ...handWritten.all.map(({ machine }) => machine)]);
    offerShortCommands(this, shortenerOf(keys));
  }

  /** The versions in force at the last entry that was applied on this member. */
  get versions(): MachineVersions {
    const defined = this.#inForce.map(({ name, version }) => [name, version] as const);
    return [...defined, ...this.handWritten.versions];
  }

  get inForce(): readonly CustomMachine[] {
    return this.#inForce;
  }

  find(name: string): CustomMachine | undefined {
    return this.#inForce.find((own) => own.name === name);
  }

  apply(command: ClusterCommand, context: ApplyContext): unknown {
    this.#logVersion = context.machineVersion;
    if (command?.type === 'machine') {
      const own = this.find(command.machine);
      if (own) return own.apply(command.call, new MachineContext(context, own));
      const handWritten = this.handWritten.find(command.machine);
      if (handWritten) {
        this.handWritten.onChange(context.index);
        return handWritten.apply(command.call, context);
      }
    } else if (command?.type === 'raise-machines' && areVersions(command.versions)) {
      requireMachines(this.supported, command.versions);
      for (const [name, version] of definedIn(command.versions))
        this.#raise(name, version, context);
      this.handWritten.raise(command.versions);
      this.observer?.changed('raised', context.index);
      return this.versions;
    } else if (isSupervision(command) && context.machineVersion >= KV_SINCE.supervision) {
      return this.observer?.apply(command, context);
    }
    // This also refuses a call of a machine that is not in force, just as a plain KvMachine does.
    return this.#keys.apply(command as KvCommand, context);
  }

  query(query: ClusterQuery): unknown {
    if (query?.type === 'machine-versions') return this.versions;
    if (query?.type !== 'machine') return this.#keys.query(query);
    const own = this.find(query.machine) ?? this.handWritten.find(query.machine);
    if (own !== undefined) return own.query(query.call);
    const who = this.observer?.whoLacks(query.machine, 1) ?? '';
    const message = `the machine '${query.machine}' is not in force yet${who}`;
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message, details);
  }

  nextDeadlineMs(): number | undefined {
    let first = this.#keys.nextDeadlineMs();
    for (const { machine, suspension } of this.#inForce) {
      const ms = suspension === undefined ? machine.nextDeadlineMs?.() : undefined;
      if (ms !== undefined && (first === undefined || ms < first)) first = ms;
    }
    return this.handWritten.nextDeadlineMs(first);
  }

  tick(context: ApplyContext): void | PromiseLike<void> {
    this.#keys.tick(context);
    for (const own of this.#inForce) own.tick(new MachineContext(context, own));
    return this.handWritten.tick(context);
  }

  ownCommand(context: OwnCommandContext): ClusterCommand | undefined {
    const forKeys = this.#keys.ownCommand(context);
    if (forKeys !== undefined) return forKeys;
    for (const { isBusy, isTrusted, machine, name, version } of this.#inForce) {
      if (isBusy || !isTrusted) continue;
      const call = machine.ownCommand?.({ ...context, machineVersion: version });
      if (call !== undefined) return { type: 'machine', machine: name, call: call as MachineCall };
    }
    return this.handWritten.ownCommand(context.members);
  }

  quotas(): readonly Quota[] {
    if (this.supported.length === 0) return this.#keys.quotas();
    const defined = this.#inForce.map((own) => this.#quotasOf(own));
    return this.#keys.quotas().concat(...defined, this.handWritten.quotas());
  }

  /** A full machine does not stop the others, and none stops the repair of the cluster. */
  isAllowedOverQuota(command: ClusterCommand): boolean {
    if (command.type === 'raise-machines' || isSupervision(command) || isBookkeeping(command)) {
      return true;
    }
    if (command.type !== 'machine') {
      return !this.reachedQuota(undefined) || this.#keys.isAllowedOverQuota(command);
    }
    const handWritten = this.handWritten.find(command.machine);
    if (handWritten) {
      return !this.reachedQuota(handWritten.name) || handWritten.isAllowedOverQuota(command.call);
    }
    const own = this.find(command.machine);
    if (own === undefined || this.reachedQuota(own.name) === undefined) return true;
    const { machine } = own;
    if (machine.whenFull?.includes(command.call?.[0]) === true) return true;
    return machine.isAllowedOverQuota?.(command.call) === true;
  }

  /** A quota that this machine has reached or, without a name, that the keys have reached. */
  reachedQuota(name: string | undefined): Quota | undefined {
    const own = name === undefined ? undefined : this.find(name);
    if (own !== undefined) return this.#quotasOf(own).find(isReached);
    const handWritten = name === undefined ? undefined : this.handWritten.find(name);
    return (handWritten ?? this.#keys).quotas().find(isReached);
  }

  /** How many calls of this machine may be in the log, and not applied yet. */
  maxUnapplied(own: CustomMachine): number {
    return this.#quota.maxUnapplied(own, this.#inForce);
  }

  digest(): string | PromiseLike<string> {
    const own = this.versions.map(([name, version]) => `${name} ${version}`);
    return this.handWritten.digest([this.#keys.digest(), ...own].join(', '));
  }

  /** A state that is not trusted must neither replace the log, nor reach another member. */
  snapshotObstacle(): CoxswainError | undefined {
    for (const { isOutvoted, measured, name, suspension } of this.#inForce) {
      const unsaved = measured?.fault && `the machine '${name}' cannot be saved: ${measured.fault}`;
      const why = suspension?.message ?? unsaved;
      if (!why && !isOutvoted) continue;
      const message = `no snapshot can be taken, because ${why || `the machine '${name}' differs`}`;
      const details = { outcome: 'not-applied', retryable: !why } as const;
      return new CoxswainError('ERR_STATE_MACHINE', message, details);
    }
    return this.observer?.snapshotHold;
  }

  snapshot(): SnapshotSource | Promise<SnapshotSource> {
    this.#deferIfObstructed();
    return this.#withOwn(this.#keys.snapshot(), undefined);
  }

  /** Each part has the whole state of the custom machines that cannot tell their changes. */
  changesSince(index: number): SnapshotSource | Promise<SnapshotSource> | undefined {
    this.#deferIfObstructed();
    const keys = this.#keys.changesSince(index);
    return keys && this.#withOwn(keys, index);
  }

  restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    return this.#restore(chunks, meta, 'restore');
  }

  restoreChanges(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    return this.#restore(chunks, meta, 'restoreChanges');
  }

  memberStarted(member?: StartedMemberInfo): void {
    this.#inForce = [];
    this.#keys.memberStarted();
    this.handWritten.memberStarted(member);
  }

  memberClosing(): Promise<void> | undefined {
    const cleanups = this.#all.flatMap((machine) => machine.memberClosing?.() ?? []);
    cleanups.push(...this.handWritten.memberClosing());
    return cleanups.length === 0 ? undefined : Promise.all(cleanups).then(() => undefined);
  }

  memberEnded(fault?: Error): void {
    for (const machine of this.#all) machine.memberEnded?.(fault);
    this.changes.reportAll();
    this.handWritten.memberEnded(fault);
  }

  get #all(): readonly Pick<Instance, 'memberClosing' | 'memberEnded'>[] {
    return [this.#keys, ...this.#inForce.map(({ machine }) => machine)];
  }

  #quotasOf(own: CustomMachine): readonly Quota[] {
    const quotas = this.#quota.quotasOf(own, this.#inForce);
    return own.machine.quotas === undefined ? quotas : [...quotas, ...own.machine.quotas()];
  }

  #deferIfObstructed(): void {
    const obstacle = this.snapshotObstacle();
    if (obstacle !== undefined) throw new SnapshotDeferred(obstacle.message);
  }

  #withOwn(
    keys: SnapshotSource,
    since: number | undefined,
  ): SnapshotSource | Promise<SnapshotSource> {
    const { handWritten, versions } = this;
    if (versions.length === 0) return keys;
    const purpose = since === undefined ? 'snapshot' : 'changes';
    const format = this.#logVersion >= KV_SINCE.supervision ? purpose : 'whole';
    const own = this.#inForce.map((each) => [each.name, chunksOf(each.capture(format))] as const);
    if (handWritten.inForce.length === 0) return writeSnapshot(versions, keys, own);
    return handWritten
      .capture(since)
      .then((parts) => writeSnapshot(versions, keys, [...own, ...parts]));
  }

  async #restore(
    chunks: AsyncIterable<Uint8Array>,
    meta: SnapshotMeta,
    method: 'restore' | 'restoreChanges',
  ): Promise<void> {
    this.#logVersion = meta.machineVersion;
    this.changes.reportAll();
    await readSnapshot(this.#progressing(chunks), {
      // The old states are dropped first, so that they need not fit beside the new ones.
      versions: (versions) => {
        requireMachines(this.supported, versions);
        this.handWritten.replace(versions);
        this.#inForce = definedIn(versions).map(([name, version]) => {
          const earlier = method === 'restore' ? undefined : this.find(name);
          if (earlier?.machine.capture === undefined) return this.#create(name, version, 0);
          return Object.assign(earlier, { version });
        });
      },
      keys: (bytes) => this.#keys[method](bytes, meta),
      machine: (name, bytes, isChanges) => {
        const handWritten = this.handWritten.find(name);
        if (handWritten) return handWritten.restore(bytes, meta, isChanges);
        const own = this.find(name);
        if (own === undefined) return undefined;
        const its = { ...meta, machineVersion: own.version };
        if (own.machine.capture !== undefined) return own.machine[method]?.(bytes, its);
        // Each part has the whole state of any other machine.
        return meta.hasMore ? undefined : own.machine.restore(bytes, its);
      },
    });
    for (const own of this.#inForce) own.restored();
    if (meta.hasMore !== true) this.observer?.changed('restored', meta.index);
  }

  async *#progressing(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const chunk of chunks) {
      this.#parts.progressed();
      yield chunk;
    }
  }

  #raise(name: string, version: number, context: ApplyContext): void {
    const known = this.find(name);
    if (version <= (known?.version ?? 0)) return;
    this.#require(name, version);
    const own = known ?? this.#create(name, version, context.index);
    own.version = version;
    const others = this.#inForce.filter((each) => each !== own);
    this.#inForce = [...others, own].sort((one, other) => (one.name < other.name ? -1 : 1));
    // A defined machine migrates by a command of its own. Applied here, no query can precede it.
    const migrate = (its: ApplyContext) => {
      const migration = own.machine.ownCommand?.({ machineVersion: version, members: 1 });
      if (migration) own.machine.apply(migration as MachineCall, its);
    };
    own.change(migrate, new MachineContext(context, own));
  }

  #create(name: string, version: number, from: number): CustomMachine {
    const machine = this.#require(name, version).create() as Instance;
    machine.memberStarted?.();
    return Object.assign(new CustomMachine(name, machine, from, this.#parts), { version });
  }

  /** Throws ERR_VERSION_UNSUPPORTED, which stops the member, if this code lacks that version. */
  #require(name: string, version: number): AnyDefinedMachine {
    const defined = this.#defined.get(name);
    if (defined !== undefined && defined.version >= version) return defined;
    throw lacksVersion(name, version, defined?.version);
  }
}

async function* chunksOf(capture: ReturnType<CustomMachine['capture']>): AsyncIterable<Uint8Array> {
  const captured = await capture;
  if (captured === undefined || captured.fault !== undefined) throw new SnapshotDeferred();
  yield* captured.chunks;
}

function definedIn(versions: MachineVersions): MachineVersions {
  return versions.filter(([, , handWritten]) => handWritten === undefined);
}

function isBookkeeping(command: ClusterCommand): boolean {
  if (command.type !== 'write' || command.writes.length !== 1) return false;
  return command.writes[0]?.namespace === CLUSTER_NAMESPACE;
}

function isReached({ limitBytes, usedBytes }: Quota): boolean {
  return usedBytes >= limitBytes;
}
