// Logs why a copy of keys is going stale: one line when that begins or gets another cause, and one
// when it is over, however many attempts fail in between.
import type { Clock, Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { asError } from '../../lib/error-helpers.ts';

/** A shorter outage is an election, and not worth a line. */
const OUTAGE_MS = 2500;

/**
 * True for an error that waiting is unlikely to end, such as a refused token.
 *
 * @internal
 */
export function isRefusal(error: unknown): boolean {
  return error instanceof CoxswainError && !error.retryable && error.code !== 'ERR_COMPACTED';
}

/** @internal */
export class FailureLog {
  /** The latest error of a failure that has been logged, and is not over. */
  error: Error | undefined;
  readonly #subject: string;
  readonly #logger: Logger;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #logged = new Set<string>();
  #sinceMs: number | undefined;

  /** `subject` begins each line. */
  constructor(subject: string, logger: Logger, clock: Pick<Clock, 'now'>) {
    this.#subject = subject;
    this.#logger = logger;
    this.#clock = clock;
  }

  /** An attempt that began at `sinceMs` has failed. */
  failed(error: unknown, sinceMs: number): void {
    this.#sinceMs ??= sinceMs;
    if (isRefusal(error)) {
      const { code } = error as CoxswainError;
      this.report(code, 'is refused by the cluster, and gets no changes; it keeps trying', error);
    } else if (this.#clock.now() - this.#sinceMs >= OUTAGE_MS) {
      this.report('outage', 'cannot follow the cluster, and may be stale; it keeps trying', error);
    }
  }

  /** Sets `error`, and logs it like `note`. */
  report(kind: string, what: string, error: unknown): void {
    this.error = asError(error);
    this.note(kind, what, this.error);
  }

  /** Logs the first error of each kind. */
  note(kind: string, what: string, err: unknown): void {
    if (this.#logged.has(kind)) return;
    this.#logged.add(kind);
    this.#logger.warn({ err }, `${this.#subject} ${what}`);
  }

  /** The line is a warning, so that it reaches everyone who has seen the failure. */
  recovered(): void {
    if (this.error !== undefined) this.#logger.warn({}, `${this.#subject} is current again`);
    this.error = undefined;
    this.#sinceMs = undefined;
    this.#logged.clear();
  }
}
