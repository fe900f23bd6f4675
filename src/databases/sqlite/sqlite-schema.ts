// Reads from SQLite's schema what a sink has to know about the tables on either side.
import type { Clock } from '../../contracts/index.ts';
import { quoteName } from '../shared/sql-text.ts';
import type {
  ForeignKey,
  NativeColumn,
  NativeTable,
  SourceInspector,
  StoredTable,
  Trigger,
} from '../sink/schema.ts';
import type { SqliteConnection, SqliteDatabase } from './from-sqlite.ts';
import {
  collationOf,
  readSqliteTable,
  type SqliteColumn,
  type SqliteIndex,
  type SqliteTable,
} from './sqlite-catalog.ts';
import { readSqliteDesign } from './sqlite-design.ts';
import { inSqlite } from './sqlite-error.ts';
import { SqliteStreams } from './sqlite-streams.ts';

export interface SqliteStoredColumn extends SqliteColumn {
  readonly table: SqliteTable;
}

const TRIGGERS = `select name as c0, sql as c1 from sqlite_schema
  where type = 'trigger' and tbl_name = ? collate nocase
    and name not glob 'coxswain_target_*' order by name`;
const FOREIGN_KEYS = `select m.name as c0, f.id as c1, coalesce(p.name, f."table") as c2,
    f."from" as c3, f.on_delete as c4,
    coalesce(f."to", (select name from pragma_table_info(f."table") where pk = f.seq + 1)) as c5
  from sqlite_schema m join pragma_foreign_key_list(m.name) f
    left join sqlite_schema p on p.type = 'table' and p.name = f."table" collate nocase
  where m.type = 'table' order by m.name, f.id, f.seq`;

/** The indexes by which a row can be found. A key that is the row's own number is one, too. */
export function keyIndexes({ key, uniques }: SqliteTable): readonly SqliteIndex['columns'][] {
  const isIndexed = uniques.some(({ isPrimary }) => isPrimary);
  const own = isIndexed ? [] : [key.map(({ name }) => ({ name, collation: 'BINARY' }))];
  return [
    ...own,
    ...uniques.flatMap((each) => (each.definition === undefined ? [each.columns] : [])),
  ];
}

/** The result has no foreign keys, because a sink writes with them switched off. */
export function readStoredTable(
  connection: SqliteConnection,
  database: string,
  name: string,
): StoredTable<SqliteStoredColumn> | undefined {
  const table = readSqliteTable(connection, database, name);
  if (table === undefined) return undefined;
  const usedBy = ({ columns, definition }: SqliteIndex) => {
    const inExpression = table.columns.filter((column) => definition?.includes(column.name));
    return (columns.length > 0 ? columns : inExpression).map((column) => column.name);
  };
  return {
    id: table.name,
    sql: table.sql,
    columns: table.columns.map((column) => ({ ...column, table })),
    keys: keyIndexes(table).map((columns) => columns.map((column) => column.name)),
    uniques: table.uniques.map(usedBy),
    triggers: readTriggers(connection, table.name),
    foreignKeys: [],
    unchecked: [],
  };
}

function readTriggers(connection: SqliteConnection, table: string): readonly Trigger[] {
  return connection.select(TRIGGERS, [table]).map(([name, sql]) => ({
    name: String(name),
    body: String(sql).slice(Math.max(0, String(sql).search(/\sbegin\s/i))),
    runsAs: ['origin', 'replica'],
    remedy: `drop trigger ${quoteName(String(name))}`,
  }));
}

function readForeignKeys(connection: SqliteConnection): readonly ForeignKey[] {
  const keys = new Map<string, ForeignKey>();
  for (const row of connection.select(FOREIGN_KEYS)) {
    const [child = '', id, parent = '', column = '', action = '', parentColumn = ''] =
      row.map(String);
    const known = keys.get(`${id} ${child}`);
    const changes = action.startsWith('SET') ? 'change' : 'refuse';
    keys.set(`${id} ${child}`, {
      child,
      parent,
      columns: [...(known?.columns ?? []), column],
      parentColumns: [...(known?.parentColumns ?? []), parentColumn],
      onDelete: action === 'CASCADE' ? 'cascade' : changes,
    });
  }
  return [...keys.values()];
}

function nativeColumn(table: SqliteTable, column: SqliteColumn): NativeColumn {
  const isKey = table.key.includes(column);
  const collation = isKey ? collationOf(table, column) : 'BINARY';
  return {
    type: column.type,
    looseCollation: collation === 'BINARY' ? undefined : collation,
    isIdentity: isKey && table.key.length === 1 && /^integer$/i.test(column.type),
    definitions: [],
  };
}

export function sqliteInspector(database: SqliteDatabase, clock: Clock): SourceInspector {
  const { label } = database;
  return {
    readDesigns: (ids, signal) =>
      inSqlite(database, 'read', { clock, signal }, (connection) =>
        ids.map((id) => readSqliteDesign(connection, id)),
      ),
    readCatalog: (names, signal) =>
      inSqlite(database, 'read', { clock, signal }, (connection) => {
        const foreignKeys = readForeignKeys(connection);
        const tables = new Map<string, NativeTable>();
        for (const name of names) {
          const table = readSqliteTable(connection, label, name);
          if (table === undefined) continue;
          const id = table.name;
          tables.set(name, {
            id,
            path: [id],
            columns: new Map(table.columns.map((each) => [each.name, nativeColumn(table, each)])),
            triggers: readTriggers(connection, id),
            foreignKeys: foreignKeys.filter(({ child, parent }) => child === id || parent === id),
            unchecked: [],
          });
        }
        const streams = new SqliteStreams(connection);
        const cursors = streams.isInstalled() ? streams.readCursors() : new Map();
        return { dialect: 'sqlite', identity: label, tables, cursors };
      }),
  };
}
