// Limits how long a member takes in calls before the rest of its process has a turn. A process that
// is short of processor time may need seconds for a few full requests, and without heartbeats for
// that long it would lose its leadership.
import type { Clock } from '../../contracts/index.ts';
import { TurnBudget } from '../../host/index.ts';

export class CallIntake {
  readonly #clock: Pick<Clock, 'now' | 'soon'>;
  readonly #budget: TurnBudget;
  #pause: Promise<void> | undefined;

  constructor(clock: Pick<Clock, 'now' | 'soon'>) {
    this.#clock = clock;
    this.#budget = new TurnBudget(clock);
  }

  /**
   * Calls `take` for each call. Requests keep their order. The calls that are still waiting after
   * `waitMs` are left out, because their client is about to send them again.
   */
  async takeAll<T>(calls: readonly T[], waitMs: number, take: (call: T) => void): Promise<void> {
    let sinceMs = this.#clock.now();
    const dueMs = sinceMs + waitMs;
    for (const call of calls) {
      while (this.#pause !== undefined) {
        await this.#pause;
        sinceMs = this.#clock.now();
        if (sinceMs >= dueMs) return;
      }
      take(call);
      const nowMs = this.#clock.now();
      this.#spend(nowMs - sinceMs);
      sinceMs = nowMs;
    }
  }

  /** Runs `work` as soon as there is time for it. */
  async take<T>(work: () => T): Promise<T> {
    let result: T | undefined;
    await this.takeAll([work], Number.POSITIVE_INFINITY, () => {
      result = work();
    });
    return result as T;
  }

  #spend(ms: number): void {
    this.#budget.spend(ms);
    if (!this.#budget.isSpent) return;
    this.#pause = new Promise((resolve) => {
      this.#clock.soon(() => {
        this.#pause = undefined;
        resolve();
      });
    });
  }
}
