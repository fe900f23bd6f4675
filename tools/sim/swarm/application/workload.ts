// What each process does with the features of the plan. It only records what happens.
import type { Cluster, HandlerContext, OwnMachines } from '../../../../src/cluster/index.ts';
import type { ReadOptions } from '../../../../src/contracts/index.ts';
import { CoxswainError } from '../../../../src/errors.ts';
import { whenAborted } from '../../../../src/host/index.ts';
import {
  type Addition,
  type Call,
  failureOf,
  type History,
  NEVER,
  type Turn,
  type Undo,
} from '../history.ts';
import type { Environment } from '../world/environment.ts';
import type { HostProcess } from '../world/host-process.ts';
import { callBilling, consumeInvoices } from './billing.ts';
import { callsOf } from './machines.ts';
import { REFUSAL, type ShopCalls } from './shop.ts';
import { WritingJobs } from './writing-jobs.ts';

/** The pause between two writes of a process. Other calls take multiples of it. */
const PAUSES_MS = { sick: 800, calm: 2500, rare: 12_000 };
const TIMERS_MS = [2000, 15_000, 30_000];
/** It outlasts an idle time, in which no other timer fires and moves log time on. */
const LONG_TIMER_MS = 60_000;
const HANDLERS_MS = [10, 10, 500, 6000, 14_000];
const JOB_EVERY_MS = 5000;
/** Turns are long enough for a queue to form. */
const TURN_MS = 500;
const LONG_TURNS_MS = [TURN_MS, 25_000];
/** The pause between two calls during a rush, and between two looks for one. */
const RUSH_MS = { during: 12, before: 100 };
const BY_LEASE = { consistency: 'lease' } as const;
const TTL_MS = 20_000;
/** With these errors, a call of the simulation would test nothing. */
const MISTAKES: readonly CoxswainError['code'][] = [
  'ERR_INVALID_OPTION',
  'ERR_COMMAND_ENCODING',
  'ERR_COMMAND_TOO_LARGE',
];

export class Workload {
  readonly #process: HostProcess;
  readonly #world: Environment;
  readonly #history: History;
  readonly #cluster: Cluster<OwnMachines>;

  /** The process must have opened its cluster. */
  constructor(process: HostProcess) {
    this.#process = process;
    this.#world = process.world;
    this.#history = process.world.history;
    this.#cluster = process.cluster as Cluster<OwnMachines>;
  }

  start(): void {
    const world = this.#world;
    const { counter, shop, tally } = callsOf(this.#cluster);
    void this.#repeat(1, () => this.#write());
    void this.#repeat(2, () => this.#read());
    if (shop) void this.#repeat(2, () => this.order());
    if (tally) void this.#repeat(5, () => this.#count('tally', tally.add()));
    if (counter && this.#process.host.isMember) {
      const add = async () => (await counter.propose(1)).result;
      void this.#repeat(5, () => this.#count('counter', add()));
    }
    if (shop && world.has('live-query')) void this.#watch(shop);
    if (world.has('ttl')) void this.#repeat(2, () => this.#letExpire());
    if (world.has('ttl')) void this.#repeat(8, () => this.#undoOverride());
    if (world.has('locks')) this.#takeLocks();
    if (world.has('jobs')) {
      this.#runJob();
      const jobs = new WritingJobs(this.#process);
      jobs.schedule();
      void this.#repeat(6, () => jobs.runOnce());
    }
    if (world.has('outbox')) this.#consume();
    if (world.has('billing')) {
      consumeInvoices(this.#process);
      void this.#repeat(1, () => callBilling(this.#process));
    }
    if (world.has('read-leases')) void this.#rush(shop);
  }

  async order(
    delayMs = this.#world.has('long-timers') ? LONG_TIMER_MS : this.#pick(TIMERS_MS),
  ): Promise<void> {
    const order = {
      id: `o${this.#history.calls.length}`,
      delayMs: this.#world.has('timers') ? delayMs : undefined,
      message: this.#world.has('outbox') ? this.#pick(['charge', 'email'] as const) : undefined,
      isRefused: this.#process.loop.random() < 0.1,
    };
    const { shop } = callsOf(this.#cluster);
    if (shop) await this.#record('order', order.id, shop.order(order));
  }

  #write(): Promise<void> {
    const id = `k${this.#history.calls.length}`;
    return this.#record('write', id, this.#cluster.keys('work').set(id, id));
  }

  /** Reads the latest key that was confirmed to any process. */
  async #read(options?: ReadOptions): Promise<void> {
    const id = this.#history.confirmed('write').at(-1)?.id;
    if (id !== undefined)
      await this.#record('read', id, this.#cluster.keys('work').get(id, options));
  }

  async #readOrder(shop: ShopCalls): Promise<void> {
    const id = this.#history.confirmed('order').at(-1)?.id;
    if (id !== undefined) await this.#record('read', id, shop.place(id, BY_LEASE));
  }

  /** It waits for no answer, since a read that hangs must not keep back one that would be stale. */
  async #rush(shop: ShopCalls | undefined): Promise<void> {
    const process = this.#process;
    const call = () => {
      const isOrder = shop !== undefined && process.loop.random() < 0.5;
      if (process.loop.random() < 0.15) return isOrder ? this.order() : this.#write();
      return isOrder ? this.#readOrder(shop) : this.#read(BY_LEASE);
    };
    while (!this.#cluster.signal.aborted) {
      const isRush = this.#world.now < this.#world.rushUntilMs;
      if (isRush) void call().catch(ignoreFailedCall);
      await process.wait(RUSH_MS[isRush ? 'during' : 'before']);
    }
  }

  async #record(kind: Call['kind'], id: string, result: Promise<unknown>): Promise<void> {
    const call: Call = { kind, id, ...this.#beginning(), outcome: 'unknown' };
    this.#history.calls.push(call);
    try {
      call.outcome = (await result) === undefined && kind === 'read' ? 'absent' : 'confirmed';
    } catch (error) {
      const { message, outcome } = error as CoxswainError;
      if (outcome === 'not-applied' || message.includes(REFUSAL)) call.outcome = 'refused';
      else throw error;
    } finally {
      call.endMs = this.#world.now;
    }
  }

  async #count(machine: Addition['machine'], result: Promise<number>): Promise<void> {
    const { additions } = this.#history;
    const addition: Addition = { machine };
    additions.push(addition);
    const count = await result;
    addition.answer = { count, calls: additions.filter((each) => each.machine === machine).length };
  }

  /** Looks at a key shortly before its time to live ends, and some time after. */
  async #letExpire(): Promise<void> {
    const world = this.#world;
    const keys = this.#cluster.keys('expiring');
    const { host, startMs } = this.#beginning();
    const id = `${host}-${Math.round(startMs)}`;
    await keys.set(id, 1, { ttlMs: TTL_MS });
    const set = { startMs, endMs: world.now };
    // Neither an undo nor a write with `keepTtl` may move the deadline.
    const detour = this.#pick(['none', 'undo', 'keepTtl'] as const);
    if (detour === 'keepTtl') await keys.update(id, 2, { keepTtl: true });
    if (detour === 'undo') {
      await keys.set(id, 1);
      await keys.rollback(id, 1);
    }
    for (const waitMs of [0.75 * TTL_MS, 0.6 * TTL_MS]) {
      await this.#process.wait(waitMs);
      if (world.idleness > 0) return;
      const askedMs = world.now;
      await keys.set('other', 1);
      const exists = (await keys.get(id)) !== undefined;
      const read = { startMs: askedMs, endMs: world.now };
      this.#history.expiries.push({ id, ttlMs: TTL_MS, set, read, exists });
    }
  }

  /** Overrides a permanent key for a moment, and undoes that while others write and purge. */
  async #undoOverride(): Promise<void> {
    const { host, startMs } = this.#beginning();
    const id = `settings-${host}-${Math.round(startMs)}`;
    const keys = this.#cluster.keys(id);
    const ttlMs = this.#pick([500, TTL_MS]);
    const { revision } = await keys.set('level', 'info');
    await keys.set('level', this.#pick(['info', 'debug']), { ttlMs });
    await this.#process.wait(3000);
    if (this.#world.idleness > 0) return;
    let outcome: Undo['outcome'];
    try {
      await keys.rollbackPrefix('', revision);
      const { content, expiresAt } = (await keys.get('level')) ?? {};
      outcome = content !== 'info' ? 'lost' : expiresAt === undefined ? 'restored' : 'temporary';
    } catch (error) {
      const { code, message } = error as CoxswainError;
      // After a return to older disks, the revision may not exist yet.
      if (code !== 'ERR_COMPACTED' && !message.includes('does not exist yet')) throw error;
      outcome = 'compacted';
    }
    this.#history.undos.push({ id, startMs, endMs: this.#world.now, ttlMs, outcome });
  }

  async #watch(shop: ShopCalls): Promise<void> {
    const watch: History['watches'][number] = { host: this.#process.host.id, counts: [] };
    this.#history.watches.push(watch);
    try {
      for await (const count of shop.count.watch()) watch.counts.push(count);
    } catch (error) {
      // A watch ends with its process, which has no timers any more then.
      await this.#process.wait(1000);
      if (!this.#cluster.signal.aborted) watch.failure = failureOf(error);
    }
  }

  /** Takes turns at one lock with the other processes, and holds another lock for good. */
  #takeLocks(): void {
    const { locks, signal: closing } = this.#cluster;
    const hold = (kind: Turn['kind'], id: string, ms: number) =>
      locks.run(id, ({ signal, token }) => this.#takeTurn({ kind, id, token }, signal, ms), {
        signal: closing,
      });
    // Only a turn that outlasts its lease can overlap with the next turn.
    const turnMs = () => (this.#world.has('slow-handlers') ? this.#pick(LONG_TURNS_MS) : TURN_MS);
    void this.#repeat(1, () => hold('lock', 'shared', turnMs()));
    void this.#repeat(1, () => hold('own-lock', this.#process.host.id, 3_600_000));
  }

  #runJob(): void {
    this.#cluster.every('beat', JOB_EVERY_MS, async (dueAt, { signal }) => {
      const earlyMs = dueAt.getTime() - this.#world.clock.wallMs();
      await this.#takeTurn({ kind: 'job', id: 'beat', earlyMs }, signal, TURN_MS);
    });
  }

  #consume(): void {
    const handle = async (id: string, { attempt, signal }: HandlerContext) => {
      const ms = this.#world.has('slow-handlers') ? this.#pick(HANDLERS_MS) : 10;
      const turn = await this.#takeTurn({ kind: 'handler', id }, signal, ms);
      signal.throwIfAborted();
      if (attempt > 1 || this.#process.loop.random() > 0.1) return;
      turn.end = 'threw';
      throw new Error('the provider is busy');
    };
    for (const name of this.#process.build.hasEmail ? ['charge', 'email'] : ['charge']) {
      this.#cluster.consume('shop', name as never, handle as never);
    }
  }

  async #takeTurn(
    what: Pick<Turn, 'earlyMs' | 'id' | 'kind' | 'token'>,
    signal: AbortSignal,
    ms: number,
  ): Promise<Turn> {
    const turn: Turn = { ...what, ...this.#beginning(), end: undefined };
    if (signal.aborted) return turn;
    this.#history.turns.push(turn);
    const { ended } = this.#process;
    const signals = [signal, ended, ...(what.kind === 'own-lock' ? [this.#cluster.signal] : [])];
    const interruption = new AbortController();
    const listeners = signals.map((each) => whenAborted(each, () => interruption.abort()));
    await this.#process.wait(ms, interruption.signal);
    for (const remove of listeners) remove();
    turn.endMs = this.#world.now;
    turn.end = ended.aborted ? 'died' : signal.aborted ? 'aborted' : 'returned';
    return turn;
  }

  async #repeat(pauses: number, work: () => Promise<unknown>): Promise<void> {
    const process = this.#process;
    const world = this.#world;
    const pauseMs = pauses * PAUSES_MS[world.has('rare-calls') ? 'rare' : world.plan.ending];
    await process.wait(Math.ceil(process.loop.random() * pauseMs));
    for (; !this.#cluster.signal.aborted; await process.wait(pauseMs)) {
      if (world.idleness === 0) await work().catch(ignoreFailedCall);
    }
  }

  #beginning(): Pick<Call, 'endMs' | 'host' | 'startMs'> {
    return { host: this.#process.host.id, startMs: this.#world.now, endMs: NEVER };
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#process.loop.random() * items.length)] as T;
  }
}

/** Any call may fail during a fault, but only with one of the library's errors. */
export function ignoreFailedCall(error: unknown): void {
  if (!(error instanceof CoxswainError) || MISTAKES.includes(error.code)) throw error;
}
