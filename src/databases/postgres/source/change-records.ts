// Reads the keys that triggers have recorded in PostgreSQL, and the rows with these keys.
import { Backlog, NEWEST_RECORDS } from '../../shared/backlog.ts';
import { MAX_BATCH_BYTES, MAX_BATCH_KEYS } from '../../shared/batch-limits.ts';
import type { KeyTuple } from '../../shared/key-spellings.ts';
import { type PackedRows, parseTexts } from '../../shared/packed-rows.ts';
import { PageSize } from '../../shared/page-size.ts';
import type { SqlConnection, SqlResult } from '../../shared/sql-database.ts';
import { list, quoteName, SCHEMA } from '../../shared/sql-text.ts';
import type { UnreadableRows } from '../../shared/unreadable-rows.ts';
import { fromRecorded } from '../usual-text.ts';
import { MAX_PACKED_COLUMNS, packChanges, readPacked } from './packed-reader.ts';
import { readAround } from './row-reader.ts';
import type { PostgresSourceTable } from './source-table.ts';
import type { CursorPage } from './trigger-cursor.ts';

/** Changes of transactions that were open in the snapshot $1, and of those that began after it. */
const UNSEEN = ['xid = any (array(select pg_snapshot_xip($1)))', 'xid >= pg_snapshot_xmax($1)'];

/** With `order by`, the index is used even if the table has never been analyzed. */
const HAS_UNSEEN = UNSEEN.map(
  (unseen) => `exists (select from (
    select from ${SCHEMA}.change where ${unseen} and tab = any ($2) order by xid, id limit 1) c)`,
).join(' or ');

/** For the snapshot $1 and the tables $2. More columns may be appended. */
export const POLL: string = `
  select pg_current_snapshot(), extract(epoch from pg_postmaster_start_time()),
    (select pruned > pg_snapshot_xmin($1) from ${SCHEMA}.source),
    ${HAS_UNSEEN}`
  .replaceAll('$1', '$1::pg_snapshot')
  .replaceAll('$2', '$2::text[]');

/**
 * Finds the next recorded keys, up to the snapshot $3 and after the change ($4, $5). Each part is
 * read in the order of the index, and no further than the limit: a transaction may change millions.
 */
const RECORDS = `
  with records as materialized (select xid, id, tab, key, at from (
    select c.* from pg_snapshot_xip($1) open, lateral (${nextRecords('xid = open')}) c
    union all (${nextRecords('xid >= pg_snapshot_xmax($1)')})) c order by xid, id limit $6),
  last as (select xid, id from records order by xid desc, id desc limit 1)
  select (select xid from last), (select id from last), tab, count(*), count(key),
    extract(epoch from clock_timestamp() - min(at)) * 1000`
  .replaceAll('$1', '$1::pg_snapshot')
  .replaceAll('$2', '$2::text[]')
  .replaceAll('$3', '$3::pg_snapshot')
  .replaceAll('$6', '$6::text::bigint');

/** The index of the first key column in a row of the result. */
const FIRST_KEY = 6;

/** One row for each table. Each column of its keys is a list; `width` is the most columns. */
function recordsQuery(width: number): string {
  const columns = Array.from({ length: width }, (_, at) => `key[${at + 1}]`);
  const lists = columns.map((each) => `(array_agg(${each}) filter (where key is not null))::text`);
  return `${RECORDS}, ${lists.join(', ')} from records group by tab`;
}

function nextRecords(unseen: string): string {
  return `
    select * from ${SCHEMA}.change where ${unseen} and tab = any ($2)
      and pg_visible_in_snapshot(xid, $3)
      and (xid, id) > ($4::text::xid8, $5::text::bigint) order by xid, id limit $6`;
}

const TRUNCATED = `
  select distinct tab from ${SCHEMA}.change where key is null and tab = any ($2::text[])
    and (${UNSEEN.join(' or ')})`.replaceAll('$1', '$1::pg_snapshot');

const NEWEST = `
  select id, tab, key from ${SCHEMA}.change order by xid desc, id desc limit ${NEWEST_RECORDS}`;

export interface RecordsQuery {
  readonly connection: SqlConnection;
  readonly tables: readonly PostgresSourceTable[];
  /** The changes that this snapshot shows have been read before. */
  readonly snapshot: string;
  /** Whether to look for the keys or rows that have made a query fail. */
  readonly isCareful: boolean;
  /** Collects the tables whose rows are read. */
  readonly read: Set<PostgresSourceTable>;
}

export interface RecordedRows {
  readonly packed: readonly PackedRows[];
  /** Quoted names of tables. */
  readonly truncated: ReadonlySet<string>;
  /** The position after these rows. */
  readonly next: CursorPage;
  readonly isLast: boolean;
  readonly ageMs: number;
}

type ReadRows = { readonly rows: readonly PackedRows[]; readonly bytes: number } | undefined;

export class ChangeRecords {
  readonly #unreadable: UnreadableRows;
  readonly #backlog = new Backlog();
  /**
   * How many rows one query returns. Longer lists cost both servers twice as much for each row,
   * because they need memory that a process gives back after each query.
   */
  readonly #size = new PageSize({ maxRows: 2000, maxBytes: 256 * 1024 });

  constructor(unreadable: UnreadableRows) {
    this.#unreadable = unreadable;
  }

  /** After an attempt that may have failed because of long rows. */
  reset(): void {
    this.#size.reset(1);
  }

  /** The rows that were recorded after `start`, as many as fit into a few megabytes. */
  async read(query: RecordsQuery, start: CursorPage): Promise<RecordedRows> {
    const next = await this.#readNext(query, start);
    if (!this.#backlog.isLongAfter(next.isLast)) return next;
    const { connection, read, tables } = query;
    const busy = new Set([...read].map(({ catalog }) => catalog.sql));
    const records = this.#backlog.overtaking((await connection.query(NEWEST)).rows, busy);
    const packed = [...next.packed];
    for (const table of tables) {
      const keys = records
        .flatMap(([, name, key]) => (name === table.catalog.sql && key ? [parseTexts(key)] : []))
        .filter(({ length }) => length === table.key.length);
      if (keys.length === 0) continue;
      read.add(table);
      packed.push(...(await this.#readEach(connection, table, keys)).rows);
    }
    return { ...next, packed };
  }

  async #readNext(query: RecordsQuery, start: CursorPage): Promise<RecordedRows> {
    const { connection, snapshot, tables } = query;
    const text = recordsQuery(Math.max(1, ...tables.map(({ key }) => key.length)));
    const names = tables.map(({ catalog }) => catalog.sql);
    const packed: PackedRows[] = [];
    const truncated = new Set<string>();
    let next = start;
    let ageMs = 0;
    let bytes = 0;
    for (let total = 0; total < MAX_BATCH_KEYS && bytes < MAX_BATCH_BYTES;) {
      const limit = Math.min(this.#size.rows, MAX_BATCH_KEYS - total);
      const position = [next.until, next.xid, next.id, String(limit)];
      const { rows } = await connection.query(text, [snapshot, names, ...position]);
      const read = await this.#readKeys(query, rows);
      if (read === undefined) {
        this.#size.shrink();
        continue;
      }
      const [xid, id] = rows[0] ?? [];
      if (rows.length > 0) next = { ...next, xid: String(xid), id: String(id) };
      if (total === 0) ageMs = Math.max(0, ...rows.map((row) => Number(row[5])));
      for (const part of read.rows) packed.push(part);
      for (const [, , table, all, keys] of rows) if (all !== keys) truncated.add(String(table));
      const count = rows.reduce((sum, row) => sum + Number(row[3]), 0);
      total += count;
      bytes += read.bytes;
      this.#size.learnBytes(count, read.bytes);
      if (count < limit) return { packed, truncated, next, ageMs, isLast: true };
    }
    return { packed, truncated, next, ageMs, isLast: false };
  }

  /** Returns undefined if the rows with these keys are too long to be read at once. */
  async #readKeys(query: RecordsQuery, records: SqlResult['rows']): Promise<ReadRows> {
    const all: PackedRows[] = [];
    let bytes = 0;
    for (const table of query.tables) {
      const own = records.find(([, , name]) => name === table.catalog.sql);
      const lists = own?.slice(FIRST_KEY, FIRST_KEY + table.key.length) ?? [];
      if (lists.every((values) => values === null)) continue;
      query.read.add(table);
      const read = await this.#readTable(query, table, lists.map(String));
      if (read === undefined) return undefined;
      for (const rows of read.rows) all.push(rows);
      bytes += read.bytes;
    }
    return { rows: all, bytes };
  }

  /** `lists` has an array of texts for each column of the key. */
  async #readTable(
    { connection, isCareful }: RecordsQuery,
    table: PostgresSourceTable,
    lists: readonly string[],
  ): Promise<ReadRows> {
    const isPlain =
      !isCareful &&
      table.columns.length <= MAX_PACKED_COLUMNS &&
      !table.key.some(({ isLoose }) => isLoose) &&
      !this.#unreadable.hasRowsOf(table.shape.name) &&
      !lists.some((values) => values.includes('NULL'));
    if (isPlain) return readPacked(connection, table, lists);
    const columns = lists.map(parseTexts);
    const all = (columns[0] ?? []).map((_, at) => columns.map((values) => values[at] ?? null));
    // A key with NULL was recorded when the key had fewer columns.
    const keys = all.filter((values) => !values.includes(null));
    return this.#readEach(connection, table, keys);
  }

  async #readEach(
    connection: SqlConnection,
    table: PostgresSourceTable,
    keys: readonly KeyTuple[],
  ): Promise<NonNullable<ReadRows>> {
    const unreadable = this.#unreadable;
    const usual = keys.map((values) =>
      values.map((value, at) => value && fromRecorded(table.key[at]?.type ?? '', value)),
    );
    const changes = await readAround({ connection, table, unreadable, isRecorded: true }, usual);
    return packChanges(table, unreadable.settle(changes));
  }
}

/** The quoted names of the tables that were truncated after the snapshot. */
export async function readTruncated({
  connection,
  snapshot,
  tables,
}: RecordsQuery): Promise<ReadonlySet<string>> {
  const names = tables.map(({ catalog }) => catalog.sql);
  const { rows } = await connection.query(TRUNCATED, [snapshot, names]);
  return new Set(rows.map(([table]) => String(table)));
}

/**
 * Whether a row that meets the condition was written without a change record. It reads no more rows
 * than there are records. A record from before the partition was attached does not count: the
 * target has lost that row when the partition was detached.
 */
export async function hasUnrecordedRows(
  connection: SqlConnection,
  { catalog, key }: PostgresSourceTable,
  condition: string,
  partition: string,
): Promise<boolean> {
  const texts = list(key, ({ name }) => `${quoteName(name)}::text collate "C"`);
  const attached = `select min(age(xmin)) from pg_inherits
    where inhrelid in (select pg_partition_ancestors($2::oid))`;
  const records = `from ${SCHEMA}.change where tab = $1 and age(xid::xid) <= (${attached})`;
  const text = `(select array[${texts}], xmin::text from ${catalog.sql} where ${condition}
      limit (select count(*) + 1 ${records}))
    except select key, (xid::text::numeric % 4294967296)::text ${records} limit 1`;
  return (await connection.query(text, [catalog.sql, partition])).rows.length > 0;
}
