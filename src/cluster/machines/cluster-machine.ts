// The state machine of `openCluster`: a `KvMachine`, and beside it the host's own machines.
//
// The problem: a cluster that began with keys alone gets a machine of its own a year later, one
// member at a time. Meanwhile old and new members must agree on every result, digest and snapshot.
// `combineMachines` cannot do that, because it wraps every command and has its own snapshot format.
//
// The rule: until an own machine is in force, this is a `KvMachine` in every byte. The machines in
// force and their versions are replicated state, which a command changes. The leader logs that
// command once every member has announced that its code has those versions.
import { contextOf } from '../../combined/index.ts';
import type {
  ApplyContext,
  OwnCommandContext,
  Quota,
  SnapshotMeta,
  SnapshotSource,
  StateMachine,
} from '../../contracts/index.ts';
import type { AnyDefinedMachine, MachineCall } from '../../defined/index.ts';
import { CoxswainError } from '../../errors.ts';
import { markParts, offerShortCommands, shortenerOf } from '../../host/index.ts';
import type { KvCommand, KvMachine } from '../../kv/index.ts';
import { CLUSTER_NAMESPACE } from '../membership/member-records.ts';
import { readSnapshot, type SnapshotReaders, writeSnapshot } from './cluster-snapshot.ts';
import {
  areVersions,
  type ClusterCommand,
  type ClusterQuery,
  type MachineVersions,
} from './commands.ts';

/** A defined machine. Apart from `restore`, its methods are synchronous. */
type OwnMachine = ReturnType<AnyDefinedMachine['create']>;

interface MachineInForce {
  readonly name: string;
  readonly version: number;
  readonly machine: OwnMachine;
}

export class ClusterMachine
  implements StateMachine<ClusterCommand, unknown, ClusterQuery, unknown>
{
  /** The version in the log is that of the keys. Own machines have theirs in the state. */
  readonly version: number;
  readonly returnsCopies: boolean;
  /** The versions that this code supports. */
  readonly supported: MachineVersions;
  readonly #keys: KvMachine;
  readonly #defined: ReadonlyMap<string, AnyDefinedMachine>;
  /** Sorted by name, so that every member calls them in the same order. */
  #inForce: readonly MachineInForce[] = [];

  /** Throws ERR_INVALID_OPTION for a machine whose first state is not accepted. */
  constructor(keys: KvMachine, defined: ReadonlyMap<string, AnyDefinedMachine>) {
    this.#keys = keys;
    this.#defined = defined;
    this.version = keys.version;
    this.supported = [...defined].map(([name, { version }]) => [name, version]);
    const all = [keys, ...[...defined.values()].map(({ create }) => create())];
    this.returnsCopies = all.every(({ returnsCopies }) => returnsCopies === true);
    markParts(this, [keys]);
    offerShortCommands(this, shortenerOf(keys));
  }

  /** The versions in force at the last entry that was applied on this member. */
  get versions(): MachineVersions {
    return this.#inForce.map(({ name, version }) => [name, version]);
  }

  apply(command: ClusterCommand, context: ApplyContext): unknown {
    if (command?.type === 'machine') {
      const own = this.#find(command.machine);
      if (own) return own.machine.apply(command.call, contextOf(context, own.version));
    } else if (command?.type === 'raise-machines' && areVersions(command.versions)) {
      for (const [name, version] of command.versions) this.#raise(name, version, context);
      return this.versions;
    }
    // This also refuses a call of a machine that is not in force, just as a plain KvMachine does.
    return this.#keys.apply(command as KvCommand, context);
  }

  query(query: ClusterQuery): unknown {
    if (query?.type === 'machine-versions') return this.versions;
    if (query?.type !== 'machine') return this.#keys.query(query);
    const own = this.#find(query.machine);
    if (own !== undefined) return own.machine.query?.(query.call);
    const message = `the machine '${query.machine}' is not in force on this member yet`;
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message, details);
  }

  nextDeadlineMs(): number | undefined {
    let first = this.#keys.nextDeadlineMs();
    for (const { machine } of this.#inForce) {
      const ms = machine.nextDeadlineMs?.();
      if (ms !== undefined && (first === undefined || ms < first)) first = ms;
    }
    return first;
  }

  tick(context: ApplyContext): void {
    this.#keys.tick(context);
    for (const { machine, version } of this.#inForce)
      void machine.tick?.(contextOf(context, version));
  }

  ownCommand(context: OwnCommandContext): ClusterCommand | undefined {
    const forKeys = this.#keys.ownCommand(context);
    if (forKeys !== undefined) return forKeys;
    for (const { machine, name, version } of this.#inForce) {
      const call = machine.ownCommand?.({ ...context, machineVersion: version });
      if (call !== undefined) return { type: 'machine', machine: name, call: call as MachineCall };
    }
    return undefined;
  }

  quotas(): readonly Quota[] {
    if (this.#inForce.length === 0) return this.#keys.quotas();
    return this.#all.flatMap((machine) => machine.quotas?.() ?? []);
  }

  /** A full machine does not stop the others, and none stops the repair of the cluster. */
  isAllowedOverQuota(command: ClusterCommand): boolean {
    if (command.type === 'raise-machines' || isBookkeeping(command)) return true;
    if (command.type !== 'machine') {
      return !isFull(this.#keys) || this.#keys.isAllowedOverQuota(command);
    }
    const { machine } = this.#find(command.machine) ?? {};
    return !machine || !isFull(machine) || machine.isAllowedOverQuota?.(command.call) === true;
  }

  digest(): string {
    const own = this.#inForce.map(
      ({ machine, name, version }) => `${name} ${version} ${machine.digest?.()}`,
    );
    return [this.#keys.digest(), ...own].join(', ');
  }

  snapshot(): SnapshotSource {
    return this.#withOwn(this.#keys.snapshot());
  }

  /** Only the keys are incremental. Each part has the whole state of the own machines. */
  changesSince(index: number): SnapshotSource | undefined {
    const keys = this.#keys.changesSince(index);
    return keys && this.#withOwn(keys);
  }

  restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    return this.#restore(chunks, meta, (bytes) => this.#keys.restore(bytes, meta));
  }

  restoreChanges(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    return this.#restore(chunks, meta, (bytes) => this.#keys.restoreChanges(bytes, meta));
  }

  #withOwn(keys: SnapshotSource): SnapshotSource {
    if (this.#inForce.length === 0) return keys;
    const own = this.#inForce.map(
      ({ machine, name }) => [name, machine.snapshot() as SnapshotSource] as const,
    );
    return writeSnapshot(this.versions, keys, own);
  }

  #restore(
    chunks: AsyncIterable<Uint8Array>,
    meta: SnapshotMeta,
    keys: SnapshotReaders['keys'],
  ): Promise<void> {
    return readSnapshot(chunks, {
      versions: (versions) => {
        this.#inForce = versions.map(([name, version]) => this.#at(name, version));
      },
      keys,
      machine: (name, bytes) => {
        const own = meta.hasMore ? undefined : this.#find(name);
        return own?.machine.restore(bytes, { ...meta, machineVersion: own.version });
      },
    });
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
  }

  get #all(): readonly Pick<OwnMachine, 'memberClosing' | 'memberEnded' | 'quotas'>[] {
    return [this.#keys, ...this.#inForce.map(({ machine }) => machine)];
  }

  #find(name: string): MachineInForce | undefined {
    return this.#inForce.find((own) => own.name === name);
  }

  #raise(name: string, version: number, context: ApplyContext): void {
    if (version <= (this.#find(name)?.version ?? 0)) return;
    const raised = this.#at(name, version);
    const others = this.#inForce.filter((own) => own.name !== name);
    this.#inForce = [...others, raised].sort((one, other) => (one.name < other.name ? -1 : 1));
    // A defined machine migrates by a command of its own. Applied here, no query can precede it.
    const { machine } = raised;
    const migration = machine.ownCommand?.({ machineVersion: version, members: 1 });
    if (migration) void machine.apply(migration as MachineCall, contextOf(context, version));
  }

  /** Throws ERR_VERSION_UNSUPPORTED, which stops the member, if this code lacks that version. */
  #at(name: string, version: number): MachineInForce {
    const defined = this.#defined.get(name);
    if (defined === undefined || defined.version < version) {
      const has = defined === undefined ? 'lacks it' : `has version ${defined.version}`;
      const message =
        `the cluster uses version ${version} of the machine '${name}', but the option machines ` +
        `${has}. Start this member with the code that the others run`;
      throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
    }
    const known = this.#find(name)?.machine;
    const machine = known ?? defined.create();
    if (known === undefined) machine.memberStarted?.();
    return { name, version, machine };
  }
}

function isBookkeeping(command: ClusterCommand): boolean {
  if (command.type !== 'write' || command.writes.length !== 1) return false;
  return command.writes[0]?.namespace === CLUSTER_NAMESPACE;
}

function isFull(machine: Pick<OwnMachine, 'quotas'>): boolean {
  return machine.quotas?.().some(({ limitBytes, usedBytes }) => usedBytes >= limitBytes) === true;
}
