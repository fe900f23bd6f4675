// Warns of streams that no longer read their change records, which then pile up in the source.
//
// The default name of a stream is made from its tables. So a deployment that changes the list of
// tables starts a new stream, and abandons the old one without anybody meaning to.

import type { Clock, Logger } from '../../contracts/index.ts';
import { readerOf, removalOf, streamOf } from './reader-registry.ts';

/** A running stream reports every ten seconds. */
const MIN_IDLE_MS = 15_000;
/** A stream that has run beside this one may be paused, or wait for its target. */
const MAX_IDLE_MS = 3_600_000;

export class IdleReaders {
  readonly #label: string;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #startedAt: number;
  #reported = new Set<string>();

  constructor(label: string, clock: Clock, logger: Logger) {
    this.#label = label;
    this.#clock = clock;
    this.#logger = logger;
    this.#startedAt = clock.now();
  }

  /**
   * Warns once of each reader, until it has run again. A row has the id of another reader, the name
   * of its stream, and for how many ms it has not reported its progress.
   */
  report(rows: readonly (readonly unknown[])[]): void {
    const readers = rows.map(readerOf);
    const runningMs = this.#clock.now() - this.#startedAt;
    const limitMs = Math.max(MIN_IDLE_MS, Math.min(runningMs, MAX_IDLE_MS));
    const idle = readers.filter(
      ({ id, idleMs = 0 }) => idleMs >= (this.#reported.has(id) ? MIN_IDLE_MS : limitMs),
    );
    for (const reader of idle) {
      const { id, idleMs, stream } = reader;
      if (this.#reported.has(id)) continue;
      // Streams into different targets may have the same name.
      const other = `another reader, ${streamOf(reader)} with the id ${id},`;
      const fact = `${other} is not running, so its change records pile up`;
      const remedy = `if it was replaced or given up, call its uninstall(), or ${removalOf(id)}`;
      this.#logger.warn({ stream, idleMs }, `${this.#label}: ${fact}; ${remedy}`);
    }
    this.#reported = new Set(idle.map(({ id }) => id));
  }
}
