// Creates the triggers and the tables for noted changes, finds out whether they are intact, and
// removes them.
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { sqlStateOf } from '../shared/database-error.ts';
import { Pause } from '../shared/pause.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { hashText, SCHEMA } from '../shared/sql-text.ts';
import { inTransaction } from '../shared/transaction.ts';
import type { SourceTable } from './row-reader.ts';
import {
  CREATE_WAKE_TRIGGER,
  captureBody,
  captureFunction,
  createTriggers,
  DROP_WAKE_TRIGGER,
  dropTriggers,
  ROW_TRIGGER,
  SOURCE_TABLES,
  TRUNCATE_TRIGGER,
  WAKE_TRIGGER,
} from './trigger-ddl.ts';

/** Members of a cluster that start together would create the same schema at the same time. */
const LOCK = `select pg_advisory_xact_lock(hashtext('${SCHEMA}'))`;
/** `create trigger` waits for open transactions, and meanwhile blocks all that come after it. */
const LOCK_TIMEOUT = "set local lock_timeout = '2s'";
const LOCK_TRIES = 8;
const LOCK_NOT_AVAILABLE = '55P03';

/**
 * A trigger may have missed changes if it was created again, or was off for a moment. Either gives
 * its row in the catalog another `xmin`. The columns are written as `layoutOf` writes them.
 */
const CAPTURES = `
  select t.oid || '.' || t.xmin || '.' || u.xmin, (
    select string_agg(a.attname || ' ' || a.xmin, ',' order by a.attnum) from pg_attribute a
    where a.attrelid = x.c0::oid and a.attnum > 0 and not a.attisdropped)
  from unnest($1::text[], $2::text[]) with ordinality as x(c0, body, n)
    left join pg_trigger t on t.tgrelid = x.c0::oid and t.tgname = '${ROW_TRIGGER}'
      and t.tgenabled in ('O', 'A')
      and exists (select from pg_proc p where p.oid = t.tgfoid and p.prosrc = x.body)
    left join pg_trigger u on u.tgrelid = t.tgrelid and u.tgname = '${TRUNCATE_TRIGGER}'
      and u.tgenabled in ('O', 'A')
  order by x.n`;

export interface Capture {
  /** Undefined if the changes of the table are not noted. */
  readonly id: string | undefined;
  /** `layoutOf` all columns that the table has now. */
  readonly layout: string;
}

/** Whether a transaction that notes changes notifies those who listen. */
export async function hasWakeTrigger(connection: SqlConnection): Promise<boolean> {
  const text = `select from pg_trigger where tgrelid = to_regclass('${SCHEMA}.change')
    and tgname = '${WAKE_TRIGGER}' and tgenabled in ('O', 'A')`;
  return (await connection.query(text)).rows.length > 0;
}

/** One for each table. */
export async function readCaptures(
  connection: SqlConnection,
  tables: readonly SourceTable[],
): Promise<readonly Capture[]> {
  const oids = tables.map(({ catalog }) => catalog.oid);
  const bodies = tables.map(({ catalog }) => captureBody(catalog));
  const { rows } = await connection.query(CAPTURES, [oids, bodies]);
  return rows.map(([id, layout]) => ({ id: id ?? undefined, layout: hashText(layout ?? '') }));
}

export class CaptureInstaller {
  readonly #clock: Clock;
  readonly #database: SqlDatabase;

  constructor(database: SqlDatabase, clock: Clock) {
    this.#database = database;
    this.#clock = clock;
  }

  /** Creates what is missing. */
  async install(
    tables: readonly SourceTable[],
    isNotified: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const found = await inTransaction(this.#database, 'begin', signal, async (connection) => {
      await connection.query(LOCK);
      const [exists] = (await connection.query(`select to_regclass('${SCHEMA}.source')`)).rows;
      if (exists?.[0] === null) await connection.query(SOURCE_TABLES.join(';'));
      const isAwake = !isNotified || (await hasWakeTrigger(connection));
      return { captures: await readCaptures(connection, tables), isAwake };
    });
    const missing = tables.filter((_, at) => found.captures[at]?.id === undefined);
    for (const table of missing) await this.#createTriggers(table, signal);
    if (!found.isAwake) await this.#runLocked(CREATE_WAKE_TRIGGER, signal);
  }

  async #createTriggers(table: SourceTable, signal: AbortSignal): Promise<void> {
    const { catalog, shape } = table;
    if (!catalog.canTrigger) {
      const message = `${this.#database.label}: this role may not create triggers on ${shape.name}`;
      const statement = `grant trigger on ${catalog.sql} to current_user`;
      throw new CoxswainError('ERR_SCHEMA', `${message}: ${statement}`);
    }
    await this.#runLocked(createTriggers(catalog), signal);
  }

  /** Tries again while open transactions are in the way. */
  async #runLocked(triggers: readonly string[], signal: AbortSignal): Promise<void> {
    const statements = [LOCK_TIMEOUT, LOCK, ...triggers].join(';');
    for (let tries = 1; ; tries++) {
      try {
        await inTransaction(this.#database, 'begin', signal, (each) => each.query(statements));
        return;
      } catch (error) {
        const cause = error instanceof CoxswainError ? error.cause : error;
        if (sqlStateOf(cause) !== LOCK_NOT_AVAILABLE || tries === LOCK_TRIES) throw error;
        const delayMs = retryDelayMs(tries, { firstMs: 200, mostMs: 2000 }, Math.random());
        await new Pause(this.#clock).wait(delayMs, signal);
      }
    }
  }

  /**
   * Removes a reader, and the triggers of tables that no other one follows: it would miss changes
   * without them.
   */
  async uninstall(
    tables: readonly SourceTable[],
    reader: string | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    await inTransaction(this.#database, 'begin', signal, async (connection) => {
      await connection.query(`${LOCK_TIMEOUT};${LOCK}`);
      const [exists] = (await connection.query(`select to_regclass('${SCHEMA}.reader')`)).rows;
      if (exists?.[0] === null) return;
      await connection.query(`delete from ${SCHEMA}.reader where id = $1::uuid`, [reader ?? null]);
      const followed = await connection.query(
        `select distinct unnest(tables) from ${SCHEMA}.reader`,
      );
      const kept = new Set(followed.rows.map(([table]) => table));
      const statements = tables
        .filter(({ catalog }) => !kept.has(catalog.sql))
        .flatMap(({ catalog }) => [
          ...dropTriggers(catalog),
          `drop function if exists ${captureFunction(catalog)}()`,
        ]);
      const all = ['change', 'reader', 'source'].map((name) => `${SCHEMA}.${name}`);
      const rest = kept.size === 0 ? [`drop table ${all.join(', ')}`] : [];
      // Another stream that needs the notifications creates them again within seconds.
      await connection.query([...statements, ...rest, DROP_WAKE_TRIGGER].join(';'));
    });
  }
}
