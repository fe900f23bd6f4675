// Lets the event loop turn during a loop of reads from memory.
//
// The problem: such a read is answered in a microtask. A caller that awaits one after another
// starves timers, sockets and writes, and a leader is deposed.
//
// The rule: once reads have kept the event loop for a slice of time, the answers to further reads
// wait for its next turn, in their order. A test's clock stands still during such a loop, so there
// a number of reads ends the slice. That test need not move its clock: a real turn counts too.
import { setImmediate } from 'node:timers';
import type { Clock } from '../../contracts/index.ts';

/** Delays a function that settles a read, if the next turn has not come by then. */
export type AfterTurn = <T>(settle: (value: T) => void) => (value: T) => void;

const SLICE_MS = 2;
/** Reading the clock costs a tenth of a read. So while reads are quick, only some of them do. */
const QUICK_MS = 0.1;
const UNTIMED_READS = 7;
/** A slice also ends when the clock has shown the same time this often: after about 500 reads. */
const MAX_STILL_READINGS = 64;
/** Taken now, since a test may replace the module's exports too. */
const realSetImmediate = setImmediate;

export class ReadSlice {
  readonly #clock: Pick<Clock, 'now' | 'soon'>;
  /** When the first read since the last turn began. */
  #beganMs: number | undefined;
  #timedMs = 0;
  #untimed = 0;
  #stillReadings = 0;
  #afterTurn: AfterTurn | undefined;

  constructor(clock: Pick<Clock, 'now' | 'soon'>) {
    this.#clock = clock;
  }

  /** Call it when a read begins. Undefined if that read may be answered at once. */
  begin(): AfterTurn | undefined {
    if (this.#afterTurn !== undefined || this.#untimed-- > 0) return this.#afterTurn;
    const nowMs = this.#clock.now();
    const isQuick = this.#beganMs !== undefined && nowMs - this.#timedMs < QUICK_MS;
    this.#untimed = isQuick ? UNTIMED_READS : 0;
    this.#timedMs = nowMs;
    if (this.#beganMs === undefined) {
      this.#beganMs = nowMs;
      this.#stillReadings = 0;
      this.#clock.soon(this.#turned);
      return undefined;
    }
    if (nowMs === this.#beganMs) this.#stillReadings++;
    if (nowMs - this.#beganMs > SLICE_MS || this.#stillReadings >= MAX_STILL_READINGS)
      this.#afterTurn = this.#awaitTurn();
    return this.#afterTurn;
  }

  readonly #turned = (): void => {
    this.#beganMs = undefined;
    this.#untimed = 0;
  };

  #awaitTurn(): AfterTurn {
    let waiting: (() => void)[] | undefined = [];
    const release = () => {
      if (waiting === undefined) return;
      const due = waiting;
      waiting = undefined;
      this.#afterTurn = undefined;
      this.#turned();
      for (const settle of due) settle();
    };
    this.#clock.soon(release);
    // A test's clock and fake timers hold back `soon` until the test moves them.
    realSetImmediate(release);
    return (settle) => (value) => {
      if (waiting === undefined) settle(value);
      else waiting.push(() => settle(value));
    };
  }
}
