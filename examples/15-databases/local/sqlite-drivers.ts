// The drivers for SQLite that this machine has: `node:sqlite` from Node.js 22.5 on, and
// `better-sqlite3` if it was installed with `npm ci` in test/databases. It may have to be compiled,
// which takes minutes, so no test does that by itself.
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import type { SqliteDriver } from 'coxswain/databases';

export interface OpenSqlite extends SqliteDriver {
  close(): unknown;
}

export interface SqliteUnderTest {
  readonly name: string;
  open(file: string, isReadOnly?: boolean): OpenSqlite;
}

type Constructor = new (file: string, options: object) => OpenSqlite;

/** Outside a clone, this finds the packages of the working directory. */
const load = createRequire(resolve('test/databases/package.json'));

/** `help` says how to get the driver; `readOnly` is the name of its option. */
function find(
  name: string,
  help: string,
  readOnly: string,
  classOf: (driver: unknown) => Constructor,
): SqliteUnderTest | string {
  try {
    const Database = classOf(load(name));
    new Database(':memory:', {}).close();
    const open = (file: string, isReadOnly = false) => {
      const database = new Database(file, { [readOnly]: isReadOnly });
      // Nobody needs these files after a power cut.
      database.exec('pragma synchronous = off');
      return database;
    };
    return { name, open };
  } catch (error) {
    const [reason] = String(error).split('\n');
    return `${name} is missing (${reason}); ${help}.`;
  }
}

export interface SqliteDrivers {
  readonly drivers: readonly SqliteUnderTest[];
  /** A sentence for each driver that is missing. */
  readonly reasons: readonly string[];
}

export function findSqliteDrivers(): SqliteDrivers {
  const results = [
    find(
      'better-sqlite3',
      '`npm ci --prefix test/databases` installs it',
      'readonly',
      (driver) => driver as Constructor,
    ),
    find(
      'node:sqlite',
      'Node.js has it from 22.13 on',
      'readOnly',
      (driver) => (driver as { readonly DatabaseSync: Constructor }).DatabaseSync,
    ),
  ];
  return {
    drivers: results.filter((each) => typeof each !== 'string'),
    reasons: results.filter((each) => typeof each === 'string'),
  };
}
