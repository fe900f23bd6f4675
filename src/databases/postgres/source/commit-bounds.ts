// Computes the low watermark for polling by timestamps: the time before which no open transaction
// can have written a row.
import type { SqlDatabase } from '../../shared/sql-database.ts';
import { BEGIN_READING } from '../../shared/sql-text.ts';
import { inTransaction } from '../../shared/transaction.ts';

/**
 * As a `timestamptz` and as a `timestamp`. A time without a zone is UTC, or in the zone of the
 * server, the database or a role: the earliest one is safe. A session takes a moment to report that
 * its transaction has begun, hence the second. A column may cut times to whole seconds.
 */
const BOUND = `
  select b, (select min(b at time zone zone) from (
      select 'UTC' union all select reset_val from pg_settings where name = 'TimeZone'
      union all select substr(setting, 10) from pg_db_role_setting, unnest(setconfig) setting
      where setting ~* '^TimeZone=[a-z]' and setdatabase in (
        0, (select oid from pg_database where datname = current_database()))) z (zone)), can
  from (select pg_has_role('pg_read_all_stats', 'usage') as can) r, lateral (
    select coalesce(min(xact_start), clock_timestamp()) as oldest from pg_stat_activity
    where datname = current_database() and pid <> pg_backend_pid()
      and backend_type <> 'autovacuum worker') a, lateral (
    select date_trunc('second',
      least(oldest, case when pg_is_in_recovery() then pg_last_xact_replay_timestamp() end)
      - case when can and not pg_is_in_recovery() then interval '1 second'
        else $1::text::float8 * interval '1 millisecond' end) as b) t`;

const PREPARED = 'select transaction from pg_prepared_xacts where database = current_database()';

interface Watermarks {
  readonly withZone: string;
  readonly withoutZone: string;
}

export interface Bounds {
  /** Undefined while a transaction is open that was prepared before this process first looked. */
  readonly times: Watermarks | undefined;
  /** Whether this role sees when the transactions of others began. */
  readonly canSeeAll: boolean;
}

export class CommitBounds {
  readonly #database: SqlDatabase;
  readonly #overlapMs: number;
  /** The last bound for the transactions that belong to a session. */
  #last: Watermarks | undefined;
  /**
   * A prepared transaction has left its session, and the server no longer reports when it began. So
   * it keeps the bound from before it was first seen. The oldest one comes first.
   */
  readonly #prepared = new Map<string, Watermarks | undefined>();

  constructor(database: SqlDatabase, overlapMs: number) {
    this.#database = database;
    this.#overlapMs = overlapMs;
  }

  read(signal: AbortSignal): Promise<Bounds> {
    return inTransaction(this.#database, BEGIN_READING, signal, async (connection) => {
      // In this order, a transaction that is being prepared is in at least one of the results.
      const { rows } = await connection.query(BOUND, [String(this.#overlapMs)]);
      const ids = new Set((await connection.query(PREPARED)).rows.map(String));
      const [withZone = '', withoutZone = '', canSeeAll] = rows[0]?.map(String) ?? [];
      for (const id of this.#prepared.keys()) if (!ids.has(id)) this.#prepared.delete(id);
      for (const id of ids) if (!this.#prepared.has(id)) this.#prepared.set(id, this.#last);
      this.#last = { withZone, withoutZone };
      const [times] = [...this.#prepared.values(), this.#last];
      return { times, canSeeAll: canSeeAll === 't' };
    });
  }
}
