// One member of a run: a disk and a database that stay, and the processes that use them.

import type { Transport } from '../../../src/contracts/index.ts';
import type { CoxswainError } from '../../../src/errors.ts';
import { silentLogger } from '../../../src/host/index.ts';
import type { MemoryNetwork } from '../../../src/memory/index.ts';
import { RaftNode } from '../../../src/node/index.ts';
import { type DiskCall, SimulatedDisk, systemError } from '../../../src/testkit/disk/index.ts';
import type { ManualClock } from '../../../src/testkit/manual-clock.ts';
import { Random } from '../../../src/testkit/simulator/index.ts';
import { OwnClock, openStorage } from '../disk/nodes/index.ts';
import { listMachine, SimulatedDatabase } from './database.ts';
import { ELECTION_MS, HEARTBEAT_MS, type ShallowPlan } from './plan.ts';

export type ListNode = RaftNode<string, number, void, readonly string[]>;

/** With little free space, the segments of a log are short, and so cheap to simulate. */
const FREE_BYTES = 2 * 1024 * 1024;

/** What the members of a run share. */
export interface ShallowWorld {
  readonly plan: ShallowPlan;
  readonly ids: readonly string[];
  readonly clock: ManualClock;
  readonly network: MemoryNetwork;
  readonly isCalm: boolean;
  say(what: string, member: string, detail?: string): void;
  /** A process did not start, or stopped by itself. */
  stopped(member: DatabaseMember, error: CoxswainError): void;
}

interface MemberProcess {
  readonly clock: OwnClock;
  readonly transport: Transport;
  readonly isSyncing: boolean;
  node?: ListNode;
}

export class DatabaseMember {
  readonly id: string;
  readonly database: SimulatedDatabase = new SimulatedDatabase();
  readonly disk: SimulatedDisk;
  readonly #world: ShallowWorld;
  readonly #draw: Random;
  #process: MemberProcess | undefined;
  #starts = 0;

  constructor(id: string, world: ShallowWorld) {
    const { clock, plan } = world;
    this.id = id;
    this.#world = world;
    this.#draw = new Random(plan.seed, `member ${id}`);
    const seed = plan.seed * 10 + id.charCodeAt(0);
    this.disk = new SimulatedDisk({ clock, seed, hook: (call) => this.#called(call) });
  }

  /** Undefined while its process starts, and while none runs. */
  get node(): ListNode | undefined {
    return this.#process?.node;
  }

  async start(): Promise<void> {
    if (this.#process !== undefined) return;
    const world = this.#world;
    const isSyncing = world.isCalm || !this.#draw.chance(world.plan.unsynced);
    const transport = world.network.transport(this.id);
    const own: MemberProcess = { clock: new OwnClock(world.clock), transport, isSyncing };
    const stopped = (error: unknown) => {
      if (this.#process === own) world.stopped(this, error as CoxswainError);
    };
    this.#process = own;
    world.say(isSyncing ? 'starts' : 'starts without syncApplied', this.id);
    try {
      own.node = await this.#open(own);
      if (this.#process !== own) return void transport.close();
      own.node.on('fault', stopped);
      own.node.on('snapshot', ({ origin }) => world.say(`a snapshot is ${origin}`, this.id));
      if (own.node.status().diverged) world.say('finds a gap in its database', this.id);
    } catch (error) {
      stopped(error);
    }
  }

  /** Ends the process at once, and starts another one some time later. */
  end(cutsPower: boolean, why: string): void {
    const { clock, plan } = this.#world;
    const own = this.#process;
    this.#process = undefined;
    own?.clock.end();
    void own?.transport.close();
    if (cutsPower) this.database.cutPower(this.#draw);
    if (cutsPower) this.disk.cutPower();
    else this.disk.kill();
    if (own === undefined) return;
    this.#world.say(cutsPower ? 'loses power' : 'ends', this.id, why);
    clock.after(this.#draw.exponential(plan.downMs), () => void this.start());
  }

  async close(): Promise<void> {
    const own = this.#process;
    await own?.node?.close();
    if (this.#process === own) this.end(this.#draw.chance(0.5), 'closed');
  }

  async #open(own: MemberProcess): Promise<ListNode> {
    const { ids, plan } = this.#world;
    const { database, id } = this;
    const isAlive = () => this.#process === own;
    const step = (name: string) => this.#step(own, name);
    return RaftNode.open({
      logger: silentLogger,
      cluster: 'lists',
      id,
      address: id,
      bootstrap: ids.map((each) => ({ id: each, address: each })),
      stateMachine: listMachine({ database, isAlive, isSyncing: own.isSyncing, step }),
      storage: await openStorage(plan.storage, this.disk),
      transport: own.transport,
      clock: own.clock,
      checkInvariants: true,
      heartbeatMs: HEARTBEAT_MS,
      electionTimeoutMs: [ELECTION_MS, 2 * ELECTION_MS],
      requestTimeoutMs: 16 * ELECTION_MS,
      snapshot: plan.snapshot,
      minFreeBytes: 0,
      seed: (plan.seed % 1e6) * 4000 + ++this.#starts * 10 + ids.indexOf(id),
    });
  }

  async #step(own: MemberProcess, name: string): Promise<void> {
    const { databaseEnds, databaseMs } = this.#world.plan;
    const delayMs = this.#draw.exponential(databaseMs);
    await new Promise<void>((resolve) => void own.clock.after(delayMs, resolve));
    if (this.#process === own) this.#mayEnd(databaseEnds, name);
    if (this.#process !== own) await new Promise<never>(() => undefined);
  }

  #called({ name, path }: DiskCall): undefined {
    const { isCalm, plan } = this.#world;
    this.disk.freeBytes = FREE_BYTES;
    const isOfSnapshot = path.includes('snapshots');
    this.#mayEnd(plan.diskEnds * (isOfSnapshot ? 2 : 1), `at ${name}`);
    if (isCalm || !isOfSnapshot || name !== 'write' || !this.#draw.chance(plan.full)) return;
    throw systemError('ENOSPC', 'no space left on device', path);
  }

  #mayEnd(share: number, when: string): void {
    if (!this.#world.isCalm && this.#draw.chance(share)) this.end(this.#draw.chance(0.7), when);
  }
}
