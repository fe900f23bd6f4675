// What the leader may spend on the steps of transactional machines in one turn of the event loop.
import type { Clock } from '../../contracts/index.ts';

export class EvaluationSlice {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #beganMs: number;
  readonly #ms: number;
  #leftBytes: number;

  /** `bytes` is what the log takes before one of its limits is reached. */
  constructor(clock: Pick<Clock, 'now'>, ms: number, bytes: number) {
    this.#clock = clock;
    this.#beganMs = clock.now();
    this.#ms = ms;
    this.#leftBytes = bytes;
  }

  get tookMs(): number {
    return this.#clock.now() - this.#beganMs;
  }

  get hasRoom(): boolean {
    return this.#leftBytes >= 0;
  }

  /** A call that began later could run too few of its steps to be worth an entry. */
  get hasTimeForCall(): boolean {
    return this.tookMs < this.#ms / 2;
  }

  readonly hasTimeForStep = (): boolean => this.tookMs < this.#ms;

  spend(bytes: number): void {
    this.#leftBytes -= bytes;
  }
}
