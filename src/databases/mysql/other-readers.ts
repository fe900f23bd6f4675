// Removes the readers of streams that are not coming back. In MariaDB and MySQL, each reader has
// triggers of its own, so an abandoned one adds a change record to every write of the application.

import { reasonOf } from '../../lib/error-helpers.ts';
import { IdleReaders } from '../shared/idle-readers.ts';
import type { SqlRows } from '../shared/sql-database.ts';
import { withConnection } from '../shared/transaction.ts';
import {
  discardRecords,
  type MysqlInstallerOptions,
  READERS,
  retireReader,
} from './mysql-installer.ts';
import { writeSource } from './write-source.ts';

/** A reader that is silent for so long must copy again, and no longer collects change records. */
const MAX_IDLE_MS = 7 * 86_400_000;
/** The same for a reader that this one has replaced. A running one reports every ten seconds. */
const MAX_REPLACED_MS = 30_000;
const OTHER_READERS = `${READERS} and id <> ?`;

export class OtherReaders {
  readonly #options: MysqlInstallerOptions;
  readonly #idle: IdleReaders;
  readonly #replaced = new Set<string>();
  /** The readers whose removal has failed, and was logged. */
  readonly #stuck = new Set<string>();

  constructor(options: MysqlInstallerOptions) {
    this.#options = options;
    this.#idle = new IdleReaders(options.database.label, options.clock, options.logger);
  }

  #read(own: string, signal: AbortSignal): Promise<SqlRows> {
    return withConnection(this.#options.database, signal, async (connection) => {
      return (await connection.query(OTHER_READERS, [own])).rows;
    });
  }

  /** Notes that the reader `own` has taken the place of these readers. */
  async replace(own: string, readers: readonly string[], signal: AbortSignal): Promise<void> {
    const { database, logger } = this.#options;
    const fresh = readers.filter((id) => !this.#replaced.has(id));
    if (fresh.length === 0) return;
    const others = await this.#read(own, signal);
    for (const [, stream] of others.filter(([id]) => fresh.includes(String(id)))) {
      const fact = `the stream "${stream}" has another list of tables for the same target`;
      const plan = `its triggers are removed once it is idle for ${MAX_REPLACED_MS / 1000} seconds`;
      const advice = 'with the option name, a stream continues when its list changes';
      logger.warn({ stream }, `${database.label}: ${fact}, so ${plan}; ${advice}`);
    }
    for (const id of fresh) this.#replaced.add(id);
  }

  /** Warns of idle readers, and removes those that have been idle for too long. */
  async tidy(own: string, signal: AbortSignal): Promise<void> {
    const others = await this.#read(own, signal);
    this.#idle.report(others.filter(([id]) => !this.#replaced.has(String(id))));
    for (const [id = '', stream = '', idleMs] of others.map((row) => row.map(String))) {
      const limitMs = this.#replaced.has(id) ? MAX_REPLACED_MS : MAX_IDLE_MS;
      if (Number(idleMs) > limitMs) await this.#remove(id, stream, signal);
    }
  }

  /** The triggers of a table that is in use cannot be dropped. The next call tries again. */
  async #remove(id: string, stream: string, signal: AbortSignal): Promise<void> {
    const { database, logger } = this.#options;
    try {
      await writeSource(database, signal, (each) => retireReader(each, id));
    } catch (error) {
      await writeSource(database, signal, (each) => discardRecords(each, id));
      if (this.#stuck.has(id)) return;
      this.#stuck.add(id);
      const fact = `the triggers of the abandoned stream "${stream}" cannot be dropped yet`;
      const plan = 'their change records are discarded meanwhile';
      logger.warn({ stream }, `${database.label}: ${fact}; ${plan}: ${reasonOf(error)}`);
    }
  }
}
