// One member of a run: a disk that stays, and processes that come and go on it, each with its own
// clock and transport.

import type { Storage, Transport } from '../../../../src/contracts/index.ts';
import type { CoxswainError } from '../../../../src/errors.ts';
import { silentLogger } from '../../../../src/host/index.ts';
import {
  type KvAnswer,
  type KvCommand,
  KvMachine,
  type KvQuery,
  type KvResult,
} from '../../../../src/kv/index.ts';
import type { MemoryNetwork } from '../../../../src/memory/index.ts';
import { RaftNode } from '../../../../src/node/index.ts';
import { type DiskHook, SimulatedDisk } from '../../../../src/testkit/disk/index.ts';
import type { ManualClock } from '../../../../src/testkit/manual-clock.ts';
import { Random } from '../../../../src/testkit/simulator/index.ts';
import { OwnClock } from './own-clock.ts';
import type { NodesPlan } from './plan.ts';
import { recorded } from './recorded-machine.ts';
import type { Referee } from './referee.ts';
import { openStorage } from './stored-on.ts';
import { Confirmed } from './watched-storage.ts';

export type Node = RaftNode<KvCommand, KvResult, KvQuery, KvAnswer>;

export interface MemberParts {
  readonly id: string;
  readonly plan: NodesPlan;
  readonly clock: ManualClock;
  readonly network: MemoryNetwork;
  readonly referee: Referee;
  readonly hook: DiskHook;
  /** Called when its process has ended by itself: it did not start, or it stopped. */
  readonly stopped: (error: CoxswainError) => void;
}

interface Running {
  readonly clock: OwnClock;
  readonly transport: Transport;
  node: Node | undefined;
}

export class Member {
  readonly id: string;
  disk: SimulatedDisk;
  /** The state machine of the latest process. */
  machine: KvMachine | undefined;
  /** The disk was damaged, or has lied, so the member may refuse it. */
  isHurt = false;
  /** The member is being removed from the cluster, or added again with a new disk. */
  isReplaced = false;
  /** The member is not started again before it has another disk. */
  isGivenUp = false;
  readonly #parts: MemberParts;
  #confirmed: Confirmed;
  #isNew = false;
  #starts = 0;
  #running: Running | undefined;

  constructor(parts: MemberParts) {
    this.id = parts.id;
    this.#parts = parts;
    this.disk = this.#newDisk();
    this.#confirmed = this.#newConfirmed();
  }

  get isUp(): boolean {
    return this.#running !== undefined;
  }

  /** Undefined while its process starts, and while none runs. */
  get node(): Node | undefined {
    return this.#running?.node;
  }

  /** Starts a process. The promise never settles when the process ends before it is ready. */
  async start(): Promise<void> {
    if (this.#running !== undefined) return;
    const { clock: time, network, stopped } = this.#parts;
    const clock = new OwnClock(time);
    clock.wallAheadMs = this.#wallAheadMs();
    const running: Running = { clock, transport: network.transport(this.id), node: undefined };
    this.#running = running;
    try {
      const opened = await openStorage(this.#parts.plan.storage, this.disk);
      const storage = this.#confirmed.watch(opened);
      const node = await this.#open(storage, running);
      if (this.#running !== running) {
        // The process ended before it was ready.
        void running.transport.close();
        return;
      }
      running.node = node;
      node.on('fault', (error) => {
        if (this.#running === running) stopped(error);
      });
    } catch (error) {
      if (this.#running === running) stopped(error as CoxswainError);
    }
  }

  /** The clock may have been set meanwhile, but by no more than members may differ. */
  #wallAheadMs(): number {
    const { id, plan } = this.#parts;
    const draw = new Random(plan.seed, `clock of ${id} at start ${this.#starts}`);
    return Math.floor(20_000 * (draw.unit() - draw.unit()));
  }

  /** Ends the process at once. In a power cut, data that was not synced can be lost. */
  end(cutsPower: boolean): void {
    const running = this.#running;
    this.#running = undefined;
    running?.clock.end();
    void running?.transport.close();
    if (cutsPower) this.disk.cutPower();
    else this.disk.kill();
  }

  /** Gives the process time to close, and then ends it anyway. */
  async close(): Promise<void> {
    const running = this.#running;
    await running?.node?.close();
    if (this.#running === running) this.end(false);
  }

  /** Replaces the disk with an empty one. The member then waits to be added. */
  replaceDisk(): void {
    this.end(true);
    this.disk = this.#newDisk();
    this.#confirmed = this.#newConfirmed();
    this.#isNew = true;
    this.isGivenUp = false;
  }

  async #open(storage: Storage, { clock, transport }: Running): Promise<Node> {
    const { plan, referee } = this.#parts;
    const { electionMinMs, heartbeatMs, keys, memoryWindowBytes, seed, snapshot } = plan;
    const ids = [...'abcde'].slice(0, plan.members);
    const first = { bootstrap: ids.map((id) => ({ id, address: id })) };
    const machine = await KvMachine.create(keys);
    const stateMachine = recorded(machine, this.id, referee);
    this.machine = machine;
    this.#starts++;
    return RaftNode.open({
      logger: silentLogger,
      cluster: 'keys',
      id: this.id,
      address: this.id,
      ...(this.#isNew ? { join: true } : first),
      stateMachine,
      storage,
      transport,
      clock,
      checkInvariants: true,
      heartbeatMs,
      electionTimeoutMs: [electionMinMs, 2 * electionMinMs],
      snapshot,
      limits: { memoryWindowBytes },
      requestTimeoutMs: 2 * electionMinMs,
      seed: (seed % 1e9) * 1000 + this.#starts * 10 + ids.indexOf(this.id),
    });
  }

  #newDisk(): SimulatedDisk {
    const { clock, hook, id, plan } = this.#parts;
    const { confirmsEarly } = plan.disk;
    const seed = plan.seed * 10 + id.charCodeAt(0) + this.#starts * 1000;
    return new SimulatedDisk({ clock, hook, confirmsEarly, seed });
  }

  #newConfirmed(): Confirmed {
    const { id, referee } = this.#parts;
    const fail = (message: string) => referee.fail(`${id}: ${message}`);
    return new Confirmed(fail, () => this.isHurt);
  }
}
