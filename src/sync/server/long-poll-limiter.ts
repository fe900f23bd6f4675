// Limits the number of concurrent long polls on this member.
import { CoxswainError } from '../../errors.ts';

const MAX_WAITING = 1000;

export class LongPollLimiter {
  readonly #senders: string;
  readonly #max: number;
  #waiting = 0;

  /** `senders` names the kind of client in the error message. */
  constructor(senders: string, max: number = MAX_WAITING) {
    this.#max = max;
    this.#senders = senders;
  }

  /** At the limit, rejects with a retryable ERR_QUEUE_FULL and does not call `wait`. */
  async hold(wait: () => Promise<void>): Promise<void> {
    if (this.#waiting >= this.#max) {
      const message = `${this.#max} long polls from ${this.#senders} are already open here`;
      throw new CoxswainError('ERR_QUEUE_FULL', message, { retryable: true, retryAfterMs: 1000 });
    }
    this.#waiting++;
    try {
      await wait();
    } finally {
      this.#waiting--;
    }
  }
}
