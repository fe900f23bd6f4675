// Logs what is wrong with the custom machines. A mistake in a command shows again at every
// comparison, so each subject is logged at most once a minute.
import type { Clock, Logger } from '../../../contracts/index.ts';

const QUIET_MS = 60_000;

export class Notices {
  readonly #logger: Logger;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #saidMs = new Map<string, number>();

  constructor(logger: Logger, clock: Pick<Clock, 'now'>) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /** Logs the message unless one about this subject was logged lately. */
  tell(level: keyof Logger, subject: string, fields: object, message: string): void {
    const nowMs = this.#clock.now();
    if (nowMs < (this.#saidMs.get(subject) ?? Number.NEGATIVE_INFINITY) + QUIET_MS) return;
    this.#saidMs.set(subject, nowMs);
    this.#logger[level](fields, message);
  }

  /** Logs the message once in the life of this process. Returns false if it was logged before. */
  once(level: keyof Logger, fields: object, message: string, subject: string = message): boolean {
    if (this.#saidMs.has(subject)) return false;
    this.#saidMs.set(subject, Number.POSITIVE_INFINITY);
    this.#logger[level](fields, message);
    return true;
  }
}
