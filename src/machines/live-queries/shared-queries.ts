// Evaluates the live queries of one state machine on its member, each once for all its watchers.
//
// A change only counts up a generation. Queries are evaluated later, in rounds, and only while
// somebody waits for them. A waiter takes no answer from a generation before its own, so it never
// goes back. Without queries there is no subscription, and a command costs nothing more.
import type { Cancel, Clock, Proposer, ReadOptions } from '../../contracts/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import type { StateChanges } from '../abilities/index.ts';
import { answerOf, type EncodedQuery, encodeQuery, type HashedAnswer } from './answer.ts';
import { Pacer } from './pacer.ts';
import { isTransient, type QueryFeed, type QueryWait, type QueryWaiter } from './query-feed.ts';

type QueryReader = Pick<Proposer<never, unknown, unknown, unknown>, 'read'>;

interface SharedQuery {
  readonly query: unknown;
  readonly waits: Set<OpenWait>;
  answer: HashedAnswer | undefined;
  /** The generation in which the evaluation of `answer` began. */
  generation: number;
  /** True if somebody has begun or ended a wait since the last sweep. */
  isUsed: boolean;
}

interface OpenWait {
  readonly known: string;
  readonly generation: number;
  readonly waiter: QueryWaiter;
}

/** Under steady changes, rounds take a fifth of the time, and are at least 5 ms apart. */
const COST_FACTOR = 5;
const MIN_COST_MS = 5;
const MAX_COST_MS = 2000;
/** A round reads this many queries at once. Between groups, the node lets the event loop turn. */
const GROUP_SIZE = 16;
/** An answer is kept at least this long for a watcher that is between two waits. */
const KEEP_MS = 1000;
const RETRY_DELAYS = { firstMs: 10, maxMs: 250 };

export class SharedQueries implements QueryFeed {
  readonly clock: Clock;
  readonly #reader: QueryReader;
  readonly #changes: StateChanges;
  readonly #pacer: Pacer;
  /** By the hash of the query. */
  readonly #queries = new Map<string, SharedQuery>();
  #generation = 0;
  #isEvaluating = false;
  /** True if something has happened that the current round may have missed. */
  #isBehind = false;
  #failures = 0;
  #unsubscribe: Cancel | undefined;
  #cancelSweep: Cancel | undefined;

  constructor(reader: QueryReader, changes: StateChanges) {
    this.clock = changes.clock;
    this.#reader = reader;
    this.#changes = changes;
    this.#pacer = new Pacer(this.clock, () => void this.#round());
  }

  open(query: unknown): QueryWait {
    const encoded = encodeQuery(query);
    return (known, waiter) => this.#wait(encoded, known, waiter);
  }

  #wait({ hash, query }: EncodedQuery, known: string, waiter: QueryWaiter): Cancel {
    this.#unsubscribe ??= this.#changes.subscribe(this.#changed);
    const shared = this.#queries.get(hash) ?? newQuery(query);
    const wait = { known, waiter, generation: this.#generation };
    this.#queries.set(hash, shared);
    shared.waits.add(wait);
    shared.isUsed = true;
    if (shared.generation < this.#generation) this.#request();
    else if (shared.answer?.hash !== known) queueMicrotask(() => this.#offer(shared, wait));
    return () => void this.#leave(shared, wait);
  }

  readonly #changed = (): void => {
    this.#generation++;
    this.#request();
  };

  #request(): void {
    if (this.#isEvaluating) this.#isBehind = true;
    else this.#pacer.request();
  }

  async #round(): Promise<void> {
    const due: SharedQuery[] = [];
    for (const [hash, shared] of this.#queries) {
      if (shared.generation === this.#generation) continue;
      if (shared.waits.size > 0) due.push(shared);
      else this.#queries.delete(hash);
    }
    if (due.length === 0) return this.#stopIfUnused();
    this.#isEvaluating = true;
    this.#isBehind = false;
    const beganMs = this.clock.now();
    const obstacle = await this.#evaluateAll(due);
    const tookMs = this.clock.now() - beganMs;
    this.#isEvaluating = false;
    if (obstacle !== undefined) return this.#retry(obstacle);
    this.#failures = 0;
    this.#pacer.charge(Math.min(Math.max(tookMs * COST_FACTOR, MIN_COST_MS), MAX_COST_MS));
    if (this.#isBehind) this.#pacer.request();
    this.#stopIfUnused();
  }

  /** Returns the transient error that has ended the round, if one has. */
  async #evaluateAll(due: readonly SharedQuery[]): Promise<Error | undefined> {
    let obstacle: Error | undefined;
    for (let at = 0; at < due.length && obstacle === undefined; at += GROUP_SIZE) {
      const options = { consistency: this.#changes.consistency() };
      const group = due.slice(at, at + GROUP_SIZE).map((each) => this.#evaluate(each, options));
      obstacle = (await Promise.all(group)).find((error) => error !== undefined);
    }
    return obstacle;
  }

  async #evaluate(shared: SharedQuery, options: ReadOptions): Promise<Error | undefined> {
    const generation = this.#generation;
    try {
      shared.answer = answerOf(await this.#reader.read(shared.query, options));
      shared.generation = generation;
      for (const wait of [...shared.waits]) this.#offer(shared, wait);
    } catch (error) {
      if (isTransient(error)) return error;
      shared.answer = undefined;
      for (const wait of [...shared.waits]) {
        if (this.#leave(shared, wait)) wait.waiter.failed(error as Error);
      }
      this.#isBehind = true;
    }
    return undefined;
  }

  #offer(shared: SharedQuery, wait: OpenWait): void {
    const { answer, generation } = shared;
    if (answer === undefined || generation < wait.generation || answer.hash === wait.known) return;
    if (this.#leave(shared, wait)) wait.waiter.answered(answer);
  }

  #retry(obstacle: Error): void {
    this.#pacer.retryAfter(retryDelayMs(++this.#failures, RETRY_DELAYS, 1));
    const waits = [...this.#queries.values()].flatMap(({ waits }) => [...waits]);
    for (const { waiter } of waits) waiter.delayed(obstacle);
  }

  /** False if the wait had ended before. */
  #leave(shared: SharedQuery, wait: OpenWait): boolean {
    if (!shared.waits.delete(wait)) return false;
    shared.isUsed = true;
    this.#cancelSweep ??= this.clock.after(KEEP_MS, this.#sweep);
    return true;
  }

  /** Forgets the queries that nobody has waited for since the last sweep. */
  readonly #sweep = (): void => {
    this.#cancelSweep = undefined;
    for (const [hash, shared] of this.#queries) {
      if (shared.waits.size > 0) continue;
      if (shared.isUsed) this.#cancelSweep ??= this.clock.after(KEEP_MS, this.#sweep);
      else this.#queries.delete(hash);
      shared.isUsed = false;
    }
    this.#stopIfUnused();
  };

  #stopIfUnused(): void {
    if (this.#queries.size > 0) return;
    this.#unsubscribe?.();
    this.#cancelSweep?.();
    this.#unsubscribe = undefined;
    this.#cancelSweep = undefined;
  }
}

function newQuery(query: unknown): SharedQuery {
  return { query, waits: new Set(), answer: undefined, generation: -1, isUsed: true };
}
