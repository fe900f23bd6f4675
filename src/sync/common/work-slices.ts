// Spreads the work of merges over turns of the event loop. Many merges run at once, so they share
// one budget for each turn. The budget counts bytes and not time, which keeps simulations exact.
import type { Clock } from '../../contracts/index.ts';

/** Call it before working on this many bytes, and await the result. */
export type WorkPause = (bytes: number) => Promise<void> | undefined;

/** About as much JSON as is parsed, compared or encoded in five milliseconds. */
const SLICE_BYTES = 128 * 1024;

export class WorkSlices {
  readonly #clock: Pick<Clock, 'soon'>;
  /** The last one goes first, so that one merge ends, and frees its memory, before the next. */
  readonly #waiting: { readonly bytes: number; readonly resume: () => void }[] = [];
  /** Undefined if no work was done in this turn. */
  #usedBytes: number | undefined;

  constructor(clock: Pick<Clock, 'soon'>) {
    this.#clock = clock;
  }

  readonly pause: WorkPause = (bytes) => {
    if (this.#tryUse(bytes)) return undefined;
    return new Promise((resume) => void this.#waiting.push({ bytes, resume }));
  };

  /** The first step of a turn may have any size. */
  #tryUse(bytes: number): boolean {
    const used = this.#usedBytes;
    if (used === undefined) this.#clock.soon(() => this.#beginTurn());
    else if (used + bytes > SLICE_BYTES) return false;
    this.#usedBytes = (used ?? 0) + bytes;
    return true;
  }

  #beginTurn(): void {
    this.#usedBytes = undefined;
    for (let next = this.#waiting.at(-1); next && this.#tryUse(next.bytes);) {
      this.#waiting.pop()?.resume();
      next = this.#waiting.at(-1);
    }
  }
}

/** Runs a generator that yields the size of each step before it takes the step. */
export async function runSteps<T>(
  steps: Generator<number, T, undefined>,
  pause: WorkPause,
): Promise<T> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done) return step.value;
    const waiting = pause(step.value);
    if (waiting !== undefined) await waiting;
  }
}
