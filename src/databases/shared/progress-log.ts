// Logs how far long work has come, every few seconds. Work that ends sooner logs nothing.
import type { Clock, Logger } from '../../contracts/index.ts';

const EVERY_MS = 5000;

export interface ProgressParts {
  readonly clock: Clock;
  readonly logger: Logger;
}

export class ProgressLog {
  readonly #parts: ProgressParts;
  readonly #fields: object;
  readonly #beganAt: number;
  #loggedAt: number;

  constructor(parts: ProgressParts, fields: object = {}) {
    this.#parts = parts;
    this.#fields = fields;
    this.#beganAt = parts.clock.now();
    this.#loggedAt = this.#beganAt;
  }

  get isDue(): boolean {
    return this.#parts.clock.now() - this.#loggedAt >= EVERY_MS;
  }

  /** `total` may be an estimate. One that `done` has passed is left out. */
  report(work: string, done: number, total: number | undefined, unit: string): void {
    if (!this.isDue) return;
    this.#loggedAt = this.#parts.clock.now();
    const hasTotal = total !== undefined && total > done;
    const count = `${done}${hasTotal ? ` of about ${total}` : ''} ${unit}`;
    const leftMs =
      hasTotal && done > 0 && ((this.#loggedAt - this.#beganAt) * (total - done)) / done;
    const left = leftMs === false ? '' : `, about ${spanOf(leftMs)} left`;
    this.#parts.logger.info({ ...this.#fields, notice: true }, `${work}: ${count}${left}`);
  }
}

function spanOf(ms: number): string {
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}
