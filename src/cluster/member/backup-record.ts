// Records in the data directory where a member has made backups, so that it does not create that
// directory a second time after a restart.
import type { FolderRecord } from '../../backups/index.ts';
import type { Logger } from '../../contracts/index.ts';
import { jsonFileText } from '../../disk/index.ts';
import type { SideFiles } from '../side-files.ts';

interface StoredRecord {
  readonly folder: string;
}

const FILE = 'backups.json';
const FORMAT = 1;

export class BackupRecord implements FolderRecord {
  readonly #files: SideFiles;
  readonly #logger: Logger;
  #known: { readonly folder: string | undefined } | undefined;
  #writing: Promise<void> | undefined;
  #hasWarned = false;

  constructor(files: SideFiles, logger: Logger) {
    this.#files = files;
    this.#logger = logger;
  }

  async has(folder: string): Promise<boolean> {
    if (this.#known === undefined) {
      const isValid = (record: Partial<StoredRecord>) => typeof record.folder === 'string';
      const stored = await this.#files.readJson(FILE, FORMAT, isValid);
      this.#known ??= { folder: stored?.folder };
    }
    return this.#known.folder === folder;
  }

  async add(folder: string): Promise<void> {
    this.#writing ??= this.#write(folder).finally(() => {
      this.#writing = undefined;
    });
    await this.#writing;
  }

  async #write(folder: string): Promise<void> {
    try {
      if (await this.has(folder)) return;
      await this.#files.write(FILE, jsonFileText({ format: FORMAT, folder }));
      this.#known = { folder };
    } catch (err) {
      const message = 'the path of the backups could not be written into the data directory';
      if (!this.#hasWarned) this.#logger.warn({ err }, message);
      this.#hasWarned = true;
    }
  }
}
