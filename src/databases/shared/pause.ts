// A sleep that another part of the stream can cut short. Unlike `pause` from `host`, on which it is
// built, it remembers a wake-up that arrives between two waits.
import type { Clock } from '../../contracts/index.ts';
import { pause, whenAborted } from '../../host/index.ts';

/** A wait that can be ended. */
export class WakeableSleep {
  readonly #clock: Clock;
  #end: (() => void) | undefined;
  #isWoken = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Ends the current wait, or the next one if none is under way. */
  wake(): void {
    this.#isWoken = true;
    this.#end?.();
  }

  /** Resolves after `delayMs`, after `wake`, or as soon as `signal` is aborted. */
  async wait(delayMs: number, signal: AbortSignal): Promise<void> {
    if (!this.#isWoken && !signal.aborted) {
      const over = new AbortController();
      this.#end = () => over.abort();
      const leave = whenAborted(signal, this.#end);
      await pause(this.#clock, delayMs, over.signal);
      leave();
    }
    this.#end = undefined;
    this.#isWoken = false;
  }
}
