// One site of a fleet: a machine that applies commands at once, and a real engine.

import type { ConflictResolver } from '../../../src/conflicts/index.ts';
import type { AskOptions, Clock } from '../../../src/contracts/index.ts';
import { CoxswainError } from '../../../src/errors.ts';
import { silentLogger } from '../../../src/host/index.ts';
import { type KvCommand, KvMachine, type KvProposer, type Write } from '../../../src/kv/index.ts';
import { decodeUtf8, encodeUtf8 } from '../../../src/lib/encodings.ts';
import {
  PullStrategy,
  PushStrategy,
  SyncEngine,
  VersionReceiver,
} from '../../../src/sync/index.ts';
import { NAMESPACE } from '../sites/plan.ts';
import { SimCarrier } from '../sites/sim-carrier.ts';
import type { Reachable, World } from '../sites/world.ts';
import type { FleetPlan } from './fleet-plan.ts';

/** A device that is offline reaches nobody, and nobody reaches it. */
class DeviceCarrier extends SimCarrier {
  isOffline = false;

  override async ask(site: string, address: string, request: Uint8Array, options: AskOptions) {
    if (this.isOffline) throw new CoxswainError('ERR_TRANSPORT', 'offline', { retryable: true });
    const response = await super.ask(site, address, request, options);
    if (this.isOffline) throw new CoxswainError('ERR_TRANSPORT', 'offline', { retryable: true });
    return response;
  }
}

export class Device implements KvProposer, Reachable {
  readonly name: string;
  readonly machine: KvMachine;
  /** How far the time of day is ahead. */
  aheadMs = 0;
  readonly #world: World;
  readonly #fleet: FleetPlan;
  #carrier: DeviceCarrier;
  #engine: SyncEngine | undefined;
  #index = 0;

  static async create(world: World, fleet: FleetPlan, name: string): Promise<Device> {
    return new Device(world, fleet, name, await KvMachine.create({ site: `${name}@1` }));
  }

  private constructor(world: World, fleet: FleetPlan, name: string, machine: KvMachine) {
    this.name = name;
    this.machine = machine;
    this.#world = world;
    this.#fleet = fleet;
    this.#carrier = new DeviceCarrier(world, name);
  }

  /** Starts an engine, in place of the one that runs. */
  async start(resolver: ConflictResolver<unknown> | undefined): Promise<void> {
    this.stop();
    const { machine, name } = this;
    const { batchSize, links } = this.#fleet;
    const time = this.#world.clock;
    const clock: Clock = {
      now: () => time.now(),
      wallMs: () => time.wallMs() + this.aheadMs,
      after: (ms, callback) => time.after(ms, callback),
      soon: (callback) => time.soon(callback),
    };
    const shared = { proposer: this, machine, clock };
    const options = { ...shared, namespace: NAMESPACE, ...(resolver && { resolver }) };
    const peers = links
      .flatMap(([a, b]) => (a === name ? [b] : b === name ? [a] : []))
      .map((site) => {
        const strategies = [new PushStrategy({ batchSize }), new PullStrategy({ batchSize })];
        return { site, addresses: ['a'], strategies };
      });
    this.#carrier = new DeviceCarrier(this.#world, name);
    this.#engine = new SyncEngine({
      logger: silentLogger,
      ...shared,
      receivers: [new VersionReceiver<unknown>(options)],
      carrier: this.#carrier,
      peers,
      random: this.#world.random,
    });
    await time.run(this.#engine.start());
  }

  stop(): void {
    void this.#engine?.close();
  }

  carrierAt(): SimCarrier | undefined {
    return this.#carrier.isOffline ? undefined : this.#carrier;
  }

  setOffline(isOffline: boolean): void {
    this.#carrier.isOffline = isOffline;
  }

  /** Ends the pauses between retries. */
  reconnect(): void {
    this.#engine?.resume();
  }

  beginEpoch(): void {
    const { cluster = '', revision: since, site: from } = this.machine.siteLog;
    const epoch = this.#index.toString(16).padStart(16, '0');
    this.#apply({ type: 'epoch', from, epoch, since, cluster });
  }

  /** Deletes the keys whose time is over. */
  tick(): void {
    const dueMs = this.machine.nextDeadlineMs() ?? Number.POSITIVE_INFINITY;
    if (dueMs <= this.#world.clock.wallMs()) this.machine.tick(this.#nextContext());
  }

  propose: KvProposer['propose'] = async (command) => {
    return { result: this.#apply(command), index: this.#index, term: 1 };
  };

  read: KvProposer['read'] = async (query) => this.machine.query(query);

  textOf(key: string): string | undefined {
    const content = this.machine.siteLog.latest(NAMESPACE, key)?.content;
    return content && decodeUtf8(content);
  }

  countVersions(keys: readonly string[]): number {
    const { siteLog } = this.machine;
    return keys.reduce((sum, key) => sum + (siteLog.latest(NAMESPACE, key)?.version ?? 0), 0);
  }

  /** Writes JSON as it is given. Undefined deletes the key. */
  write(key: string, text: string | undefined, more: Pick<Write, 'keepMs'> = {}): void {
    const value =
      text === undefined
        ? { delete: true }
        : { content: encodeUtf8(text), contentType: 'application/json' };
    this.#apply({ type: 'write', writes: [{ namespace: NAMESPACE, key, ...value, ...more }] });
    this.#world.note(this.name.slice(0, 4), `writes ${key} ${text}`);
  }

  #apply(command: KvCommand) {
    return this.machine.apply(command, this.#nextContext());
  }

  #nextContext() {
    const timeMs = this.#world.clock.wallMs();
    const times = { timeMs, wallMs: timeMs + this.aheadMs };
    const machineVersion = this.machine.version;
    return { index: ++this.#index, term: 1, ...times, machineVersion, random: () => 0 };
  }
}
