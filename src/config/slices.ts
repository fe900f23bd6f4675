// Spreads the work of imports and exports over turns of the event loop. Half a kilobyte of YAML can
// stand for a million keys, and a member that is blocked for a second loses its leadership.
//
// The event loop and the heap belong to the whole process. So all calls together get one slice in
// each turn, and only one call at a time builds something large.
import { CoxswainError } from '../errors.ts';
import { nextTurn, systemClock, TurnBudget } from '../host/index.ts';

/** Work that yields wherever it may be interrupted. */
export type Steps<T = void> = Generator<void, T, void>;

const MAX_SLICE_MS = 10;
/** A call that has taken this many slices is large. */
const FEW_SLICES = 20;

let lastTurn: Promise<void> = Promise.resolve();
let lastLarge: Promise<void> = Promise.resolve();

export class Slices {
  readonly #signal: AbortSignal | undefined;
  readonly #budget = new TurnBudget(systemClock);
  #sliceMs = Math.min(MAX_SLICE_MS, this.#budget.sliceMs);
  #dueMs = systemClock.now() + this.#sliceMs;
  #count = 0;
  #release: (() => void) | undefined;

  constructor(signal?: AbortSignal) {
    this.#signal = signal;
  }

  get isDue(): boolean {
    return systemClock.now() >= this.#dueMs;
  }

  /** Rejects like `steps`, or with ERR_ABORTED. Call `release` after the last run. */
  async run<T>(steps: Steps<T>): Promise<T> {
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value;
      if (!this.isDue) continue;
      if (++this.#count === FEW_SLICES) await this.#waitForLargeOnes();
      await this.next();
    }
  }

  /** Waits for a new slice. */
  async next(): Promise<void> {
    if (this.isDue) this.#budget.spend(this.#sliceMs);
    lastTurn = lastTurn.then(() => nextTurn(systemClock));
    await lastTurn;
    this.#sliceMs = Math.min(MAX_SLICE_MS, this.#budget.sliceMs);
    this.#dueMs = systemClock.now() + this.#sliceMs;
    if (this.#signal?.aborted !== true) return;
    const details = { outcome: 'not-applied', cause: this.#signal.reason } as const;
    throw new CoxswainError('ERR_ABORTED', 'the signal was aborted', details);
  }

  release(): void {
    this.#release?.();
  }

  #waitForLargeOnes(): Promise<void> {
    const earlier = lastLarge;
    lastLarge = new Promise((resolve) => {
      this.#release = resolve;
    });
    return earlier;
  }
}
