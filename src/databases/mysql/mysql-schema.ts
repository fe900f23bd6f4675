// Reads from the catalog of MariaDB or MySQL what a sink has to know about the tables on either
// side: their columns, indexes, triggers and foreign keys.

import { CoxswainError } from '../../errors.ts';
import type { SqlConnection, SqlDatabase, SqlRows } from '../shared/sql-database.ts';
import { withConnection } from '../shared/transaction.ts';
import type {
  ForeignKey,
  NativeColumn,
  NativeTable,
  SourceInspector,
  StoredColumn,
  StoredTable,
  Trigger,
} from '../sink/schema.ts';
import type { TableDesign } from '../sink/table-design.ts';
import {
  COLUMN_FIELDS,
  IS_VISIBLE,
  type MysqlColumn,
  quoteMysqlName,
  readMysqlColumn,
} from './mysql-catalog.ts';
import { groupBy, readMysqlDesign, readMysqlZone } from './mysql-design.ts';
import { queryIfAllowed, readTriggerAccess } from './mysql-server.ts';

export interface MysqlLimits {
  readonly isMariadb: boolean;
  /** `max_allowed_packet`, which limits both a statement and a value. */
  readonly maxPacketBytes: number;
}

export interface MysqlStoredColumn extends MysqlColumn, StoredColumn {
  readonly native: NativeColumn;
  /** For strings and bytes, the size of the longest value. */
  readonly maxBytes: number;
  readonly limits: MysqlLimits;
}

/** MySQL also writes DEFAULT_GENERATED, for an ordinary column whose default is an expression. */
const COLUMNS = `
  select ${COLUMN_FIELDS}, extra regexp '(VIRTUAL|STORED|PERSISTENT) GENERATED',
    column_default is not null, extra like '%auto_increment%' or column_default like 'nextval(%',
    cast(character_octet_length as char)
  from information_schema.columns where table_schema = database() and table_name = ?
  order by ordinal_position`;
/** The third column has the engine if it cannot roll back. */
const TABLE = `
  select table_name, table_type, (select e.engine from information_schema.engines e
      where e.engine = t.engine and e.transactions = 'NO') from information_schema.tables t
  where table_schema = database() and table_name = ?`;
const UNIQUES = `
  select index_name, column_name, sub_part is null, ${IS_VISIBLE}
  from information_schema.statistics
  where table_schema = database() and table_name = ? and non_unique = 0`;
const TRIGGERS = `
  select trigger_name, convert(action_statement using utf8mb4) from information_schema.triggers
  where event_object_schema = database() and event_object_table = ? order by trigger_name`;
/** A parent in another database is named with that database. */
const FOREIGN_KEYS = `
  select constraint_name, table_name, column_name,
    if(referenced_table_schema = database(), referenced_table_name,
      concat(referenced_table_schema, '.', referenced_table_name)), referenced_column_name
  from information_schema.key_column_usage
  where referenced_table_name is not null and table_schema = database() order by ordinal_position`;
const ACTIONS = `
  select constraint_name, table_name, delete_rule from information_schema.referential_constraints
  where constraint_schema = database()`;
const IDENTITY = `show variables where variable_name in
  ('server_uid', 'server_uuid', 'hostname', 'port', 'datadir')`;

export async function readLimits(connection: SqlConnection): Promise<MysqlLimits> {
  const text = "select version() like '%MariaDB%', cast(@@max_allowed_packet as char)";
  const [isMariadb, bytes] = (await connection.query(text)).rows[0] ?? [];
  return { isMariadb: isMariadb === '1', maxPacketBytes: Number(bytes) };
}

/** Containers may agree in all else, so a server without an id is also known by its address. */
export async function readIdentity(connection: SqlConnection, label: string): Promise<string> {
  const { rows } = await connection.query(IDENTITY);
  const database = (await connection.query('select database()')).rows[0]?.[0];
  const hasId = rows.some(([name]) => name?.startsWith('server_'));
  return [...rows.map(([, value]) => value), hasId ? database : label].join(' ');
}

/** Returns undefined for each table that does not exist. */
export async function readMysqlTables(
  connection: SqlConnection,
  database: string,
  names: readonly string[],
): Promise<readonly (StoredTable<MysqlStoredColumn> | undefined)[]> {
  if (names.length === 0) return [];
  const limits = await readLimits(connection);
  const foreignKeys = await readForeignKeys(connection);
  const tables: (StoredTable<MysqlStoredColumn> | undefined)[] = [];
  for (const name of names) {
    const read = async (text: string) => (await connection.query(text, [name])).rows;
    const [id, kind, engine] = (await read(TABLE))[0] ?? [];
    if (kind === 'VIEW') {
      const message = `${database}: ${name} is a view; only tables can be replicated`;
      throw new CoxswainError('ERR_SCHEMA', message);
    }
    if (typeof id !== 'string') {
      tables.push(undefined);
      continue;
    }
    const indexes = groupBy(await read(UNIQUES), ([index]) => String(index));
    const namesOf = (index: SqlRows) => index.flatMap(([, column]) => column ?? []);
    const isWhole = (index: SqlRows) => index.every(([, column, whole]) => column && whole === '1');
    tables.push({
      id,
      sql: quoteMysqlName(name),
      columns: (await read(COLUMNS)).map((row) => columnOf(row, limits)),
      keys: indexes.filter(isWhole).map(namesOf),
      keyNames: indexes
        .filter(isWhole)
        .map(([row]) => (row?.[3] === '1' ? String(row[0]) : undefined)),
      primaryKey: namesOf(indexes.flat().filter(([index]) => index === 'PRIMARY')),
      uniques: indexes.map(namesOf),
      triggers: (await read(TRIGGERS)).map(triggerOf),
      foreignKeys: foreignKeys.filter(({ child, parent }) => child === id || parent === id),
      unchecked: [],
      objection: typeof engine === 'string' ? objectToEngine(name, engine) : undefined,
    });
  }
  return tables;
}

function objectToEngine(table: string, engine: string): string {
  const problem = `uses ${engine}, which has no transactions, so a failed batch is not undone`;
  return `${problem}: alter table ${quoteMysqlName(table)} engine = InnoDB`;
}

/** Other collations ignore the case of letters, or spaces at the end. */
function isExactCollation(collation: string): boolean {
  return /_(nopad|0900)_bin$/.test(collation);
}

function columnOf(row: SqlRows[number], limits: MysqlLimits): MysqlStoredColumn {
  const column = readMysqlColumn(row);
  const [isGenerated, hasDefault, isIdentity, maxBytes] = row.slice(-4);
  const { fullType = column.type, text } = column;
  const isLoose = text !== undefined && !isExactCollation(text.collation);
  return {
    ...column,
    hasDefault: hasDefault === '1' || isIdentity === '1',
    isGenerated: isGenerated === '1',
    maxBytes: Number(maxBytes ?? Number.POSITIVE_INFINITY),
    limits,
    native: {
      type: fullType,
      looseCollation: isLoose ? text.collation : undefined,
      isIdentity: isIdentity === '1',
      definitions: [],
      text,
    },
  };
}

/** No setting keeps a trigger from running. */
function triggerOf([name, body]: SqlRows[number]): Trigger {
  const remedy = `drop trigger ${quoteMysqlName(String(name))}`;
  return { name: String(name), body: body ?? String(name), runsAs: ['origin', 'replica'], remedy };
}

async function readForeignKeys(connection: SqlConnection): Promise<readonly ForeignKey[]> {
  const idOf = (row: SqlRows[number]) => JSON.stringify(row.slice(0, 2));
  const actions = new Map((await connection.query(ACTIONS)).rows.map((row) => [idOf(row), row[2]]));
  return groupBy((await connection.query(FOREIGN_KEYS)).rows, idOf).map((rows) => {
    const [first = []] = rows;
    const action = actions.get(idOf(first));
    const changes = action?.startsWith('SET') === true ? 'change' : 'refuse';
    return {
      child: String(first[1]),
      columns: rows.map((row) => String(row[2])),
      parent: String(first[3]),
      parentColumns: rows.map((row) => String(row[4])),
      onDelete: action === 'CASCADE' ? 'cascade' : changes,
    };
  });
}

export function mysqlInspector(database: SqlDatabase): SourceInspector {
  const { label } = database;
  return {
    readDesigns: (ids, signal) =>
      withConnection(database, signal, async (connection) => {
        const designs: TableDesign[] = [];
        for (const id of ids) designs.push(await readMysqlDesign(connection, id));
        return designs;
      }),
    readCatalog: (names, signal) =>
      withConnection(database, signal, async (connection) => {
        const tables = new Map<string, NativeTable>();
        const seesTriggers = await readTriggerAccess(connection);
        for (const [at, table] of (await readMysqlTables(connection, label, names)).entries()) {
          if (table === undefined) continue;
          const columns = new Map(table.columns.map(({ name, native }) => [name, native]));
          const hidesTriggers = table.triggers.length === 0 && !seesTriggers(table.id);
          tables.set(names[at] ?? '', { ...table, path: [table.id], columns, hidesTriggers });
        }
        const rows = await queryIfAllowed(
          connection,
          'select stream, progress from coxswain_cursor',
        );
        const cursors = new Map(rows?.map(([name, text]) => [String(name), text ?? undefined]));
        const identity = await readIdentity(connection, label);
        const zone = await readMysqlZone(connection);
        return { dialect: 'mysql', identity, zone, tables, cursors };
      }),
  };
}
