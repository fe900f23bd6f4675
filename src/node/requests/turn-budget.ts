// What the leader may spend on the steps of transactional machines in one turn of the event loop,
// so that heartbeats go on. A step cannot be interrupted, so the budget only says what may begin.
import type { Clock } from '../../contracts/index.ts';

const TURN_MS = 25;

export class TurnBudget {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #untilMs: number;
  #leftBytes: number;

  /** `bytes` is what the log takes before one of its limits is reached. */
  constructor(clock: Pick<Clock, 'now'>, bytes: number) {
    this.#clock = clock;
    this.#untilMs = clock.now() + TURN_MS;
    this.#leftBytes = bytes;
  }

  get hasRoom(): boolean {
    return this.#leftBytes >= 0;
  }

  /** A call that began later could run too few of its steps to be worth an entry. */
  get hasTimeForCall(): boolean {
    return this.#clock.now() < this.#untilMs - TURN_MS / 2;
  }

  readonly hasTimeForStep = (): boolean => this.#clock.now() < this.#untilMs;

  spend(bytes: number): void {
    this.#leftBytes -= bytes;
  }
}
