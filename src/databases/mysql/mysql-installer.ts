// Creates, replaces and removes the triggers of a reader in MariaDB and MySQL.

import type { Clock, Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause } from '../../host/index.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { MAX_BATCH_RECORDS } from '../shared/batch-limits.ts';
import { ProgressLog } from '../shared/progress-log.ts';
import { type ReaderRegistry, readerOf, type SourceReaderInfo } from '../shared/reader-registry.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { withConnection } from '../shared/transaction.ts';
import { errorNumberOf } from './from-mysql2.ts';
import { isSameTable, type MysqlTableName, qualifiedName } from './mysql-foreign-keys.ts';
import { avoidGapLocks, readAccount } from './mysql-server.ts';
import type { MysqlTable } from './mysql-source-table.ts';
import { LOCK_WAIT_TIMEOUT, objectToHiddenLocks, runExclusively } from './mysql-table-lock.ts';
import {
  deletionOfRecords,
  MYSQL_TABLES,
  type MysqlTrigger,
  triggerPrefix,
} from './mysql-triggers.ts';
import { writeSource } from './write-source.ts';

export interface InstalledTrigger {
  readonly name: string;
  readonly created: string;
  readonly table: MysqlTableName;
}

const TRIGGERS = `
  select trigger_name, cast(created as char), event_object_schema, event_object_table
  from information_schema.triggers where left(trigger_name, 26) = ?`;
/** A copy of the database has triggers with the same names, which must be left alone. */
const CHANGE_TABLE = "concat('`', replace(database(), '`', '``'), '`.`coxswain_change`')";
const WRITES_HERE = `(event_object_schema = database()
  or locate(${CHANGE_TABLE}, action_statement) > 0)`;

/** A trigger for a cascade into another database belongs to a reader of that database. */
const TRIGGER_OWNERS = `
  select distinct substr(trigger_name, 10, 16) from information_schema.triggers
  where event_object_schema = database() and trigger_name regexp '^coxswain_[0-9a-f]{16}_'
    and (locate('into \`coxswain_change\`', action_statement) > 0
      or locate(${CHANGE_TABLE}, action_statement) > 0)`;
/** In `coxswain_reader.done`: the row only tells an idle stream that this is still its source. */
const RETIRED = -4;
export const READERS: string = `
  select id, stream, cast(timestampdiff(second, seen_at, now()) * 1000 as char)
  from coxswain_reader where done <> ${RETIRED}`;
/** In `coxswain_reader.done`: a dump has brought the reader's triggers, but not its row. */
export const ADOPTED = -3;

const NO_SUCH_TRIGGER = 1360;
const NEEDS_SUPER = 1419;
const DENIED = 1142;
/** Only the later tries queue for a table, which can abort a transaction of the application. */
const CAREFUL_TRIES = 5;
const MAX_TRIES = 10;

export async function hasTable(connection: SqlConnection, name: string): Promise<boolean> {
  const text = `select 1 from information_schema.tables
    where table_schema = database() and table_name = ?`;
  return (await connection.query(text, [name])).rows.length > 0;
}

/** Readers that exist without the table of change records have missed changes, and are flagged. */
export async function createTables(connection: SqlConnection): Promise<void> {
  const hasReaders = await hasTable(connection, 'coxswain_reader');
  if (hasReaders && (await hasTable(connection, 'coxswain_change'))) return;
  if (hasReaders) await connection.query('update coxswain_reader set done = -2 where done >= 0');
  for (const statement of MYSQL_TABLES) await connection.query(statement);
}

/** Those that have no row in `coxswain_reader` come last, and have no `idleMs`. */
async function listReaders(connection: SqlConnection): Promise<readonly SourceReaderInfo[]> {
  const hasRows = await hasTable(connection, 'coxswain_reader');
  // A reader has its row before its first trigger, so this order finds the row of a new one.
  const owners = (await connection.query(TRIGGER_OWNERS)).rows.map(String);
  const rows = hasRows ? (await connection.query(`${READERS} order by stream, id`)).rows : [];
  const lost = owners.filter((owner) => !rows.some(([id]) => id === owner));
  return [
    ...rows.map(readerOf),
    ...lost.map((id) => ({ id, stream: undefined, idleMs: undefined })),
  ];
}

/** Gives a row to each reader that has only triggers, so that it is removed as idle. */
export async function adoptReaders(connection: SqlConnection): Promise<void> {
  const text = `insert ignore into coxswain_reader (id, stream, done) values (?, '', ${ADOPTED})`;
  for (const { id, idleMs } of await listReaders(connection)) {
    if (idleMs === undefined) await connection.query(text, [id]);
  }
}

/** The triggers of a reader in these databases. */
export async function readTriggers(
  connection: SqlConnection,
  reader: string,
  schemas: readonly string[],
): Promise<readonly InstalledTrigger[]> {
  const found: (readonly InstalledTrigger[])[] = [];
  for (const schema of new Set(schemas)) {
    const condition = `event_object_schema = ? and ${WRITES_HERE}`;
    found.push(await selectTriggers(connection, condition, [triggerPrefix(reader), schema]));
  }
  return found.flat();
}

async function selectTriggers(
  connection: SqlConnection,
  condition: string,
  values: readonly string[],
): Promise<readonly InstalledTrigger[]> {
  const text = `${TRIGGERS} and ${condition} order by trigger_name`;
  return (await connection.query(text, values)).rows.map(([name, created, schema, table]) => ({
    name: String(name),
    created: String(created),
    table: { schema: String(schema), name: String(table) },
  }));
}

/** The triggers go first, so that nothing is recorded for a reader that does not exist. */
export async function removeReader(
  connection: SqlConnection,
  reader: string,
  mayQueue = false,
): Promise<void> {
  await dropTriggers(connection, reader, mayQueue);
  await discardRecords(connection, reader);
  await connection.query('delete from coxswain_reader where id = ?', [reader]);
}

/** Removes the triggers and the records of a reader whose stream may come back. */
export async function retireReader(connection: SqlConnection, reader: string): Promise<void> {
  await dropTriggers(connection, reader, false);
  await discardRecords(connection, reader);
  await connection.query(`delete from coxswain_reader where id = ? and done = ${ADOPTED}`, [
    reader,
  ]);
  await connection.query(`update coxswain_reader set done = ${RETIRED} where id = ?`, [reader]);
}

/** Flags the reader first, so that it copies its tables again if it comes back. */
export async function discardRecords(connection: SqlConnection, reader: string): Promise<void> {
  await connection.query('update coxswain_reader set done = least(done, -2) where id = ?', [
    reader,
  ]);
  // One statement for all records would wait for each transaction that is writing one.
  const committed = `select id from coxswain_change where reader = ? limit ${MAX_BATCH_RECORDS}`;
  for (let isMore = true; isMore;) {
    const { rows } = await connection.query(committed, [reader]);
    await avoidGapLocks(connection);
    await connection.query(deletionOfRecords(rows.flat()));
    isMore = rows.length === MAX_BATCH_RECORDS;
  }
}

async function dropTriggers(
  connection: SqlConnection,
  reader: string,
  mayQueue: boolean,
): Promise<void> {
  for (const trigger of await selectTriggers(connection, WRITES_HERE, [triggerPrefix(reader)])) {
    await dropTrigger(connection, trigger, mayQueue);
  }
}

async function dropTrigger(
  connection: SqlConnection,
  trigger: InstalledTrigger,
  mayQueue = false,
): Promise<void> {
  const name = qualifiedName({ schema: trigger.table.schema, name: trigger.name });
  try {
    await runExclusively(connection, trigger.table, `drop trigger ${name}`, mayQueue);
  } catch (error) {
    if (errorNumberOf(error) !== NO_SUCH_TRIGGER) throw error;
  }
}

/** A trigger that the role may not create. The error has the remedy. */
export interface RefusedTrigger {
  readonly trigger: MysqlTrigger;
  readonly error: CoxswainError;
}

export interface MysqlInstallerOptions {
  readonly database: SqlDatabase;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class MysqlInstaller implements ReaderRegistry {
  readonly #options: MysqlInstallerOptions;

  constructor(options: MysqlInstallerOptions) {
    this.#options = options;
  }

  /**
   * Creates new triggers before it drops the old ones, so that no change is missed in between. The
   * tables in `intact` are captured already, and keep their triggers if those cannot be replaced.
   * It stops at the first trigger that another table needs and the role may not create.
   */
  async install(
    planned: readonly MysqlTrigger[],
    installed: readonly InstalledTrigger[],
    intact: readonly MysqlTable[],
    signal: AbortSignal,
  ): Promise<RefusedTrigger | undefined> {
    const { database, logger } = this.#options;
    const present = new Map(installed.map((trigger) => [trigger.name, trigger]));
    const missing = planned.filter(({ name, table }) => {
      const found = present.get(name);
      return found === undefined || !isSameTable(found.table, table);
    });
    const names = new Set(planned.map(({ name }) => name));
    const outdated = installed.filter(({ name }) => !names.has(name));
    const progress = new ProgressLog(this.#options);
    let created = 0;
    const create = async (trigger: MysqlTrigger, maxTries: number) => {
      await this.#create(trigger, present.get(trigger.name), maxTries, signal);
      progress.report(`${database.label}: installing`, ++created, missing.length, 'triggers');
    };
    const isUpgrade = ({ captured }: MysqlTrigger) => captured.every((one) => intact.includes(one));
    for (const trigger of missing.filter((each) => !isUpgrade(each))) {
      try {
        await create(trigger, MAX_TRIES);
      } catch (error) {
        if (!(error instanceof CoxswainError) || error.code !== 'ERR_SCHEMA') throw error;
        return { trigger, error };
      }
    }
    try {
      for (const trigger of missing.filter(isUpgrade)) await create(trigger, 1);
      for (const trigger of outdated) {
        await writeSource(database, signal, (each) => dropTrigger(each, trigger));
      }
    } catch (error) {
      if (errorNumberOf(error) === undefined) throw error;
      const fact = 'outdated triggers remain until the next start';
      const risk = 'with them, renaming a key column may make writes fail';
      logger.warn({}, `${database.label}: ${fact}; ${risk}: ${reasonOf(error)}`);
    }
    return undefined;
  }

  /** Drops the triggers that make every write to their table fail. It waits for a busy table. */
  async dropHarmful(
    tables: readonly MysqlTable[],
    installed: readonly InstalledTrigger[],
    signal: AbortSignal,
  ): Promise<void> {
    const { database, logger } = this.#options;
    for (const table of tables.filter(({ takesTriggers }) => !takesTriggers)) {
      try {
        for (const trigger of installed.filter((each) => isSameTable(each.table, table))) {
          await this.whenFree(MAX_TRIES, signal, (connection, mayQueue) =>
            dropTrigger(connection, trigger, mayQueue),
          );
        }
      } catch (error) {
        if (errorNumberOf(error) === undefined) throw error;
        const fact = `writes to table ${table.name} fail until its triggers coxswain_… are dropped`;
        logger.warn({}, `${database.label}: ${fact}: ${reasonOf(error)}`);
      }
    }
  }

  /** A table that was renamed has taken its trigger along: `stray` has the name that is needed. */
  async #create(
    trigger: MysqlTrigger,
    stray: InstalledTrigger | undefined,
    maxTries: number,
    signal: AbortSignal,
  ): Promise<void> {
    try {
      await this.whenFree(maxTries, signal, async (connection, mayQueue) => {
        if (stray !== undefined) await dropTrigger(connection, stray, mayQueue);
        await runExclusively(connection, trigger.table, trigger.statement, mayQueue);
      });
    } catch (error) {
      const number = errorNumberOf(error);
      if (number !== DENIED && number !== NEEDS_SUPER) throw error;
      const { database } = this.#options;
      const table = qualifiedName(trigger.table);
      const remedy =
        number === DENIED
          ? `: grant trigger on ${table} to ${await withConnection(database, signal, readAccount)}`
          : ' while the binary log is on: set global log_bin_trust_function_creators = 1';
      const message = `${database.label}: this role may not create triggers on ${table}${remedy}`;
      throw new CoxswainError('ERR_SCHEMA', message, { cause: error });
    }
  }

  /** Triggers are only created or dropped when no transaction uses their table. */
  async whenFree(
    maxTries: number,
    signal: AbortSignal,
    work: (connection: SqlConnection, mayQueue: boolean) => Promise<void>,
  ): Promise<void> {
    const { clock, database } = this.#options;
    for (let tries = 1; ; tries++) {
      try {
        return await writeSource(database, signal, (each) => work(each, tries > CAREFUL_TRIES));
      } catch (error) {
        if (errorNumberOf(error) !== LOCK_WAIT_TIMEOUT || tries >= maxTries) throw error;
        const delayMs = retryDelayMs(tries, { firstMs: 200, maxMs: 2000 }, Math.random());
        await pause(clock, delayMs, signal);
      }
    }
  }

  listReaders(signal: AbortSignal): Promise<readonly SourceReaderInfo[]> {
    return withConnection(this.#options.database, signal, listReaders);
  }

  removeReaders(
    ids: readonly string[],
    signal: AbortSignal,
    maxTries: number = MAX_TRIES,
  ): Promise<void> {
    const { label } = this.#options.database;
    return this.whenFree(maxTries, signal, async (connection, mayQueue) => {
      const [objection] = ids.length > 0 ? await objectToHiddenLocks(connection, label) : [];
      if (objection !== undefined) throw new CoxswainError('ERR_SCHEMA', objection);
      for (const id of ids) await dropTriggers(connection, id, mayQueue);
      if (!(await hasTable(connection, 'coxswain_reader'))) return;
      await createTables(connection);
      for (const id of ids) await removeReader(connection, id, mayQueue);
      const { rows } = await connection.query(`${READERS} limit 1`);
      if (rows.length === 0) await connection.query('drop table coxswain_change, coxswain_reader');
    });
  }
}
