// `createTestCluster`: the members and workers of `openCluster`, in one process and in memory.
import type { Cluster, ClusterOptions, OwnMachines } from '../../cluster/index.ts';
import { stderrLogger } from '../../cluster/internal.ts';
import type { Clock, Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { invalidOption, pause } from '../../host/index.ts';
import {
  ANYTHING,
  BOOLEAN,
  CLOCK,
  checkOptions,
  LOGGER,
  MAX_TIMER_MS,
  type Rules,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import { loadChecksum } from '../../lib/checksum.ts';
import { invalidArgument, wasClosed } from '../../lib/error-helpers.ts';
import { PausingClock } from '../../memory/index.ts';
import { ManualClock } from '../manual-clock.ts';
import { ClusterWorld } from './cluster-world.ts';

/** The options of `createTestCluster`. Those from `ClusterOptions` go to every member. */
export interface TestClusterOptions<M extends OwnMachines = OwnMachines>
  extends Pick<
    ClusterOptions<M>,
    | 'consistency'
    | 'lockTtlMs'
    | 'machines'
    | 'memoryBytes'
    | 'node'
    | 'readLeaseMs'
    | 'replaceAfterMs'
    | 'settings'
    | 'snapshotParts'
  > {
  /** The number of members, which are called `a`, `b`, `c` and so on. Default 3. */
  readonly size?: number | undefined;
  /** The number of workers, which are called `w1`, `w2` and so on. Default 0. */
  readonly workers?: number | undefined;
  /** With a `ManualClock`, each run is the same. Default: real time, less breakpoints. */
  readonly clock?: Clock | undefined;
  /** Gets the lines of all processes, each with the field `process`. Default: stderr. */
  readonly logger?: Logger | undefined;
  /** Decides election timeouts and other jitter. Default 1. */
  readonly seed?: number | undefined;
}

/** A member or a worker: its `Cluster`, its name, or the place of a member in `members`. */
export type TestProcessName = { readonly signal: AbortSignal } | string | number;

/** The options of `TestCluster.start`. */
export interface TestStartOptions<M extends OwnMachines> {
  /** The code of a new release. Default: what the process had before. */
  readonly machines?: M | undefined;
  /** True: the member has lost its disk. Default false. */
  readonly emptyDisk?: boolean | undefined;
}

/**
 * Members and workers in memory. The methods that return a promise move a `ManualClock` as far as
 * they need. For the calls of a `Cluster`, use `clock.run`.
 */
export interface TestCluster<M extends OwnMachines = OwnMachines> extends AsyncDisposable {
  /** `start` puts the new `Cluster` in the place of the one that has ended. */
  readonly members: readonly Cluster<M>[];
  readonly workers: readonly Cluster<M>[];
  /** Waits for a leader that is not isolated. Rejects with ERR_NO_LEADER after 30 seconds. */
  leader(): Promise<Cluster<M>>;
  /** Closes a process, as a release does. A leader transfers leadership first. */
  stop(process: TestProcessName): Promise<void>;
  /** Ends a process at once, like `kill -9`. Its disk keeps what it had stored. */
  crash(process: TestProcessName): Promise<void>;
  /**
   * Starts a process that has ended. Like `openCluster`, it waits for no other, and rejects if the
   * code cannot open the disk. Rejects with ERR_INVALID_OPTION if the process runs.
   */
  start<N extends OwnMachines = M>(
    process: TestProcessName,
    options?: TestStartOptions<N>,
  ): Promise<Cluster<N>>;
  /** Cuts a process off from all others, also after a restart. */
  isolate(process: TestProcessName): void;
  /** Ends the isolation of one process, or of all. */
  heal(process?: TestProcessName): void;
  /** Stops all processes. */
  close(): Promise<void>;
}

const MAX_MEMBERS = 9;
const MAX_WORKERS = 1000;
const PAUSE_STEP_MS = 300;
const LEADER_MS = 30_000;
const LOOK_MS = 5;
const CLOSING_MS = 600_000;
const RULES: Rules = {
  size: wholeNumber(1, MAX_MEMBERS),
  workers: wholeNumber(0, MAX_WORKERS),
  clock: CLOCK,
  logger: LOGGER,
  seed: wholeNumber(0),
  machines: ANYTHING,
  memoryBytes: ANYTHING,
  node: ANYTHING,
  consistency: ANYTHING,
  lockTtlMs: ANYTHING,
  readLeaseMs: ANYTHING,
  replaceAfterMs: ANYTHING,
  settings: ANYTHING,
  snapshotParts: ANYTHING,
};

/**
 * Starts the members and workers that `openCluster` would, without a port or a file. They compare,
 * repair and upgrade their machines as they do in production. Resolves when all are ready, with `a`
 * as the leader. Rejects with ERR_INVALID_OPTION.
 *
 * ```ts
 * import { defineMachine } from 'coxswain';
 * import { createTestCluster } from 'coxswain/testkit';
 *
 * const Counter = defineMachine({
 *   state: () => ({ count: 0 }),
 *   commands: { add: (counter) => ++counter.count },
 * });
 * const cluster = await createTestCluster({ size: 3, machines: { counter: Counter } });
 * await cluster.members[0]?.machines.counter.add();
 * await cluster.crash(await cluster.leader());
 * console.log(await (await cluster.leader()).machines.counter.add()); // 2
 * await cluster.close();
 * ```
 *
 * @category Main API
 */
export async function createTestCluster<M extends OwnMachines = Record<never, never>>(
  options: TestClusterOptions<M> = {},
): Promise<TestCluster<M>> {
  checkOptions('createTestCluster', options, RULES);
  const cluster = new MemoryTestCluster<M>(options);
  try {
    await cluster.open();
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

// The methods are bound, so that `const { members, crash } = await createTestCluster()` works.
class MemoryTestCluster<M extends OwnMachines> implements TestCluster<M> {
  readonly members: Cluster<M>[] = [];
  readonly workers: Cluster<M>[] = [];
  readonly #clock: Clock;
  readonly #world: ClusterWorld;
  /** By process: the code of its last start. */
  readonly #code = new Map<string, OwnMachines>();
  readonly #names = new WeakMap<object, string>();
  readonly #starting = new Map<string, Promise<unknown>>();
  #isClosed = false;

  constructor(options: TestClusterOptions<M>) {
    const {
      clock,
      logger = stderrLogger,
      machines = {},
      seed = 1,
      size = 3,
      workers = 0,
      ...given
    } = options;
    // The wall clock goes on during a pause.
    const node =
      clock === undefined ? { maxClockOffsetMs: MAX_TIMER_MS, ...given.node } : given.node;
    this.#clock = clock ?? new PausingClock(PAUSE_STEP_MS);
    this.#world = new ClusterWorld({
      size,
      workers,
      clock: this.#clock,
      logger,
      seed,
      member: { ...given, node },
    });
    for (const id of [...this.#world.memberIds, ...this.#world.workerIds])
      this.#code.set(id, machines);
  }

  async open(): Promise<void> {
    const { memberIds, workerIds } = this.#world;
    const loading = loadChecksum();
    // Loading takes real time, which must not pass on a clock that the test is moving.
    if (this.#clock instanceof ManualClock) this.#clock.holdUntil(loading);
    await loading;
    for (const id of memberIds) await this.#open(id);
    const [first] = this.members;
    const hasLeader = () => {
      if (this.#world.leader() === undefined) first?.node?.campaign();
      return this.#world.leader();
    };
    await this.#run(this.#until(hasLeader));
    await this.#run(Promise.all(this.members.map((member) => member.ready())));
    for (const id of workerIds) await this.#open(id);
    await this.#run(Promise.all(this.workers.map((worker) => worker.ready())));
  }

  readonly leader = async (): Promise<Cluster<M>> =>
    (await this.#run(this.#until(() => this.#world.leader()))).cluster as Cluster<M>;

  readonly stop = async (process: TestProcessName): Promise<void> =>
    this.#run(this.#world.stop(this.#idOf('stop', process)));

  readonly crash = async (process: TestProcessName): Promise<void> =>
    this.#world.crash(this.#idOf('crash', process));

  readonly start = async <N extends OwnMachines = M>(
    process: TestProcessName,
    options: TestStartOptions<N> = {},
  ): Promise<Cluster<N>> => {
    const id = this.#idOf('start', process);
    checkOptions('start', options, { machines: ANYTHING, emptyDisk: BOOLEAN });
    if (this.#isClosed) throw wasClosed('the test cluster');
    const earlier = this.#world.running.get(id)?.cluster;
    if (earlier?.signal.aborted === false || this.#starting.has(id)) {
      throw invalidArgument(`start: ${id} is running. Stop it or crash it first`);
    }
    if (options.emptyDisk === true && !this.#world.memberIds.includes(id)) {
      throw invalidArgument(`start: ${id} is a worker, which has no disk`);
    }
    const restart = async () => {
      await this.#world.stop(id);
      if (options.emptyDisk === true) this.#world.disks.delete(id);
      return this.#open(id, options.machines);
    };
    const starting = restart().finally(() => this.#starting.delete(id));
    this.#starting.set(id, starting);
    return (await this.#run(starting)) as Cluster<N>;
  };

  readonly isolate = (process: TestProcessName): void =>
    this.#world.isolate(this.#idOf('isolate', process));

  readonly heal = (process?: TestProcessName): void =>
    this.#world.heal(process === undefined ? undefined : this.#idOf('heal', process));

  readonly close = async (): Promise<void> => {
    this.#isClosed = true;
    const started = Promise.allSettled(this.#starting.values());
    await this.#run(started.then(() => this.#world.close()));
  };

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #open(id: string, machines = this.#code.get(id) as OwnMachines): Promise<unknown> {
    const { memberIds, workerIds } = this.#world;
    const cluster = (await this.#world.start(id, machines)).cluster as Cluster<M>;
    this.#code.set(id, machines);
    this.#names.set(cluster, id);
    if (memberIds.includes(id)) this.members[memberIds.indexOf(id)] = cluster;
    else this.workers[workerIds.indexOf(id)] = cluster;
    return cluster;
  }

  #idOf(call: string, process: TestProcessName): string {
    const byPlace = typeof process === 'number' ? this.#world.memberIds[process] : undefined;
    const id =
      typeof process === 'string' ? process : (byPlace ?? this.#names.get(process as object));
    if (id !== undefined && this.#code.has(id)) return id;
    const accepted = `one of members or workers, or its name: ${[...this.#code.keys()].join(', ')}`;
    throw invalidOption(`${call}: process`, process, accepted);
  }

  async #until<T>(find: () => T | undefined): Promise<T> {
    const clock = this.#clock;
    for (const dueMs = clock.now() + LEADER_MS; clock.now() < dueMs && !this.#isClosed;) {
      const found = find();
      if (found !== undefined) return found;
      await pause(clock, LOOK_MS, undefined);
    }
    const message = `no member has become the leader within ${LEADER_MS} ms`;
    throw this.#isClosed
      ? wasClosed('the test cluster')
      : new CoxswainError('ERR_NO_LEADER', message);
  }

  #run<T>(work: Promise<T>): Promise<T> {
    return this.#clock instanceof ManualClock ? this.#clock.run(work, CLOSING_MS) : work;
  }
}
