// Checksums of key ranges, sequences, foreign keys and open transactions in PostgreSQL.
import { CoxswainError } from '../../errors.ts';
import type {
  DatabaseProbe,
  ForeignKeyCheck,
  FreeSequence,
  KeyRange,
  KeyRanges,
  MaterializedView,
  MovedSequences,
  Numbering,
  ProbedTable,
  RangeChecksum,
  SequenceValues,
} from '../shared/database-probe.ts';
import type { KeyTuple } from '../shared/key-spellings.ts';
import type { SqlConnection, SqlDatabase } from '../shared/sql-database.ts';
import { BEGIN_READING, BEGIN_WRITING, list, quoteName } from '../shared/sql-text.ts';
import { inTransaction, withConnection } from '../shared/transaction.ts';
import { type CatalogColumn, type CatalogTable, findTable, readTable } from './catalog.ts';
import {
  advanceFreeSequence,
  advanceSequences,
  readFreeSequences,
  readSequences,
} from './postgres-sequences.ts';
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

/**
 * The foreign keys from and to the tables $1, each with a query for the rows without a parent. Old
 * rows may break a key that is `not valid`. From version 18, a key may also be unenforced, or
 * refer to a period.
 */
const FOREIGN_KEYS = `
  with family as (select unnest($1::oid[]) as oid union
    select relid from unnest($1::oid[]) root, pg_partition_tree(root))
  select k.conrelid::regclass, k.confrelid::regclass, format(
    'select 1 from %s%s c where %s and not exists (select 1 from %s%s p where %s)',
    (select 'only ' from pg_class where oid = k.conrelid and relkind = 'r'), k.conrelid::regclass,
    x.is_set,
    (select 'only ' from pg_class where oid = k.confrelid and relkind = 'r'), k.confrelid::regclass,
    x.is_same)
  from pg_constraint k, lateral (
    select string_agg(format('c.%I is not null', c.attname), ' and ') as is_set,
      string_agg(format('p.%I = c.%I%s', p.attname, c.attname,
        case when p.attcollation not in (0, c.attcollation)
          then ' collate ' || p.attcollation::regcollation end), ' and ') as is_same
    from unnest(k.conkey, k.confkey) u(child, parent)
      join pg_attribute c on (c.attrelid, c.attnum) = (k.conrelid, u.child)
      join pg_attribute p on (p.attrelid, p.attnum) = (k.confrelid, u.parent)) x
  where k.contype = 'f' and k.conparentid = 0 and k.convalidated
    and (k.conrelid in (select oid from family) or k.confrelid in (select oid from family))
    and not (to_jsonb(k) @> '{"conperiod": true}' or to_jsonb(k) @> '{"conenforced": false}')
  order by k.conname`;

/** The size shows whether a view has rows, and needs no right on it. */
const MATERIALIZED_VIEWS = `
  select nullif(n.nspname, current_schema()), c.relname, c.oid::regclass, c.relispopulated,
    pg_relation_size(c.oid) > 0, rtrim(pg_get_viewdef(c.oid), ';')
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relkind = 'm' and not exists (select from pg_depend
    where deptype = 'e' and (classid, objid) = ('pg_class'::regclass, c.oid))
  order by n.nspname, c.relname`;

/** Unlike `BEGIN_READING`, it lets the planner read and join whole tables. */
const BEGIN_SCANNING = 'begin read only; set local row_security = off';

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

  readSequences(table: ProbedTable, signal: AbortSignal): Promise<ReadonlyMap<string, Numbering>> {
    return this.#withTable(BEGIN_READING, table, signal, readSequences);
  }

  advanceSequences(
    table: ProbedTable,
    used: SequenceValues,
    isDryRun: boolean,
    signal: AbortSignal,
  ): Promise<MovedSequences> {
    return this.#withTable(BEGIN_WRITING, table, signal, (connection, catalog) =>
      advanceSequences(connection, catalog, used, isDryRun),
    );
  }

  readFreeSequences(signal: AbortSignal): Promise<readonly FreeSequence[]> {
    return withConnection(this.#database, signal, readFreeSequences);
  }

  advanceFreeSequence(
    sequence: FreeSequence,
    isDryRun: boolean,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    return withConnection(this.#database, signal, (each) =>
      advanceFreeSequence(each, sequence, isDryRun),
    );
  }

  readMaterializedViews(signal: AbortSignal): Promise<readonly MaterializedView[]> {
    return withConnection(this.#database, signal, async (connection) => {
      const { rows } = await connection.query(MATERIALIZED_VIEWS);
      return rows.map(([schema, name, sql, isPopulated, hasRows, query]): MaterializedView => {
        const content = isPopulated === 't' ? (hasRows === 't' ? 'rows' : 'empty') : 'none';
        const findStale = `select where ${sumOf(`${sql}`)} is distinct from ${sumOf(`(${query})`)}`;
        return { schema: schema ?? undefined, name: `${name}`, sql: `${sql}`, content, findStale };
      });
    });
  }

  readLargeObjects(signal: AbortSignal): Promise<RangeChecksum> {
    return withConnection(this.#database, signal, async (connection) => {
      const text = 'select count(*), sum(oid::bigint) from pg_largeobject_metadata';
      const [count, sum] = (await connection.query(text)).rows[0] ?? [];
      return { rows: Number(count), sum: sum ?? '' };
    });
  }

  readForeignKeys(
    tables: readonly ProbedTable[],
    signal: AbortSignal,
  ): Promise<readonly ForeignKeyCheck[]> {
    const { label } = this.#database;
    return withConnection(this.#database, signal, async (connection) => {
      const oids: (string | null)[] = [];
      for (const { name } of tables)
        oids.push((await findTable(connection, label, name))?.oid ?? null);
      const { rows } = await connection.query(FOREIGN_KEYS, [oids]);
      return rows.map(([child, parent, query]) => ({
        child: `${child}`,
        parent: `${parent}`,
        query: `${query}`,
      }));
    });
  }

  estimateRows(name: string, signal: AbortSignal): Promise<number | undefined> {
    return inTransaction(this.#database, BEGIN_READING, signal, async (connection) => {
      const table = await findTable(connection, this.#database.label, name);
      const text = `select sum(reltuples::bigint) from pg_class
        where reltuples > 0 and relkind = 'r'
        and (oid = $1::regclass or oid in (select relid from pg_partition_tree($1::regclass)))`;
      return (
        table && (Number((await connection.query(text, [table.sql])).rows[0]?.[0]) || undefined)
      );
    });
  }

  countRows(query: string, signal: AbortSignal): Promise<number> {
    return inTransaction(this.#database, BEGIN_SCANNING, signal, async (connection) =>
      Number((await connection.query(`select count(*) from (${query}) t`)).rows[0]?.[0]),
    );
  }

  hasOpenWrites(table: ProbedTable, signal: AbortSignal): Promise<boolean> {
    return this.#withTable(BEGIN_READING, table, signal, async (connection, { oid }) => {
      return (await connection.query(OPEN_WRITES, [oid])).count > 0;
    });
  }
}

function sumOf(rows: string): string {
  return `(select sum(hashtextextended(row(t.*)::text collate "C", 0)) from ${rows} t)`;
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
