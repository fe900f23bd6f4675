// A whole cluster in one process, for tests, examples and a first look.
import type { Clock, Logger, MachineCodec, MemberId, StateMachine } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import {
  checkInteger,
  checkObject,
  invalidOption,
  isThenable,
  systemClock,
} from '../host/index.ts';
import { checkKnown, MAX_TIMER_MS } from '../lib/check-arguments.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import {
  type Limits,
  type NodeStatus,
  RaftNode,
  type RaftNodeOptions,
  type SessionLimits,
  type SnapshotSettings,
  type StallLimits,
} from '../node/index.ts';
import { MemoryNetwork } from './memory-network.ts';
import { MemoryStorage } from './memory-storage.ts';
import { PausingClock } from './pausing-clock.ts';

/**
 * The options of `createMemoryCluster`.
 *
 * @category In-memory cluster
 */
export interface MemoryClusterOptions<C, R, Q = never, A = never, M = StateMachine<C, R, Q, A>>
  extends Pick<
    RaftNodeOptions<C, R, Q, A>,
    'lease' | 'maxClockOffsetMs' | 'trace' | 'verifyContinuously'
  > {
  /** The number of members, from 1 to 26. Default 3. */
  readonly size?: number;
  /**
   * Creates the state machine of a member, as in `() => KvMachine.create()`. It is called at the
   * start and at every restart, and must return a new machine each time.
   */
  readonly stateMachine: (
    id: MemberId,
  ) => (M & StateMachine<C, R, Q, A>) | PromiseLike<M & StateMachine<C, R, Q, A>>;
  readonly codec?: MachineCodec<C, R>;
  /** Default 20: all members are in one process. */
  readonly heartbeatMs?: number;
  /** Default [150, 300]. */
  readonly electionTimeoutMs?: readonly [min: number, max: number];
  readonly requestTimeoutMs?: number;
  readonly limits?: Partial<Limits>;
  readonly sessions?: Partial<SessionLimits>;
  readonly snapshot?: Partial<SnapshotSettings>;
  /**
   * Default 10,000 ms each. Members that share one event loop stall together, so nobody could take
   * over.
   */
  readonly stall?: Partial<StallLimits>;
  readonly verifyEveryEntries?: number;
  /** The seed of every random choice, a whole number below 2^32. Default 1. */
  readonly seed?: number;
  /**
   * Default: a clock that stops while the process is paused, so that a pause causes no
   * election and no timeout. If `stall.loopMs` is given, the default is `systemClock`.
   */
  readonly clock?: Clock;
  /** Default: warnings and errors go to stderr. */
  readonly logger?: Logger;
  readonly checkInvariants?: boolean;
}

/**
 * A whole cluster in one process, for tests and examples. `createMemoryCluster` creates it. `M` is
 * the type of the state machine.
 *
 * @category In-memory cluster
 */
export class MemoryCluster<C, R, Q = never, A = never, M = StateMachine<C, R, Q, A>>
  implements AsyncDisposable
{
  readonly network: MemoryNetwork;
  readonly #ids: MemberId[];
  readonly #first: readonly MemberId[];
  readonly #options: MemoryClusterOptions<C, R, Q, A, M>;
  readonly #clock: Clock;
  readonly #storages = new Map<MemberId, MemoryStorage>();
  readonly #nodes = new Map<MemberId, RaftNode<C, R, Q, A>>();
  readonly #machines = new Map<MemberId, M>();
  #starts = 0;

  /** Use `createMemoryCluster`. */
  constructor(options: MemoryClusterOptions<C, R, Q, A, M>, ids: readonly MemberId[]) {
    const { clock = defaultClock(options), seed = 1 } = options;
    this.#options = options;
    this.#clock = clock;
    this.#ids = [...ids];
    this.#first = [...ids];
    this.network = new MemoryNetwork({ seed, clock });
    for (const id of ids) this.#storages.set(id, new MemoryStorage());
  }

  /** The ids of the first members, followed by those that joined. */
  get ids(): readonly MemberId[] {
    return this.#ids;
  }

  /** The running members, in the order of `ids`. */
  get nodes(): readonly RaftNode<C, R, Q, A>[] {
    return this.ids.flatMap((id) => (this.#runs(id) ? this.node(id) : []));
  }

  /**
   * The node of a member, even if it has stopped by itself. Throws for a member that `stop` has
   * stopped.
   */
  node(id: MemberId): RaftNode<C, R, Q, A> {
    const node = this.#nodes.get(id);
    if (node === undefined) throw invalidMember(id, 'that runs');
    return node;
  }

  /** The state machine of a running member, as the host sees it. */
  machine(id: MemberId): M {
    const machine = this.#machines.get(id);
    if (machine === undefined) throw invalidMember(id, 'that runs');
    return machine;
  }

  /**
   * Waits until one of the running members leads in the highest term that any of them has seen.
   * Rejects with ERR_TIMEOUT after `timeoutMs`, by default 10,000.
   */
  async leader(options: { timeoutMs?: number } = {}): Promise<RaftNode<C, R, Q, A>> {
    checkObject('leader: options', options);
    checkKnown('leader: ', options, ['timeoutMs']);
    const { timeoutMs = 10_000 } = options;
    checkInteger('leader: timeoutMs', timeoutMs, 0, MAX_TIMER_MS);
    return new Promise((resolve, reject) => {
      const nodes = this.nodes;
      const end = () => {
        cancel();
        for (const node of nodes) node.off('role', look);
      };
      const look = () => {
        const terms = nodes.map((node) => node.status().term);
        const found = nodes.find((node) => leadsIn(node.status(), Math.max(...terms)));
        if (found === undefined) return;
        end();
        resolve(found);
      };
      const cancel = this.#clock.after(timeoutMs, () => {
        end();
        reject(new CoxswainError('ERR_TIMEOUT', `no leader within ${timeoutMs} ms`));
      });
      for (const node of nodes) node.on('role', look);
      look();
    });
  }

  /** Starts a stopped member again, with its old storage and a new state machine. */
  async start(id: MemberId): Promise<RaftNode<C, R, Q, A>> {
    const storage = this.#storages.get(id);
    if (storage === undefined || this.#runs(id)) throw invalidMember(id, 'that is stopped');
    await this.#nodes.get(id)?.close();
    const isFirst = this.#first.includes(id);
    const bootstrap = this.#first.map((each) => ({ id: each, address: each }));
    return this.#open(id, storage, isFirst ? { bootstrap } : { join: true });
  }

  /**
   * Starts a member with an empty storage: a new one, or one that was stopped and removed. It waits
   * until a leader adds it.
   */
  async join(id: MemberId): Promise<RaftNode<C, R, Q, A>> {
    if (this.#runs(id)) throw invalidMember(id, 'that does not run');
    await this.#nodes.get(id)?.close();
    const storage = new MemoryStorage();
    this.#storages.set(id, storage);
    if (!this.ids.includes(id)) this.#ids.push(id);
    return this.#open(id, storage, { join: true });
  }

  #runs(id: MemberId): boolean {
    return this.#nodes.get(id)?.status().running ?? false;
  }

  async #open(
    id: MemberId,
    storage: MemoryStorage,
    beginning: Pick<RaftNodeOptions<C, R, Q, A>, 'bootstrap' | 'join'>,
  ): Promise<RaftNode<C, R, Q, A>> {
    const { size: _size, stall, stateMachine, seed = 1, ...rest } = this.#options;
    const created = stateMachine(id);
    const machine = (isThenable(created) ? await created : created) as M & StateMachine<C, R, Q, A>;
    const node = await RaftNode.open<C, R, Q, A>({
      heartbeatMs: 20,
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      // All members have the same wall clock, and a pause looks like a jump of that clock.
      maxClockOffsetMs: MAX_TIMER_MS,
      ...rest,
      clock: this.#clock,
      stall: typeof stall === 'object' ? { ...patient, ...stall } : (stall ?? patient),
      cluster: 'memory',
      id,
      address: id,
      ...beginning,
      stateMachine: machine,
      storage,
      transport: this.network.transport(id),
      seed: seed * 1000 + ++this.#starts,
    });
    this.#nodes.set(id, node);
    this.#machines.set(id, machine);
    return node;
  }

  /** Stops a member at once, without telling the others. Its storage is kept. */
  async stop(id: MemberId): Promise<void> {
    const node = this.node(id);
    this.#nodes.delete(id);
    this.#machines.delete(id);
    await node.close({ signal: AbortSignal.abort() });
  }

  async close(): Promise<void> {
    // No member is left that could use a released lock.
    const signal = AbortSignal.abort();
    await Promise.all([...this.#nodes.values()].map((node) => node.close({ signal })));
    this.#nodes.clear();
    this.#machines.clear();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

const known = [
  'size',
  'stateMachine',
  'codec',
  'heartbeatMs',
  'electionTimeoutMs',
  'requestTimeoutMs',
  'limits',
  'sessions',
  'snapshot',
  'stall',
  'seed',
  'clock',
  'logger',
  'checkInvariants',
  'verifyEveryEntries',
  'verifyContinuously',
  'lease',
  'maxClockOffsetMs',
  'trace',
];
const ELECTION_TIMEOUT_MS = [150, 300] as const;
/** A vote takes up to six turns of the event loop, and the process may be paused before each. */
const STEPS_PER_TIMEOUT = 6;
const patient: StallLimits = { storeMs: 10_000, applyMs: 10_000, loopMs: 10_000 };

/**
 * Creates a cluster with the members `a`, `b`, `c` and so on, and starts them all.
 *
 * ```ts
 * import { createMemoryCluster } from 'coxswain';
 * import { KvMachine } from 'coxswain/kv';
 *
 * const cluster = await createMemoryCluster({ stateMachine: () => KvMachine.create() });
 * await cluster.stop((await cluster.leader()).id);
 * console.log((await cluster.leader()).id); // another member has taken over
 * await cluster.close();
 * ```
 *
 * @category Building blocks
 */
export function createMemoryCluster<C, R, A, M = StateMachine<C, R, void, A>>(
  options: MemoryClusterOptions<C, R, void, A, M> & {
    // Without this overload, `query()` without a parameter would leave `read()` without a type.
    readonly stateMachine: (id: MemberId) => { query(): A | PromiseLike<A> };
  },
): Promise<MemoryCluster<C, R, void, A, M>>;
/** The same for state machines that are created asynchronously. */
export function createMemoryCluster<C, R, A, M = StateMachine<C, R, void, A>>(
  options: Omit<MemoryClusterOptions<C, R, void, A, M>, 'stateMachine'> & {
    readonly stateMachine: (
      id: MemberId,
    ) => PromiseLike<M & StateMachine<C, R, void, A> & { query(): A | PromiseLike<A> }>;
  },
): Promise<MemoryCluster<C, R, void, A, M>>;
/** Creates a cluster with the members `a`, `b`, `c` and so on, and starts them all. */
export function createMemoryCluster<C, R, Q = never, A = never, M = StateMachine<C, R, Q, A>>(
  options: MemoryClusterOptions<C, R, Q, A, M>,
): Promise<MemoryCluster<C, R, Q, A, M>>;
/** Creates a cluster whose state machines are created asynchronously. */
export function createMemoryCluster<C, R, Q = never, A = never, M = StateMachine<C, R, Q, A>>(
  options: Omit<MemoryClusterOptions<C, R, Q, A, M>, 'stateMachine'> & {
    // Without this overload, `M` would be inferred as the promise.
    readonly stateMachine: (id: MemberId) => PromiseLike<M & StateMachine<C, R, Q, A>>;
  },
): Promise<MemoryCluster<C, R, Q, A, M>>;
export async function createMemoryCluster<C, R, Q, A, M>(
  options: MemoryClusterOptions<C, R, Q, A, M>,
): Promise<MemoryCluster<C, R, Q, A, M>> {
  checkObject('options', options);
  checkKnown('', options, known);
  const { size = 3, seed = 1, stateMachine } = options;
  if (typeof stateMachine !== 'function') {
    throw invalidOption('stateMachine', stateMachine, 'a function that makes one for each member');
  }
  checkInteger('size', size, 1, 26);
  checkInteger('seed', seed, 0, 2 ** 32 - 1);
  const ids = Array.from({ length: size }, (_, at) => String.fromCharCode(97 + at));
  const cluster = new MemoryCluster(options, ids);
  try {
    for (const id of ids) await cluster.start(id);
  } catch (cause) {
    await cluster.close();
    throw cause;
  }
  return cluster;
}

/** The options have not been checked yet. */
function defaultClock({
  electionTimeoutMs,
  stall,
}: Pick<MemoryClusterOptions<unknown, unknown>, 'electionTimeoutMs' | 'stall'>): Clock {
  if (stall?.loopMs !== undefined) return systemClock;
  const timeoutMs = Number(electionTimeoutMs?.[0]) || ELECTION_TIMEOUT_MS[0];
  return new PausingClock(timeoutMs / STEPS_PER_TIMEOUT);
}

function leadsIn({ role, term }: NodeStatus, highest: number): boolean {
  return role === 'leader' && term === highest;
}

function invalidMember(id: MemberId, accepted: string): CoxswainError {
  const message = `member is ${JSON.stringify(id)}; accepted: one ${accepted}`;
  return invalidArgument(message);
}
