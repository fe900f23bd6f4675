// The snapshot in which a round finds the rows that a cascade has changed since the last round.
import type { Cancel, Clock } from '../../../contracts/index.ts';
import type { SqlConnection } from '../../shared/sql-database.ts';

/** Without rounds, as while the target is down, a snapshot would block the server's purge. */
const MAX_AGE_MS = 300_000;

/** A transaction that has read nothing, and so holds no lock. It began just after the cursor. */
export class IdleSnapshot {
  connection: SqlConnection | undefined;
  beganMs: number = Number.NEGATIVE_INFINITY;
  readonly #clock: Clock;
  #cancelExpiry: Cancel | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  replace(connection?: SqlConnection): void {
    const old = this.connection;
    this.connection = connection;
    this.beganMs = connection ? this.#clock.now() : Number.NEGATIVE_INFINITY;
    this.#expireLater();
    old?.query('commit').then(
      () => old.release(),
      (error: Error) => old.release(error),
    );
  }

  /** The snapshot does not expire during `work`, whose queries would then read the present. */
  async use<T>(work: () => Promise<T>): Promise<T> {
    this.#cancelExpiry?.();
    try {
      return await work();
    } finally {
      this.#expireLater();
    }
  }

  #expireLater(): void {
    this.#cancelExpiry?.();
    if (this.connection === undefined) return;
    const leftMs = Math.max(0, this.beganMs + MAX_AGE_MS - this.#clock.now());
    this.#cancelExpiry = this.#clock.after(leftMs, () => this.replace());
  }
}
