// A cluster of real nodes on a manual clock, each with locks.
import { createMemoryCluster, type MemoryCluster } from 'coxswain';
import { type KvAnswer, type KvCommand, KvMachine, type KvQuery, type KvResult } from 'coxswain/kv';
import { Locks } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';

type Cluster = MemoryCluster<KvCommand, KvResult, KvQuery, KvAnswer>;

export class LockCluster {
  readonly clock: ManualClock;
  readonly cluster: Cluster;

  static async open(): Promise<LockCluster> {
    const clock = new ManualClock();
    const opening: Promise<Cluster> = createMemoryCluster({
      clock,
      checkInvariants: true,
      heartbeatMs: 100,
      electionTimeoutMs: [500, 800],
      stateMachine: () => KvMachine.create(),
    });
    return new LockCluster(clock, await opening);
  }

  private constructor(clock: ManualClock, cluster: Cluster) {
    this.clock = clock;
    this.cluster = cluster;
  }

  get leader(): string | undefined {
    const { nodes } = this.cluster;
    return nodes.find((node) => node.status().role === 'leader')?.status().id;
  }

  locks(id: string, ttlMs = 3000): Locks {
    const { clock, cluster } = this;
    const grants = cluster.machine(id) as KvMachine;
    return new Locks({ proposer: cluster.node(id), grants, clock, ttlMs });
  }

  /** Time passes until the promise is settled. */
  async value<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    promise.then(settle, settle);
    await this.clock.until(() => isSettled);
    return promise;
  }
}
