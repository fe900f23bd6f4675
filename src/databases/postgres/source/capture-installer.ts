// Creates the triggers and the tables for change records, finds out whether they are intact, and
// removes them.

import type { Clock, Logger } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { pause } from '../../../host/index.ts';
import { reasonOf } from '../../../lib/error-helpers.ts';
import { retryDelayMs } from '../../../lib/retry-delay.ts';
import { sqlStateOf } from '../../shared/database-error.ts';
import { ProgressLog } from '../../shared/progress-log.ts';
import { readerOf, type SourceReaderInfo } from '../../shared/reader-registry.ts';
import type { SqlConnection, SqlDatabase } from '../../shared/sql-database.ts';
import { BEGIN_IN_SOURCE, list, SCHEMA } from '../../shared/sql-text.ts';
import { inTransaction, withConnection } from '../../shared/transaction.ts';
import type { PostgresSourceTable } from './source-table.ts';
import {
  CREATE_SCHEMA,
  CREATE_WAKE_TRIGGER,
  captureBody,
  captureFunction,
  createFunction,
  createTriggers,
  DROP_WAKE_TRIGGER,
  enableAlways,
  legacyCaptureBody,
  ROW_TRIGGER,
  SOURCE_TABLES,
  TRUNCATE_TRIGGER,
  WAKE_TRIGGER,
} from './trigger-ddl.ts';

/** Members of a cluster that start together would create the same schema at the same time. */
const LOCK = `select pg_advisory_xact_lock(hashtext('${SCHEMA}'))`;
/**
 * `create trigger` waits for open transactions, and meanwhile blocks all that come after it. With
 * several tables or partitions, that can be a deadlock, in which the server aborts the application
 * after `deadlock_timeout` (1 s). So the first tries give way before that. The later ones are for
 * tables that are never free of long transactions.
 */
const SHORT_WAIT_MS = 400;
const SHORT_TRIES = 5;
const LONG_WAIT_MS = 2000;
const LOCK_TRIES = 10;
const DEADLOCK_DETECTED = '40P01';
const LOCK_NOT_AVAILABLE = '55P03';
const INSUFFICIENT_PRIVILEGE = '42501';

/**
 * A trigger may have missed changes if it was created again, or was off for a moment. Either gives
 * its row in the catalog another `xmin`. Each partition has a trigger of its own.
 */
const CAPTURES = `
  select t.oid || '.' || t.xmin || '.' || u.xmin, p.prosrc = x.legacy, t.tgenabled = 'A',
    pg_has_role(p.proowner, 'usage')
  from unnest($1::oid[], $2::text[], $3::text[]) with ordinality as x(oid, body, legacy, n)
    left join (pg_trigger t join pg_proc p on p.oid = t.tgfoid) on t.tgrelid = x.oid
      and t.tgname = '${ROW_TRIGGER}' and p.prosrc in (x.body, x.legacy)
      and not exists (with recursive tree as (select t.tgrelid as oid union all
          select inhrelid from pg_inherits join tree on inhparent = tree.oid)
        select from tree join pg_trigger g on g.tgrelid = tree.oid
        where g.tgfoid = t.tgfoid and g.tgenabled not in ('O', 'A'))
    left join pg_trigger u on u.tgrelid = t.tgrelid and u.tgname = '${TRUNCATE_TRIGGER}'
  order by x.n`;

const OUR_SCHEMA = `(select oid from pg_namespace where nspname = '${SCHEMA}')`;
/** The owner of a schema may drop everything in it. */
const OWNS_SCHEMA = `
  (select pg_has_role(nspowner, 'usage') from pg_namespace where nspname = '${SCHEMA}')`;
const INSTALLED = `
  select n is not null,
    case when n is null then has_database_privilege(current_database(), 'create')
      else has_schema_privilege(n, 'create') end,
    has_schema_privilege(n, 'usage') and can_write is not false, tables, quote_ident(current_user)
  from (select ${OUR_SCHEMA} as n) s, lateral (
    select count(*) as tables, bool_and(has_table_privilege(oid, 'delete')) as can_write
    from pg_class where relnamespace = n and relname in ('change', 'reader', 'source')) t`;

/** The functions that capture changes, and whether this role may drop them. */
const FUNCTIONS = `
  select '${SCHEMA}.' || proname, pg_has_role(proowner, 'usage') or ${OWNS_SCHEMA},
    exists (select from pg_trigger where tgfoid = p.oid and tgrelid = $1::oid and tgparentid = 0)
  from pg_proc p where pronamespace = ${OUR_SCHEMA} and proname ~ '^capture_[0-9a-f]{16}$'`;

/** Unlike `to_regclass`, it needs no right on the schema. */
const HAS_READERS = `
  select from pg_class where relnamespace = ${OUR_SCHEMA} and relname = 'reader'`;
export const READERS: string = `
  select id, stream, extract(epoch from now() - seen_at) * 1000 from ${SCHEMA}.reader`;

export interface Capture {
  /** Undefined if the changes of the table are not captured. */
  readonly id: string | undefined;
  /** Whether the second release has installed the function. */
  readonly isLegacy: boolean;
  /** Whether it also runs for sessions that write as a replica. */
  readonly isAlways: boolean;
  /** Whether this role may replace the function. */
  readonly isOwned: boolean;
}

export function isLockTimeout(error: unknown): boolean {
  return causeStateOf(error) === LOCK_NOT_AVAILABLE;
}

function causeStateOf(error: unknown): string | undefined {
  return sqlStateOf(error instanceof CoxswainError ? error.cause : error);
}

/** Whether a transaction that records changes notifies listeners. */
export async function hasWakeTrigger(connection: SqlConnection): Promise<boolean> {
  return (await readWakeTrigger(connection)) !== undefined;
}

/** The trigger from before 0.2 is not deferred, and makes `prepare transaction` fail. */
async function readWakeTrigger(connection: SqlConnection): Promise<'safe' | 'harmful' | undefined> {
  const text = `select tgdeferrable or current_setting('max_prepared_transactions') = '0'
    from pg_trigger where tgrelid = to_regclass('${SCHEMA}.change')
      and tgname = '${WAKE_TRIGGER}' and tgenabled in ('O', 'A')`;
  const [row] = (await connection.query(text)).rows;
  return row && (row[0] === 't' ? 'safe' : 'harmful');
}

/** One for each table. */
export async function readCaptures(
  connection: SqlConnection,
  tables: readonly PostgresSourceTable[],
): Promise<readonly Capture[]> {
  const all = tables.map(({ catalog }) => catalog);
  const values = [all.map(({ oid }) => oid), all.map(captureBody), all.map(legacyCaptureBody)];
  const { rows } = await connection.query(CAPTURES, values);
  return rows.map(([id, isLegacy, isAlways, isOwned]) => ({
    id: id ?? undefined,
    isLegacy: isLegacy === 't',
    isAlways: isAlways === 't',
    isOwned: isOwned === 't',
  }));
}

export interface CaptureInstallerOptions {
  readonly database: SqlDatabase;
  /** Whether missing triggers are created. */
  readonly install: boolean;
  /** Whether writers wake the source. */
  readonly notify: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class CaptureInstaller {
  readonly #options: CaptureInstallerOptions;
  readonly #warned = new Set<string>();

  constructor(options: CaptureInstallerOptions) {
    this.#options = options;
  }

  /** Why the changes of a table cannot be captured, if it has no triggers. */
  refusalFor({ catalog, role, shape }: PostgresSourceTable): CoxswainError | undefined {
    const { database, install } = this.#options;
    if (install && catalog.canTrigger) return undefined;
    const statement = `grant trigger on ${catalog.sql} to ${role}`;
    const reason = install
      ? `this role may not create triggers on ${shape.name}: ${statement}`
      : `changes of ${shape.name} are not captured; run the statements of ddl().source`;
    return new CoxswainError('ERR_SCHEMA', `${database.label}: ${reason}`);
  }

  /** Creates what is missing and upgrades what is old, if it may. Warns of what remains to do. */
  async install(tables: readonly PostgresSourceTable[], signal: AbortSignal): Promise<void> {
    const { database, install, notify } = this.#options;
    const found = await inTransaction(database, BEGIN_IN_SOURCE, signal, async (connection) => {
      if (install) await this.#createTables(connection);
      const wake = notify ? await readWakeTrigger(connection) : 'safe';
      return { captures: await readCaptures(connection, tables), wake };
    });
    const progress = new ProgressLog(this.#options);
    for (const [at, table] of tables.entries()) {
      progress.report(`${database.label}: installing`, at, tables.length, 'tables');
      const { catalog, shape } = table;
      const capture = found.captures[at];
      if (capture?.id === undefined) await this.#createTriggers(table, signal);
      else if (capture.isLegacy) await this.#upgrade(table, capture, signal);
      if (capture?.id === undefined ? catalog.isOwned : capture.isAlways) continue;
      const writers = 'with session_replication_role = replica, as a subscription does';
      const fact = `changes of ${shape.name} are missed if they are made ${writers}`;
      this.#warn(`${fact}; run as the owner of the table: ${enableAlways(catalog)}`);
    }
    if (found.wake === 'safe') return;
    if (install) await this.runLocked(signal, (each) => each.query(CREATE_WAKE_TRIGGER.join(';')));
    else if (found.wake === 'harmful') {
      this.#warn('notify makes `prepare transaction` fail; run the statements of ddl().source');
    }
  }

  async #createTables(connection: SqlConnection): Promise<void> {
    await connection.query(LOCK);
    const [hasSchema, canCreate, canUse, count, role] =
      (await connection.query(INSTALLED)).rows[0] ?? [];
    if (canUse === 'f' || (count !== '3' && canCreate !== 't')) {
      const grant = (on: string) => `grant all on ${on} ${SCHEMA} to ${role}`;
      const statement =
        hasSchema === 't'
          ? list(['schema', 'all tables in schema'], grant, '; ')
          : `create schema ${SCHEMA} authorization ${role}`;
      const reason = `this role needs a schema ${SCHEMA} for its change records`;
      throw new CoxswainError(
        'ERR_SCHEMA',
        `${this.#options.database.label}: ${reason}: ${statement}`,
      );
    }
    if (count === '3') return;
    if (hasSchema !== 't') await connection.query(CREATE_SCHEMA);
    // If one of the tables was dropped, all readers have missed changes.
    await connection.query([...SOURCE_TABLES, `delete from ${SCHEMA}.reader`].join(';'));
  }

  /**
   * Only the owner of a table may drop its triggers, but they also go with their function. So do
   * those that a renamed table has taken along.
   */
  async #createTriggers(table: PostgresSourceTable, signal: AbortSignal): Promise<void> {
    const refusal = this.refusalFor(table);
    if (refusal !== undefined) throw refusal;
    const { catalog } = table;
    await this.runLocked(signal, async (connection) => {
      // Another member may have been faster.
      if ((await readCaptures(connection, [table]))[0]?.id !== undefined) return;
      const { rows } = await connection.query(FUNCTIONS, [catalog.oid]);
      const own = captureFunction(catalog.sql);
      const isInTheWay = ([name, canDrop, isUsed]: (typeof rows)[number]) =>
        canDrop === 't' && (name === own || isUsed === 't');
      const drops = rows.filter(isInTheWay).map(([name]) => `drop function ${name}() cascade`);
      await connection.query([...drops, ...createTriggers(catalog)].join(';'));
    });
  }

  /** Replacing the function misses no change. */
  async #upgrade(
    table: PostgresSourceTable,
    { isOwned }: Capture,
    signal: AbortSignal,
  ): Promise<void> {
    const { catalog, shape } = table;
    if (this.#options.install && isOwned && catalog.isOwned) {
      await this.runLocked(signal, (each) => each.query(createFunction(catalog)));
      return;
    }
    const fact = `the trigger on ${shape.name} is from an older version`;
    const risk = 'and makes writes fail if a key column is renamed';
    this.#warn(`${fact}, ${risk}; run ddl().source as the owner`);
  }

  #warn(message: string): void {
    const { database, logger } = this.#options;
    if (!this.#warned.has(message)) logger.warn({}, `${database.label}: ${message}`);
    this.#warned.add(message);
  }

  /** Tries again while open transactions are in the way. */
  async runLocked(
    signal: AbortSignal,
    work: (connection: SqlConnection) => Promise<unknown>,
    maxTries: number = LOCK_TRIES,
  ): Promise<void> {
    const { clock, database } = this.#options;
    for (let tries = 1; ; tries++) {
      try {
        const waitMs = tries <= SHORT_TRIES ? SHORT_WAIT_MS : LONG_WAIT_MS;
        const begin = `${BEGIN_IN_SOURCE};set local lock_timeout = ${waitMs};${LOCK}`;
        await inTransaction(database, begin, signal, work);
        return;
      } catch (error) {
        const hasGivenWay = isLockTimeout(error) || causeStateOf(error) === DEADLOCK_DETECTED;
        if (!hasGivenWay || tries >= maxTries) throw error;
        const delayMs = retryDelayMs(tries, { firstMs: 200, maxMs: 2000 }, Math.random());
        await pause(clock, delayMs, signal);
      }
    }
  }

  /** Removes the triggers of tables that have left the list. `tables` are quoted names. */
  async removeUnused(tables: readonly string[], signal: AbortSignal): Promise<void> {
    if (tables.length === 0 || !this.#options.install) return;
    const remove = async (connection: SqlConnection) =>
      connection.query((await dropUnused(connection, tables)).join(';'));
    try {
      await this.runLocked(signal, remove, 3);
    } catch (error) {
      signal.throwIfAborted();
      const fact = `the triggers on ${tables.join(', ')} remain until uninstall()`;
      this.#warn(`${fact}: ${reasonOf(error)}`);
    }
  }

  listReaders(signal: AbortSignal): Promise<readonly SourceReaderInfo[]> {
    return withConnection(this.#options.database, signal, async (connection) => {
      if ((await connection.query(HAS_READERS)).count === 0) return [];
      return (await connection.query(`${READERS} order by stream, id`)).rows.map(readerOf);
    });
  }

  /** Removes readers and their triggers, and everything else after the last reader. */
  async uninstall(
    tables: readonly string[],
    readers: readonly string[],
    signal: AbortSignal,
  ): Promise<void> {
    let denied: string | undefined;
    await this.runLocked(signal, async (connection) => {
      const hasReaders = (await connection.query(HAS_READERS)).count > 0;
      const select = async (text: string, ...values: (readonly string[])[]) =>
        hasReaders ? (await connection.query(text, values)).rows.map(String) : [];
      const remove = `with gone as (
        delete from ${SCHEMA}.reader where id = any ($1::uuid[]) returning tables)
        select unnest(tables) from gone`;
      const own = await select(remove, readers);
      const isLast = (await select(`select id from ${SCHEMA}.reader`)).length === 0;
      const statements = await dropUnused(connection, isLast ? undefined : [...tables, ...own]);
      if (!hasReaders && statements.length === 0) return;
      const all = list(['change', 'reader', 'source'], (name) => `${SCHEMA}.${name}`);
      const rest = isLast ? [`drop table if exists ${all}`] : [];
      // Another stream that needs the notifications creates them again within seconds.
      const text = [...statements, ...rest, DROP_WAKE_TRIGGER].join('; ');
      await connection.query('savepoint dropping');
      await connection.query(text).catch((error: unknown) => {
        if (sqlStateOf(error) !== INSUFFICIENT_PRIVILEGE) throw error;
        denied = text;
        return connection.query('rollback to savepoint dropping');
      });
    });
    if (denied === undefined) return;
    const fact = 'the triggers belong to another role; call this again after that role has run';
    throw new CoxswainError('ERR_SCHEMA', `${this.#options.database.label}: ${fact}: ${denied}`);
  }
}

/** The statements that drop the triggers of these tables that no reader needs, or all triggers. */
async function dropUnused(
  connection: SqlConnection,
  tables: readonly string[] | undefined,
): Promise<readonly string[]> {
  const text = `select distinct unnest(tables) from ${SCHEMA}.reader`;
  const followed = tables === undefined ? [] : (await connection.query(text)).rows;
  const kept = new Set(followed.map(([table]) => captureFunction(String(table))));
  const wanted = tables && new Set(tables.map(captureFunction));
  return (await connection.query(FUNCTIONS, [null])).rows
    .map(([name]) => String(name))
    .filter((name) => !kept.has(name) && wanted?.has(name) !== false)
    .map((name) => `drop function ${name}() cascade`);
}
