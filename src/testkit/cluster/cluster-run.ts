// One simulated life of a cluster: callers that never stop, releases forwards and back, and faults.
// A seed decides all of it. It judges nothing, but records what a judge needs.
import type { Cluster, OwnMachines } from '../../cluster/index.ts';
import type { Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause } from '../../host/index.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import { createPrng, nextFloat } from '../../lib/prng.ts';
import { MachineError } from '../../machines/index.ts';
import { ManualClock } from '../manual-clock.ts';
import { ClusterWorld } from './cluster-world.ts';

/** What can happen to the processes of `simulateCluster`, besides a rolling release. */
export type ClusterFault =
  'crash' | 'partition' | 'lost-disk' | 'snapshot' | 'election' | 'rollback';

/** What the workload of `simulateCluster` knows about the call that it is about to make. */
export interface WorkloadContext {
  /** Is different for each call of a run, and counts from 1. */
  readonly id: number;
  /** The place in `releases` of the code that the calling process runs. */
  readonly release: number;
  /** A number from 0 to below 1, which the seed decides. */
  readonly random: () => number;
}

/** One call of the workload, and what its caller was told. */
export interface SimulatedCall {
  readonly id: number;
  readonly process: string;
  /** `threw` is for an error of your command. After `unknown`, it may or may not be applied. */
  readonly outcome: 'confirmed' | 'threw' | 'not-applied' | 'unknown';
  /** What the workload has resolved with, or its error. */
  readonly value: unknown;
  readonly startMs: number;
  readonly endMs: number;
}

/** A step of a simulated cluster's operator, a fault, or a warning or an error in a log. */
export interface SimulatedEvent {
  readonly atMs: number;
  readonly process: string;
  readonly kind:
    | Exclude<ClusterFault, 'rollback'>
    | 'stop'
    | 'start'
    | 'refused'
    | 'heal'
    | 'warn'
    | 'error';
  /** For `start` and `refused`: the place of the code in `releases`. */
  readonly release?: number;
  /** The machine that a line of the log is about. */
  readonly machine?: string;
  readonly message?: string;
}

export interface RunPlan {
  readonly seed: number;
  readonly size: number;
  readonly workers: number;
  readonly releases: number;
  readonly faults: readonly ClusterFault[];
  /** The number of faults in each release, on average. */
  readonly faultsPerRelease: number;
  readonly codeOf: (release: number, process: string) => OwnMachines;
  readonly workload: (machines: never, context: WorkloadContext) => unknown;
}

const CALLERS = 3;
const THINKING_MS = 200;
const READY_MS = 8000;
const LOOK_MS = 20;
const DELAY_MS = [1, 6] as const;
const MEMBER = {
  replaceAfterMs: 1500,
  node: { snapshot: { keepEntries: 5, keepBytes: 1 }, requestTimeoutMs: 4000 },
};

export class ClusterRun {
  readonly clock: ManualClock = new ManualClock();
  readonly world: ClusterWorld;
  readonly calls: SimulatedCall[] = [];
  readonly events: SimulatedEvent[] = [];
  /** By process: the release of its last start. */
  readonly releaseOf: Map<string, number> = new Map();
  readonly random: () => number;
  readonly #plan: RunPlan;
  /** The processes that a step is working on. */
  readonly #busy = new Set<string>();
  readonly #pending = new Set<Promise<unknown>>();
  #isCalling = false;
  #lastCall = 0;

  constructor(plan: RunPlan) {
    const { seed, size, workers } = plan;
    const prng = createPrng(seed, 0x636c);
    const line = (kind: 'warn' | 'error') => (fields: object, message: string) => {
      const { machine, process } = fields as { machine?: string; process: string };
      this.#note(process, kind, { message, ...(machine !== undefined && { machine }) });
    };
    const logger: Logger = { debug() {}, info() {}, warn: line('warn'), error: line('error') };
    this.#plan = plan;
    this.random = () => nextFloat(prng);
    this.world = new ClusterWorld({
      size,
      workers,
      seed,
      logger,
      clock: this.clock,
      member: MEMBER,
    });
    this.world.network.delayMs = DELAY_MS;
  }

  get processes(): readonly string[] {
    return [...this.world.memberIds, ...this.world.workerIds];
  }

  /** Goes through all releases while calls go on, and ends with every process running. */
  async play(): Promise<void> {
    const { faults, releases } = this.#plan;
    for (const id of this.processes) await this.#start(id, 0);
    await Promise.all(this.processes.map((id) => this.#untilReady(id)));
    this.#isCalling = true;
    for (let left = CALLERS; left > 0; left--) this.#track(this.#call());
    await this.#rest(500);
    for (let release = Math.min(1, releases - 1); release < releases; release++) {
      if (faults.includes('rollback') && release > 0 && this.random() < 0.3) {
        const some = this.#shuffled().slice(0, 1 + Math.floor(this.random() * this.#plan.size));
        await this.#roll(some, release);
        await this.#roll(some.reverse(), release - 1);
      }
      await this.#roll(this.#shuffled(), release);
      await this.#rest(1500);
    }
    this.#isCalling = false;
    while (this.#pending.size > 0) await Promise.all(this.#pending);
    for (const id of this.processes) if (!this.#runs(id)) await this.#start(id, releases - 1);
    await Promise.all(this.processes.map((id) => this.#untilReady(id)));
  }

  /** Stops a process as a release does, starts it with this code, and waits until it is ready. */
  async deploy(id: string, release: number, downMs: number = 0): Promise<void> {
    await this.#exclusively(id, async () => {
      this.#note(id, 'stop');
      await this.world.stop(id);
      await this.wait(downMs);
      await this.#start(id, release);
    });
    await this.#untilReady(id);
  }

  wait(ms: number): Promise<void> {
    return pause(this.clock, Math.ceil(ms), undefined);
  }

  clusterOf(id: string): Cluster<OwnMachines> | undefined {
    return this.#runs(id) ? this.world.running.get(id)?.cluster : undefined;
  }

  async #roll(ids: readonly string[], release: number): Promise<void> {
    const { faults, faultsPerRelease } = this.#plan;
    const kinds = faults.filter((fault) => fault !== 'rollback');
    for (const id of ids) {
      for (
        let left = faultsPerRelease / this.processes.length;
        left > 0 && kinds.length > 0;
        left--
      ) {
        if (this.random() < left) this.#track(this.#strike(this.#pick(kinds), release));
      }
      await this.deploy(id, release, this.random() ** 4 * 2500);
      await this.#rest(900);
    }
  }

  async #strike(fault: Exclude<ClusterFault, 'rollback'>, release: number): Promise<void> {
    await this.#rest(2000);
    const { world } = this;
    const leader = world.leader();
    const ids = fault === 'crash' || fault === 'partition' ? this.processes : world.memberIds;
    const id = leader !== undefined && this.random() < 0.3 ? leader.id : this.#pick(ids);
    const node = this.clusterOf(id)?.node;
    if (this.#busy.has(id) || !this.#runs(id)) return;
    if (fault === 'lost-disk' && !this.#canLoseDisk()) return;
    this.#note(id, fault);
    if (fault === 'snapshot') await node?.takeSnapshot().catch(() => undefined);
    else if (fault === 'election') {
      await leader?.cluster.node?.transferLeadership(id).catch(() => undefined);
    } else if (fault === 'partition') {
      world.isolate(id);
      await this.#rest(4000);
      world.heal(id);
      this.#note(id, 'heal');
    } else {
      await this.#exclusively(id, async () => {
        world.crash(id);
        if (fault === 'lost-disk') world.disks.delete(id);
        await this.#rest(4000);
        // A platform starts whatever is being deployed.
        await this.#start(id, this.random() < 0.3 ? release : (this.releaseOf.get(id) ?? 0));
      });
    }
  }

  /** Two lost stores may be a majority, which only a backup survives. */
  #canLoseDisk(): boolean {
    const isFirst = !this.events.some(({ kind }) => kind === 'lost-disk');
    return isFirst && this.world.memberIds.length > 2;
  }

  /** If the code is refused, the operator tries the nearest other release. */
  async #start(id: string, wanted: number): Promise<void> {
    const all = Array.from(
      { length: Math.max(this.#plan.releases, wanted + 1) },
      (_, release) => release,
    );
    const distance = (release: number) => Math.abs(release - wanted - 0.25);
    let failure: unknown;
    for (const release of all.sort((one, other) => distance(one) - distance(other))) {
      try {
        const { cluster } = await this.world.start(id, this.#plan.codeOf(release, id));
        // A member stops when it is sent a version that its code lacks.
        cluster.closed.catch((error) => this.#note(id, 'error', { message: messageOf(error) }));
        this.releaseOf.set(id, release);
        return this.#note(id, 'start', { release });
      } catch (error) {
        if (!(error instanceof CoxswainError && error.code === 'ERR_VERSION_UNSUPPORTED'))
          throw error;
        this.#note(id, 'refused', { release, message: messageOf(error) });
        failure = error;
      }
    }
    throw failure;
  }

  async #untilReady(id: string): Promise<void> {
    const isReady = () =>
      !this.#runs(id) || this.world.running.get(id)?.backend?.member.obstacle === undefined;
    for (let leftMs = READY_MS; leftMs > 0 && !isReady(); leftMs -= LOOK_MS)
      await this.wait(LOOK_MS);
  }

  async #call(): Promise<void> {
    while (this.#isCalling) {
      await this.#rest(THINKING_MS);
      const process = this.#pick(this.processes);
      const cluster = this.clusterOf(process);
      if (cluster === undefined || this.#busy.has(process)) continue;
      const context = {
        id: ++this.#lastCall,
        release: this.releaseOf.get(process) ?? 0,
        random: this.random,
      };
      const startMs = this.clock.now();
      const record = (outcome: SimulatedCall['outcome'], value: unknown) =>
        this.calls.push({
          id: context.id,
          process,
          outcome,
          value,
          startMs,
          endMs: this.clock.now(),
        });
      const call = (async () => this.#plan.workload(cluster.machines as never, context))().then(
        (value) => record('confirmed', value),
        (error) => record(outcomeOf(error), error),
      );
      this.#track(call);
      // A call that waits must not stop the load on the other processes.
      await Promise.race([call, this.wait(THINKING_MS)]);
    }
  }

  async #exclusively(id: string, work: () => Promise<void>): Promise<void> {
    while (this.#busy.has(id)) await this.wait(LOOK_MS);
    this.#busy.add(id);
    await work().finally(() => this.#busy.delete(id));
  }

  #runs(id: string): boolean {
    return this.world.running.get(id)?.cluster.signal.aborted === false;
  }

  /** A failure stays pending, so `play` rejects with it. */
  #track(work: Promise<unknown>): void {
    this.#pending.add(work);
    work.then(
      () => this.#pending.delete(work),
      () => undefined,
    );
  }

  #note(process: string, kind: SimulatedEvent['kind'], more: Partial<SimulatedEvent> = {}): void {
    this.events.push({ atMs: this.clock.now(), process, kind, ...more });
  }

  #rest(mostMs: number): Promise<void> {
    return this.wait(this.random() * mostMs);
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.random() * items.length)] as T;
  }

  #shuffled(): string[] {
    const keyed = this.processes.map((id) => [this.random(), id] as const);
    return keyed.sort(([one], [other]) => one - other).map(([, id]) => id);
  }
}

export function outcomeOf(error: unknown): SimulatedCall['outcome'] {
  if (error instanceof MachineError || !(error instanceof CoxswainError)) return 'threw';
  return error.outcome === 'not-applied' ? 'not-applied' : 'unknown';
}
