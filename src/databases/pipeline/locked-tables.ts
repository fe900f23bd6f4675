// Keeps a table that is locked in the source from holding up the others. A read of such a table
// gives up after a short time. Its copy is then left out for a while, and resumes where it was.
import type { ChangeSource, Clock, Logger } from '../../contracts/index.ts';

/** For how long the other tables are copied before a locked one is tried again. */
const POSTPONED_MS = 2000;

export interface LockedTablesParts {
  readonly source: ChangeSource;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly stream: string;
}

export class LockedTables {
  readonly #parts: LockedTablesParts;
  /** When each table that was locked may be tried again. */
  readonly #dueAt = new Map<string, number>();

  constructor(parts: LockedTablesParts) {
    this.#parts = parts;
  }

  /** Resolves with undefined if `work` has failed because of a lock. */
  async attempt<T>(work: Promise<T>): Promise<T | undefined> {
    try {
      return await work;
    } catch (error) {
      if (this.#parts.source.isLockTimeout?.(error) !== true) throw error;
      return undefined;
    }
  }

  postpone(table: string): void {
    const { clock, logger, stream } = this.#parts;
    if (!this.#dueAt.has(table)) {
      logger.warn({ stream, table }, `${table} is locked, so its copy waits`);
    }
    this.#dueAt.set(table, clock.now() + POSTPONED_MS);
  }

  /** Returns the tables that are not postponed. */
  filter(tables: readonly string[]): readonly string[] {
    const now = this.#parts.clock.now();
    return tables.filter((table) => (this.#dueAt.get(table) ?? now) <= now);
  }
}
