// A pause that an event can end early.
import type { Clock } from '../contracts/index.ts';
import { whenAborted } from './when-aborted.ts';

export class Wakeup {
  readonly #clock: Pick<Clock, 'after'>;
  #isPending = false;
  #end: (() => void) | undefined;

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock;
  }

  /** Ends the present pause, or else the next one. */
  readonly wake = (): void => {
    this.#isPending = true;
    this.#end?.();
  };

  /** Resolves after `ms`, when woken, or when `signal` aborts: check the signal afterwards. */
  async pause(ms: number, signal: AbortSignal): Promise<void> {
    if (!this.#isPending && !signal.aborted) {
      const cancels: (() => void)[] = [];
      await new Promise<void>((resolve) => {
        this.#end = resolve;
        cancels.push(this.#clock.after(ms, resolve), whenAborted(signal, resolve));
      });
      for (const cancel of cancels) cancel();
    }
    this.#isPending = false;
    this.#end = undefined;
  }
}
