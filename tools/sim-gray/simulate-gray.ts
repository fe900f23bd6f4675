// Runs a whole cluster under load on simulated time, gives some members a gray failure that never
// heals, and records what the checker needs.
import type { OwnMachines } from 'coxswain/cluster';
import type { Logger } from '../../src/contracts/index.ts';
import { pause } from '../../src/host/index.ts';
import { loadChecksum } from '../../src/lib/checksum.ts';
import { createPrng, nextFloat } from '../../src/lib/prng.ts';
import { ClusterWorld } from '../../src/testkit/cluster/cluster-world.ts';
import type { MemoryDisk } from '../../src/testkit/cluster/memory-disk.ts';
import { ManualClock } from '../../src/testkit/manual-clock.ts';
import { type GrayHistory, LIMITS_MS, violationsIn } from './checker.ts';
import type { GrayPlan } from './plan.ts';
import { type Application, machinesOf, Workload } from './workload.ts';

export interface GrayReport {
  readonly violations: readonly string[];
  /** The failures, the changes of the leader, and all warnings and errors. */
  readonly trace: readonly string[];
}

const HEALTHY_MS = 3000;
const SICK_MS = 36_000;
const LOOK_MS = 250;
const RUN_LIMIT_MS = 600_000;
const KEY_TTL_MS = 100_000;
const LOW_BYTES = 50_000_000;
/** With this, a leader reads old entries from its disk, as it does in a long log. */
const SMALL_WINDOW = { limits: { memoryWindowBytes: 4096 } };

export async function simulateGray(plan: GrayPlan): Promise<GrayReport> {
  await loadChecksum();
  const trial = new GrayTrial(plan);
  const history = await trial.clock.run(trial.play(), RUN_LIMIT_MS);
  return { violations: violationsIn(history), trace: trial.trace };
}

class GrayTrial {
  readonly clock = new ManualClock();
  readonly trace: string[] = [];
  readonly #plan: GrayPlan;
  readonly #world: ClusterWorld;
  readonly #workload = new Workload(this.clock);
  readonly #random: () => number;
  readonly #stuck = new Set<string>();
  readonly #crashed: string[] = [];
  readonly #unready = new Map<string, number[]>();
  readonly #warned = new Map<string, number[]>();
  readonly #leaders: string[] = [];

  constructor(plan: GrayPlan) {
    const { failure, seed, size } = plan;
    const prng = createPrng(seed, 0x7369);
    const warn = (fields: object, message: string) => {
      const { process } = fields as { process: string };
      this.#record(this.#warned, process);
      this.#note(`${process} logs: ${message}`);
    };
    const logger: Logger = { debug() {}, info() {}, warn, error: warn };
    const member = failure === 'rotting-disk' ? { node: SMALL_WINDOW } : {};
    this.#plan = plan;
    this.#random = () => nextFloat(prng);
    this.#world = new ClusterWorld({ size, workers: 1, seed, logger, clock: this.clock, member });
    this.#world.network.delayMs = [1, 6];
  }

  async play(): Promise<GrayHistory> {
    const { clock } = this;
    const plan = this.#plan;
    const { memberIds, workerIds } = this.#world;
    const processes = [...memberIds, ...workerIds];
    for (const id of processes) await this.#start(id);
    await Promise.all(processes.map((id) => this.#clusterOf(id).ready()));
    await Promise.all(processes.map((id) => this.#workload.start(id, this.#clusterOf(id))));
    await this.#wait(HEALTHY_MS + this.#random() * HEALTHY_MS);
    const keys = this.#clusterOf('w1').keys('expiring');
    await keys.set('key', 1, { ttlMs: KEY_TTL_MS });

    const fromMs = clock.now();
    const sick = this.#chooseVictims();
    this.#look();
    await Promise.all([this.#strike(sick), this.#watch(), this.#crashLeader()]);
    const untilMs = clock.now();
    const survivors = processes.filter((id) => !this.#crashed.includes(id));
    const stoppedByThemselves = survivors.filter((id) => !this.#runs(id));
    const hasLostKey = await keys.get('key').then(
      (version) => version === undefined,
      () => false,
    );
    this.#workload.stop();
    const areAllClocksSet = plan.victims === 'all' && plan.failure === 'clock-step';
    return {
      plan,
      fromMs,
      untilMs,
      sick,
      healthy: survivors.filter((id) => areAllClocksSet || !sick.includes(id)),
      crashed: this.#crashed,
      stoppedByThemselves,
      observations: this.#workload.observations,
      unready: this.#unready,
      warned: this.#warned,
      leaderChanges: this.#leaders.length - 1,
      hasLostKey,
      unclosed: await this.#closeAll(sick),
    };
  }

  #chooseVictims(): readonly string[] {
    const { size, victims } = this.#plan;
    const { memberIds } = this.#world;
    if (victims === 'all') return memberIds;
    const leader = this.#world.leader()?.id ?? 'a';
    const keyed = memberIds
      .filter((id) => id !== leader)
      .map((id) => [this.#random(), id] as const);
    const followers = keyed.sort(([one], [other]) => one - other).map(([, id]) => id);
    return (victims === 'leader' ? [leader, ...followers] : followers).slice(0, (size - 1) / 2);
  }

  async #strike(sick: readonly string[]): Promise<void> {
    const { amountMs, failure, victims } = this.#plan;
    const world = this.#world;
    for (const id of sick) {
      const { failures } = world.disks.get(id) as MemoryDisk;
      this.#note(`${id} gets the failure ${failure}`);
      if (failure === 'hung-disk') failures.delay = () => new Promise(() => undefined);
      else if (failure === 'slow-disk') failures.delay = () => this.#wait(amountMs);
      else if (failure === 'low-disk') failures.freeBytes = LOW_BYTES;
      else if (failure === 'stuck-machine') this.#stuck.add(id);
      else if (failure === 'clock-step') world.clockOffsets.set(id, amountMs);
      // A time service reaches one host after another.
      if (failure === 'clock-step' && victims === 'all') await this.#wait(this.#random() * 500);
    }
    if (failure === 'clock-step' && victims === 'all') world.clockOffsets.set('w1', amountMs);
    if (failure === 'rotting-disk') await this.#rotWhileFollowerIsDown(sick);
  }

  /** Nobody notices rot until an old entry is needed, as it is for a follower that was down. */
  async #rotWhileFollowerIsDown(sick: readonly string[]): Promise<void> {
    const world = this.#world;
    const leader = world.leader();
    const id = world.memberIds.find(
      (each) => !sick.includes(each) && each !== leader?.id,
    ) as string;
    const missedIndex = (leader?.cluster.node?.status().last ?? 0) + 2;
    this.#crash(id);
    await this.#wait(HEALTHY_MS);
    for (const each of sick)
      (world.disks.get(each) as MemoryDisk).failures.damagedIndex = missedIndex;
    await this.#start(id);
  }

  async #crashLeader(): Promise<void> {
    if (!this.#plan.crashesLeader) return;
    await this.#wait(SICK_MS / 2);
    const leader = this.#world.leader();
    if (leader === undefined) return;
    this.#crash(leader.id);
    await this.#wait(HEALTHY_MS);
    await this.#start(leader.id);
  }

  #crash(id: string): void {
    this.#note(`${id} crashes`);
    this.#crashed.push(id);
    this.#world.crash(id);
  }

  async #watch(): Promise<void> {
    for (let leftMs = SICK_MS; leftMs > 0; leftMs -= LOOK_MS) {
      await this.#wait(LOOK_MS);
      this.#look();
    }
  }

  #look(): void {
    const world = this.#world;
    for (const id of world.memberIds) {
      const backend = world.running.get(id)?.backend;
      if (backend === undefined || backend.obstacle !== undefined) this.#record(this.#unready, id);
    }
    const leader = world.leader()?.id;
    if (leader === undefined || leader === this.#leaders.at(-1)) return;
    this.#leaders.push(leader);
    this.#note(`${leader} leads`);
  }

  /** Resolves with the members that did not close in time. The sick ones close first. */
  async #closeAll(sick: readonly string[]): Promise<readonly string[]> {
    const world = this.#world;
    const open = new Set(sick);
    const closed = Promise.all(sick.map((id) => world.stop(id).then(() => open.delete(id))));
    await Promise.race([closed, this.#wait(LIMITS_MS.close)]);
    for (const id of [...world.running.keys()]) world.crash(id);
    return [...open];
  }

  async #start(id: string): Promise<void> {
    const machines = machinesOf(() => this.#stuck.has(id)) as OwnMachines;
    const { cluster } = await this.#world.start(id, machines);
    cluster.closed.catch(() => undefined);
  }

  #clusterOf(id: string): Application {
    return this.#world.running.get(id)?.cluster as unknown as Application;
  }

  #runs(id: string): boolean {
    return this.#world.running.get(id)?.cluster.signal.aborted === false;
  }

  #wait(ms: number): Promise<void> {
    return pause(this.clock, Math.ceil(ms), undefined);
  }

  #record(times: Map<string, number[]>, id: string): void {
    times.set(id, [...(times.get(id) ?? []), this.clock.now()]);
  }

  #note(line: string): void {
    this.trace.push(`${String(Math.round(this.clock.now())).padStart(6)} ${line}`);
  }
}
