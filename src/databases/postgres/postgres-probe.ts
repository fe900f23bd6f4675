// Checksums of key ranges, sequences and open transactions in PostgreSQL.
import { CoxswainError } from '../../errors.ts';
import type {
  DatabaseProbe,
  KeyRange,
  KeyRanges,
  ProbedTable,
  SequenceValues,
} from '../shared/database-probe.ts';
import type { KeyTuple } from '../shared/key-spellings.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { BEGIN_READING, BEGIN_WRITING, list, quoteName } from '../shared/sql-text.ts';
import { inTransaction } from '../shared/transaction.ts';
import { type CatalogColumn, type CatalogTable, readTable } from './catalog.ts';
import { advanceSequences, readSequences } from './postgres-sequences.ts';
import { postgresCondition } from './source/source-table.ts';
import { usualText } from './usual-text.ts';

const COLLATIONS = `
  select case c.collname when 'default' then d.datcollate::text else c.collname::text end
  from unnest($2::text[]) with ordinality as x(name, n)
    join pg_attribute a on a.attrelid = $1::oid and a.attname = x.name
    left join pg_collation c on c.oid = a.attcollation
    join pg_database d on d.datname = current_database()
  order by x.n`;

/** Prepared transactions have no process. Autovacuum takes another kind of lock. */
const OPEN_WRITES = `
  select from pg_locks l join pg_database d on d.oid = l.database
  where d.datname = current_database() and l.mode = 'RowExclusiveLock'
    and (l.relation = $1::oid or l.relation in (select relid from pg_partition_tree($1::oid)))
  limit 1`;

export class PostgresProbe implements DatabaseProbe {
  readonly #database: SqlDatabase;

  constructor(database: SqlDatabase) {
    this.#database = database;
  }

  #withTable<T>(
    begin: string,
    { name }: ProbedTable,
    signal: AbortSignal,
    work: (connection: SqlConnection, catalog: CatalogTable) => Promise<T>,
  ): Promise<T> {
    const { label } = this.#database;
    return inTransaction(this.#database, begin, signal, async (connection) => {
      const catalog = await readTable(connection, label, name);
      if (catalog !== undefined) return work(connection, catalog);
      throw new CoxswainError('ERR_SCHEMA', `${label}: table ${name} does not exist`);
    });
  }

  openRanges(table: ProbedTable, signal: AbortSignal): Promise<KeyRanges | undefined> {
    return this.#withTable(BEGIN_READING, table, signal, async (connection, catalog) => {
      const named = (name: string) => catalog.columns.filter((column) => column.name === name);
      const columns = table.columns.flatMap(named);
      const key = table.key.flatMap(named);
      const collations = (await connection.query(COLLATIONS, [catalog.oid, table.key])).rows;
      const signature = JSON.stringify([key.map(({ type }) => type), collations]);
      const condition = table.mapping && postgresCondition(table.mapping, catalog);
      const rows = `${catalog.sql} where ${condition ?? 'true'}`;
      return {
        signature: `postgres ${signature}`,
        ...queriesOf(this.#database, rows, columns, key),
      };
    });
  }

  readSequences(table: ProbedTable, signal: AbortSignal): Promise<SequenceValues> {
    return this.#withTable(BEGIN_READING, table, signal, readSequences);
  }

  advanceSequences(
    table: ProbedTable,
    used: SequenceValues,
    signal: AbortSignal,
  ): Promise<SequenceValues> {
    return this.#withTable(BEGIN_WRITING, table, signal, (connection, catalog) =>
      advanceSequences(connection, this.#database.label, catalog, used),
    );
  }

  hasOpenWrites(table: ProbedTable, signal: AbortSignal): Promise<boolean> {
    return this.#withTable(BEGIN_READING, table, signal, async (connection, { oid }) => {
      return (await connection.query(OPEN_WRITES, [oid])).count > 0;
    });
  }
}

/** `rows` is the table, and a `where` for the rows that count. */
function queriesOf(
  database: SqlDatabase,
  rows: string,
  columns: readonly CatalogColumn[],
  key: readonly CatalogColumn[],
): Omit<KeyRanges, 'signature'> {
  const names = list(key, ({ name }) => quoteName(name));
  const texts = list(
    key,
    ({ name, type }, at) => `${usualText(type, quoteName(name))} as "key ${at}"`,
  );
  const row = `row(${list(columns, ({ name }) => quoteName(name))})::text collate "C"`;
  const select = (range: KeyRange, signal: AbortSignal, text: (from: string) => string) => {
    const bounds = [['>', range.after] as const, ['<=', range.last] as const].filter(
      ([, values]) => values !== undefined,
    );
    const conditions = bounds.map(([operator], bound) => {
      const values = list(key, ({ type }, at) => `$${bound * key.length + at + 1}::text::${type}`);
      return ` and (${names}) ${operator} (${values})`;
    });
    const parameters: KeyTuple = bounds.flatMap(([, values]) => values ?? []);
    return inTransaction(database, BEGIN_READING, signal, async (connection) => {
      return (await connection.query(text(rows + conditions.join('')), parameters)).rows;
    });
  };
  return {
    findEnd: async (range, count, signal) => {
      // The subquery keeps the server from writing the keys that it skips as text.
      const text = (from: string) => `select ${texts}
        from (select ${names} from ${from} order by ${names} offset ${count - 1} limit 1) t`;
      return (await select(range, signal, text))[0];
    },
    checksum: async (range, signal) => {
      const text = (from: string) =>
        `select count(*), sum(hashtextextended(${row}, 0)) from ${from}`;
      const [count, sum] = (await select(range, signal, text))[0] ?? [];
      return { rows: Number(count), sum: sum ?? '' };
    },
    readKeys: (range, limit, signal) =>
      select(
        range,
        signal,
        (from) => `select ${texts} from ${from} order by ${names} limit ${limit}`,
      ),
  };
}
