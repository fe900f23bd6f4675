// Removes the triggers of a stream that has moved to the binary log, and warns of abandoned ones.
import { reasonOf } from '../../../lib/error-helpers.ts';
import { IdleReaders } from '../../shared/idle-readers.ts';
import { removalOf } from '../../shared/reader-registry.ts';
import { withConnection } from '../../shared/transaction.ts';
import {
  discardRecords,
  hasTable,
  MysqlInstaller,
  type MysqlInstallerOptions,
  READERS,
} from '../mysql-installer.ts';
import { queryIfAllowed } from '../mysql-server.ts';
import { writeSource } from '../write-source.ts';

export class FormerTriggers {
  readonly #options: MysqlInstallerOptions;
  readonly #idle: IdleReaders;
  #hasWarned = false;

  constructor(options: MysqlInstallerOptions) {
    this.#options = options;
    this.#idle = new IdleReaders(options.database.label, options.clock, options.logger);
  }

  /** Such as those of a former list of tables. */
  async reportIdle(signal: AbortSignal): Promise<void> {
    const rows = await withConnection(this.#options.database, signal, async (connection) =>
      (await hasTable(connection, 'coxswain_reader')) ? queryIfAllowed(connection, READERS) : [],
    );
    this.#idle.report(rows ?? []);
  }

  /** Returns whether they are gone. It never queues for a table, which could abort a writer. */
  async tryRemoving(reader: string, signal: AbortSignal): Promise<boolean> {
    const { database, logger } = this.#options;
    try {
      await new MysqlInstaller(this.#options).removeReaders([reader], signal, 1);
      logger.info({}, `${database.label}: the stream has moved from triggers to the binary log`);
      return true;
    } catch (error) {
      signal.throwIfAborted();
      const discarding = writeSource(database, signal, (each) => discardRecords(each, reader));
      const records = await discarding.then(
        () => 'are discarded',
        () => 'pile up',
      );
      const fact = `the former triggers cannot be dropped yet, and their records ${records}`;
      const plan = `it keeps trying, or call ${removalOf(reader)}`;
      if (!this.#hasWarned)
        logger.warn({}, `${database.label}: ${fact}; ${plan}: ${reasonOf(error)}`);
      this.#hasWarned = true;
      return false;
    }
  }
}
