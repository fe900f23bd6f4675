// The state machine of `openCluster`: a `KvMachine`, and beside it the host's own machines.
//
// The problem: a cluster that began with keys alone gets a machine of its own a year later, one
// member at a time. Meanwhile old and new members must agree on every result, digest and snapshot.
// `combineMachines` cannot do that, because it wraps every command and has its own snapshot format.
//
// The rule: until an own machine is in force, this is a `KvMachine` in every byte. The machines in
// force and their versions are replicated state, which a command changes. The leader logs that
// command once every member has announced that its code has those versions.
//
// The digest leaves out the states of own machines, because a node stops if it differs too often.
// `../supervision` compares and repairs them one by one.
import { contextOf } from '../../combined/index.ts';
import type {
  ApplyContext,
  Clock,
  OwnCommandContext,
  Quota,
  SnapshotMeta,
  SnapshotSource,
  StateMachine,
} from '../../contracts/index.ts';
import type { AnyDefinedMachine, MachineCall } from '../../defined/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  markParts,
  offerShortCommands,
  SnapshotDeferred,
  shortenerOf,
  systemClock,
} from '../../host/index.ts';
import type { KvCommand, KvMachine } from '../../kv/index.ts';
import { CLUSTER_NAMESPACE } from '../membership/member-records.ts';
import type { CodePrints } from '../rules/index.ts';
import type { Instance } from './capture-state.ts';
import { readSnapshot, type SnapshotReaders, writeSnapshot } from './cluster-snapshot.ts';
import {
  areVersions,
  type ClusterCommand,
  type ClusterQuery,
  isSupervision,
  type MachineVersions,
  SUPERVISED_VERSION,
  type SupervisionCommand,
} from './commands.ts';
import { MachineChanges } from './machine-changes.ts';
import { MachineQuota, type MemoryGauge } from './machine-quota.ts';
import { type MachineObserver, OwnMachine, type OwnMachineParts } from './own-machine.ts';
import { processGauge } from './process-gauge.ts';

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
  readonly checksEachCommand?: boolean | undefined;
}

export class ClusterMachine
  implements StateMachine<ClusterCommand, unknown, ClusterQuery, unknown>
{
  /** The version in the log is that of the keys. Own machines have theirs in the state. */
  readonly version: number;
  readonly returnsCopies: boolean;
  /** The versions that this code supports. */
  readonly supported: MachineVersions;
  readonly code: readonly (readonly [name: string, prints: CodePrints])[];
  readonly changes: MachineChanges = new MachineChanges();
  observer: ClusterObserver | undefined;
  /** When a state that is being encoded or decoded last made progress. */
  progressMs: number = Number.NEGATIVE_INFINITY;
  readonly #keys: KvMachine;
  readonly #defined: ReadonlyMap<string, AnyDefinedMachine>;
  readonly #parts: OwnMachineParts;
  readonly #quota: MachineQuota;
  /** Sorted by name, so that every member calls them in the same order. */
  #inForce: readonly OwnMachine[] = [];
  /** The highest version of the keys that an entry or a snapshot has shown. */
  #logVersion = 1;

  /** Throws ERR_INVALID_OPTION for a machine whose first state is not accepted. */
  constructor(
    keys: KvMachine,
    defined: ReadonlyMap<string, AnyDefinedMachine>,
    options: ClusterMachineOptions = {},
  ) {
    const { checksEachCommand = false, clock = systemClock } = options;
    this.#keys = keys;
    this.#defined = defined;
    this.version = keys.version;
    this.supported = [...defined].map(([name, { version }]) => [name, version]);
    const samples = [...defined].map(([name, { create }]) => [name, create() as Instance] as const);
    this.code = samples.flatMap(([name, { code }]) => (code ? [[name, code] as const] : []));
    this.returnsCopies = samples.every(([, { returnsCopies }]) => returnsCopies === true);
    const progressed = () => {
      this.progressMs = clock.now();
    };
    const changed = this.changes.report;
    this.#parts = { clock, checksEachCommand, progressed, changed, observer: () => this.observer };
    this.#quota = new MachineQuota(options.gauge ?? processGauge(undefined), clock);
    markParts(this, [keys]);
    offerShortCommands(this, shortenerOf(keys));
  }

  /** The versions in force at the last entry that was applied on this member. */
  get versions(): MachineVersions {
    return this.#inForce.map(({ name, version }) => [name, version]);
  }

  get inForce(): readonly OwnMachine[] {
    return this.#inForce;
  }

  find(name: string): OwnMachine | undefined {
    return this.#inForce.find((own) => own.name === name);
  }

  apply(command: ClusterCommand, context: ApplyContext): unknown {
    this.#logVersion = context.machineVersion;
    if (command?.type === 'machine') {
      const own = this.find(command.machine);
      if (own) return own.apply(command.call, contextOf(context, own.version));
    } else if (command?.type === 'raise-machines' && areVersions(command.versions)) {
      for (const [name, version] of command.versions) this.#raise(name, version, context);
      this.observer?.changed('raised', context.index);
      return this.versions;
    } else if (isSupervision(command) && context.machineVersion >= SUPERVISED_VERSION) {
      return this.observer?.apply(command, context);
    }
    // This also refuses a call of a machine that is not in force, just as a plain KvMachine does.
    return this.#keys.apply(command as KvCommand, context);
  }

  query(query: ClusterQuery): unknown {
    if (query?.type === 'machine-versions') return this.versions;
    if (query?.type !== 'machine') return this.#keys.query(query);
    const own = this.find(query.machine);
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
    return first;
  }

  tick(context: ApplyContext): void {
    this.#keys.tick(context);
    for (const own of this.#inForce) own.tick(contextOf(context, own.version));
  }

  ownCommand(context: OwnCommandContext): ClusterCommand | undefined {
    const forKeys = this.#keys.ownCommand(context);
    if (forKeys !== undefined) return forKeys;
    for (const { isBusy, isTrusted, machine, name, version } of this.#inForce) {
      if (isBusy || !isTrusted) continue;
      const call = machine.ownCommand?.({ ...context, machineVersion: version });
      if (call !== undefined) return { type: 'machine', machine: name, call: call as MachineCall };
    }
    return undefined;
  }

  quotas(): readonly Quota[] {
    if (this.#inForce.length === 0) return this.#keys.quotas();
    return this.#keys.quotas().concat(...this.#inForce.map((own) => this.#quotasOf(own)));
  }

  /** A full machine does not stop the others, and none stops the repair of the cluster. */
  isAllowedOverQuota(command: ClusterCommand): boolean {
    if (command.type === 'raise-machines' || isSupervision(command) || isBookkeeping(command)) {
      return true;
    }
    if (command.type !== 'machine') {
      return !this.reachedQuota(undefined) || this.#keys.isAllowedOverQuota(command);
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
    return (own === undefined ? this.#keys.quotas() : this.#quotasOf(own)).find(isReached);
  }

  /** How many calls of this machine may be in the log, and not applied yet. */
  maxUnapplied(own: OwnMachine): number {
    return this.#quota.maxUnapplied(own, this.#inForce);
  }

  digest(): string {
    const own = this.#inForce.map(({ name, version }) => `${name} ${version}`);
    return [this.#keys.digest(), ...own].join(', ');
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

  snapshot(): SnapshotSource {
    this.#deferIfObstructed();
    return this.#withOwn(this.#keys.snapshot());
  }

  /** Only the keys are incremental. Each part has the whole state of the own machines. */
  changesSince(index: number): SnapshotSource | undefined {
    this.#deferIfObstructed();
    const keys = this.#keys.changesSince(index);
    return keys && this.#withOwn(keys);
  }

  restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    return this.#restore(chunks, meta, (bytes) => this.#keys.restore(bytes, meta));
  }

  restoreChanges(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    return this.#restore(chunks, meta, (bytes) => this.#keys.restoreChanges(bytes, meta));
  }

  memberStarted(): void {
    this.#inForce = [];
    this.#keys.memberStarted();
  }

  memberClosing(): Promise<void> | undefined {
    const cleanups = this.#all.flatMap((machine) => machine.memberClosing?.() ?? []);
    return cleanups.length === 0 ? undefined : Promise.all(cleanups).then(() => undefined);
  }

  memberEnded(fault?: Error): void {
    for (const machine of this.#all) machine.memberEnded?.(fault);
    this.changes.reportAll();
  }

  get #all(): readonly Pick<Instance, 'memberClosing' | 'memberEnded'>[] {
    return [this.#keys, ...this.#inForce.map(({ machine }) => machine)];
  }

  #quotasOf(own: OwnMachine): readonly Quota[] {
    const quotas = this.#quota.quotasOf(own, this.#inForce);
    return own.machine.quotas === undefined ? quotas : [...quotas, ...own.machine.quotas()];
  }

  #deferIfObstructed(): void {
    const obstacle = this.snapshotObstacle();
    if (obstacle !== undefined) throw new SnapshotDeferred(obstacle.message);
  }

  #withOwn(keys: SnapshotSource): SnapshotSource {
    if (this.#inForce.length === 0) return keys;
    const format = this.#logVersion >= SUPERVISED_VERSION ? 'slices' : 'whole';
    const own = this.#inForce.map((each) => [each.name, chunksOf(each.capture(format))] as const);
    return writeSnapshot(this.versions, keys, own);
  }

  async #restore(
    chunks: AsyncIterable<Uint8Array>,
    meta: SnapshotMeta,
    keys: SnapshotReaders['keys'],
  ): Promise<void> {
    this.#logVersion = meta.machineVersion;
    this.changes.reportAll();
    await readSnapshot(this.#progressing(chunks), {
      // The old states are dropped first, so that they need not fit beside the new ones.
      versions: (versions) => {
        this.#inForce = versions.map(([name, version]) => this.#create(name, version, 0));
      },
      keys,
      machine: (name, bytes) => {
        const own = meta.hasMore ? undefined : this.find(name);
        return own?.machine.restore(bytes, { ...meta, machineVersion: own.version });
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
    own.change(migrate, contextOf(context, version));
  }

  #create(name: string, version: number, from: number): OwnMachine {
    const machine = this.#require(name, version).create() as Instance;
    machine.memberStarted?.();
    return Object.assign(new OwnMachine(name, machine, from, this.#parts), { version });
  }

  /** Throws ERR_VERSION_UNSUPPORTED, which stops the member, if this code lacks that version. */
  #require(name: string, version: number): AnyDefinedMachine {
    const defined = this.#defined.get(name);
    if (defined !== undefined && defined.version >= version) return defined;
    throw lacksVersion(name, version, defined?.version);
  }
}

export function lacksVersion(
  name: string,
  version: number,
  own: number | undefined,
): CoxswainError {
  const has = own === undefined ? 'lacks it' : `has version ${own}`;
  const message =
    `the cluster uses version ${version} of the machine '${name}', but the option machines ` +
    `${has}. Start this member with the code that the others run`;
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
}

async function* chunksOf(capture: ReturnType<OwnMachine['capture']>): AsyncIterable<Uint8Array> {
  const captured = await capture;
  if (captured === undefined || captured.fault !== undefined) throw new SnapshotDeferred();
  yield* captured.chunks;
}

function isBookkeeping(command: ClusterCommand): boolean {
  if (command.type !== 'write' || command.writes.length !== 1) return false;
  return command.writes[0]?.namespace === CLUSTER_NAMESPACE;
}

function isReached({ limitBytes, usedBytes }: Quota): boolean {
  return usedBytes >= limitBytes;
}
