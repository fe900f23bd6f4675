// Runs queries within the budget of a turn, and keeps the others for later turns.
//
// - Queries of one name keep their order, and the names take turns. So a burst of one slow query
//   hardly delays the others.
// - A query that was withdrawn, and is asked again, goes ahead of those that have waited less.
// - A slow query is the last of its turn. Its answer is probably long, and whoever asked can then
//   count that memory, and withdraw further queries, before the next answer is built.
import type { Clock } from '../../contracts/index.ts';
import { TurnBudget } from '../../host/index.ts';
import { Deque } from '../../lib/deque.ts';

export interface BacklogRead {
  readonly settled: boolean;
  isInBacklog: boolean;
  /** How long it had waited before it was asked again. */
  readonly waitedMs: number;
}

interface WaitingRead<T> {
  readonly read: T;
  readonly work: (read: T) => void;
  readonly sinceMs: number;
}

/** The reads of one name. The one that has waited longest is next. */
class ReadLane<T extends BacklogRead> {
  readonly #fresh = new Deque<WaitingRead<T>>();
  /** Sorted. Each request of a worker adds at most one. */
  readonly #resumed: WaitingRead<T>[] = [];

  get length(): number {
    return this.#fresh.length + this.#resumed.length;
  }

  push(waiting: WaitingRead<T>): void {
    if (!waiting.read.waitedMs) return void this.#fresh.push(waiting);
    const before = this.#resumed.findLastIndex(({ sinceMs }) => sinceMs <= waiting.sinceMs);
    this.#resumed.splice(before + 1, 0, waiting);
  }

  shift(): WaitingRead<T> | undefined {
    const freshMs = this.#fresh.at(0)?.sinceMs ?? Number.POSITIVE_INFINITY;
    const resumedMs = this.#resumed[0]?.sinceMs ?? Number.POSITIVE_INFINITY;
    return (resumedMs < freshMs ? this.#resumed : this.#fresh).shift();
  }
}

/** A query that takes this long is slow. It is also the time for each name before the next one. */
const SLOW_MS = 2;

export class ReadBacklog<T extends BacklogRead> {
  /** It includes the reads that have ended while they waited. */
  size = 0;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #budget: TurnBudget;
  readonly #nameOf: (read: T) => string;
  /** In the order in which the names are served. */
  readonly #lanes = new Map<string, ReadLane<T>>();
  #leftMs = Number.POSITIVE_INFINITY;
  #wasClaimed = false;
  /** The name of the last slow query. */
  #slowName: string | undefined;

  constructor(clock: Pick<Clock, 'now' | 'soon'>, nameOf: (read: T) => string) {
    this.#clock = clock;
    this.#budget = new TurnBudget(clock);
    this.#nameOf = nameOf;
  }

  /** True if a read that comes now would have to wait. */
  get isBusy(): boolean {
    return this.size > 0 || this.#leftMs <= 0;
  }

  add(read: T, work: (read: T) => void): void {
    const name = this.#nameOf(read);
    const lane = this.#lanes.get(name) ?? new ReadLane<T>();
    this.#lanes.set(name, lane);
    lane.push({ read, work, sinceMs: this.#clock.now() - read.waitedMs });
    read.isInBacklog = true;
    this.size++;
  }

  /** Runs `work` at once, and returns the time that it has taken. */
  run(read: T, work: (read: T) => void): number {
    const beganMs = this.#clock.now();
    work(read);
    const tookMs = this.#clock.now() - beganMs;
    this.#budget.spend(tookMs);
    this.#leftMs = tookMs >= SLOW_MS ? 0 : this.#leftMs - tookMs;
    if (tookMs >= SLOW_MS) this.#slowName = this.#nameOf(read);
    return tookMs;
  }

  /** Call it once in each turn, before `run` and `drain`. */
  beginTurn(): void {
    this.#leftMs = this.#budget.sliceMs;
    this.#wasClaimed = false;
  }

  /**
   * True if a read that has waited for the state machine may run now. Such reads get a slice of
   * their own in each turn, because passing them to a busy machine may have used up the first one.
   */
  claimTime(): boolean {
    if (!this.#wasClaimed) this.#leftMs = this.#budget.sliceMs;
    this.#wasClaimed = true;
    return this.#leftMs > 0;
  }

  drain(): void {
    // Reads that come back from a busy machine have formed their lanes again, in the old order.
    if (this.#slowName !== undefined) this.#moveToEnd(this.#slowName);
    this.#slowName = undefined;
    for (const [name, lane] of this.#lanes) {
      if (this.#leftMs <= 0) return;
      for (let laneMs = 0; laneMs < SLOW_MS && lane.length > 0;) {
        const { read, work } = lane.shift() as WaitingRead<T>;
        this.size--;
        read.isInBacklog = false;
        if (!read.settled) laneMs += this.run(read, work);
      }
      this.#moveToEnd(name);
    }
  }

  #moveToEnd(name: string): void {
    const lane = this.#lanes.get(name);
    this.#lanes.delete(name);
    if (lane !== undefined && lane.length > 0) this.#lanes.set(name, lane);
  }
}
