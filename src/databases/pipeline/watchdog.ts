// Aborts a step that does not end: a statement that waits for a lock for ever, or a custom source
// or sink that does not respond. Silent connections are found sooner; see `detect-silence.ts`.
import type { Cancel, Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { whenAborted } from '../../host/index.ts';

/** No batch takes this long, and deleting all rows of a large table rarely does. */
const STEP_TIMEOUT_MS = 600_000;

export class Watchdog {
  readonly #clock: Clock;
  readonly #controller = new AbortController();
  readonly #leave: Cancel;
  #cancel: Cancel | undefined;

  /** `signal` is aborted with `outer`, or when it has taken too long since `start`. */
  constructor(clock: Clock, outer: AbortSignal) {
    this.#clock = clock;
    this.#leave = whenAborted(outer, () => this.#controller.abort(outer.reason));
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  start(): void {
    this.stop();
    this.#cancel = this.#clock.after(STEP_TIMEOUT_MS, () => {
      const message = `a database has not responded for ${STEP_TIMEOUT_MS / 60_000} minutes`;
      this.#controller.abort(new CoxswainError('ERR_TIMEOUT', message, { retryable: true }));
    });
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  end(): void {
    this.stop();
    this.#leave();
  }
}
