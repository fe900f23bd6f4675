// Removes the triggers of a stream that has moved to the binary log.
import { reasonOf } from '../../../lib/error-helpers.ts';
import { removalOf } from '../../shared/reader-registry.ts';
import { discardRecords, MysqlInstaller, type MysqlInstallerOptions } from '../mysql-installer.ts';
import { writeSource } from '../write-source.ts';

export class FormerTriggers {
  readonly #options: MysqlInstallerOptions;
  #hasWarned = false;

  constructor(options: MysqlInstallerOptions) {
    this.#options = options;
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
