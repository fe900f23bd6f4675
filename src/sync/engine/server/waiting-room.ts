// Counts the long polling requests that wait at this member, and refuses those beyond the limit.
import { CoxswainError } from '../../../errors.ts';

const MAX_WAITING = 1000;

export class WaitingRoom {
  readonly #who: string;
  #waiting = 0;

  /** `who` names the senders in the error. */
  constructor(who: string) {
    this.#who = who;
  }

  /** Rejects with a retryable ERR_QUEUE_FULL, and does not call `wait`, if the room is full. */
  async hold(wait: () => Promise<void>): Promise<void> {
    if (this.#waiting >= MAX_WAITING) {
      const message = `${MAX_WAITING} requests from ${this.#who} wait here already`;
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
