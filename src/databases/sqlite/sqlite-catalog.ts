// Reads from SQLite's schema what a table looks like.
import { CoxswainError } from '../../errors.ts';
import { quoteName } from '../shared/sql-text.ts';
import type { SqliteConnection } from './from-sqlite.ts';
import { type Affinity, affinityOf } from './sqlite-values.ts';

export interface SqliteColumn {
  readonly name: string;
  /** As it was declared; empty if it was not. */
  readonly type: string;
  readonly affinity: Affinity;
  readonly isNullable: boolean;
  readonly hasDefault: boolean;
  readonly isGenerated: boolean;
}

export interface SqliteIndex {
  readonly columns: readonly { readonly name: string; readonly collation: string }[];
  readonly isPrimary: boolean;
  /** The statement that created it, if it has expressions or leaves rows out. */
  readonly definition: string | undefined;
}

export interface SqliteTable {
  readonly name: string;
  /** Quoted. */
  readonly sql: string;
  readonly columns: readonly SqliteColumn[];
  /** The columns of the primary key, in its order. */
  readonly key: readonly SqliteColumn[];
  /** False if it has none. A source then puts a unique index into `key`. */
  readonly hasPrimaryKey: boolean;
  /** The unique indexes. A key that is the row's own number has none. */
  readonly uniques: readonly SqliteIndex[];
  /** Whether text is stored as UTF-8. */
  readonly isUtf8: boolean;
}

const FIND = `select name as c0, type as c1, sql as c2 from sqlite_schema
  where type in ('table', 'view') and name = ? collate nocase`;
/** A column of a virtual table can be hidden; generated ones are 2 or 3. */
const COLUMNS = `select name as c0, type as c1, "notnull" as c2, dflt_value is not null as c3,
  hidden as c4, pk as c5 from pragma_table_xinfo(?) where hidden <> 1 order by cid`;
const INDEXES = `select i.name as c0, i.origin as c1, i.partial as c2, m.sql as c3
  from pragma_index_list(?) i left join sqlite_schema m on m.type = 'index' and m.name = i.name
  where i."unique" order by i.seq`;
const INDEX_COLUMNS = `select name as c0, coll as c1, cid as c2 from pragma_index_xinfo(?)
  where key order by seqno`;

/** Returns undefined if there is no such table. */
export function readSqliteTable(
  connection: SqliteConnection,
  database: string,
  name: string,
): SqliteTable | undefined {
  const [found] = connection.select(FIND, [name]);
  if (found === undefined) return undefined;
  const [actual, kind, definition] = found.map(String);
  const isVirtual = /^create\s+virtual/i.test(definition ?? '');
  if (actual === undefined || kind === 'view' || isVirtual) {
    const message = `${database}: ${name} is a ${isVirtual ? 'virtual table' : 'view'}`;
    throw new CoxswainError('ERR_SCHEMA', `${message}; only tables can be replicated`);
  }
  const rows = connection.select(COLUMNS, [actual]);
  const columns = rows.map(
    ([column, type, isRequired, hasDefault, hidden]): SqliteColumn => ({
      name: String(column),
      type: String(type),
      affinity: affinityOf(String(type)),
      isNullable: isRequired === 0n,
      hasDefault: hasDefault === 1n,
      isGenerated: hidden !== 0n,
    }),
  );
  const key = rows
    .flatMap((row, at) => (row[5] === 0n ? [] : [{ place: Number(row[5]), column: columns[at] }]))
    .sort((one, other) => one.place - other.place)
    .flatMap(({ column }) => column ?? []);
  const encoding = connection.select('pragma encoding')[0]?.[0];
  return {
    name: actual,
    sql: quoteName(actual),
    columns,
    key,
    hasPrimaryKey: key.length > 0,
    uniques: readIndexes(connection, actual),
    isUtf8: encoding === 'UTF-8',
  };
}

function readIndexes(connection: SqliteConnection, table: string): readonly SqliteIndex[] {
  return connection.select(INDEXES, [table]).map(([index, origin, isPartial, definition]) => {
    const columns = connection.select(INDEX_COLUMNS, [String(index)]);
    const hasExpression = columns.some(([, , position]) => position === -2n);
    return {
      columns: columns.flatMap(([name, collation]) =>
        name === null ? [] : [{ name: String(name), collation: String(collation).toUpperCase() }],
      ),
      isPrimary: origin === 'pk',
      definition: hasExpression || isPartial === 1n ? String(definition) : undefined,
    };
  });
}

/** How a column of the key is compared. */
export function collationOf({ uniques }: SqliteTable, { name }: SqliteColumn): string {
  const primary = uniques.find(({ isPrimary }) => isPrimary);
  return primary?.columns.find((column) => column.name === name)?.collation ?? 'BINARY';
}
