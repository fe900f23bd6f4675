// Reads the tables whose rows in the binary log matter, and finds those that cannot be followed.
import type { DescribeOptions } from '../../../contracts/index.ts';
import type { SqlConnection, SqlDatabase } from '../../shared/sql-database.ts';
import { hashText } from '../../shared/sql-text.ts';
import { type DescribedTables, describeEach } from '../../shared/suspended-tables.ts';
import { readTableOptions, type TableMapping } from '../../shared/table-options.ts';
import { quoteMysqlName } from '../mysql-catalog.ts';
import { type MysqlLayouts, readState } from '../mysql-layouts.ts';
import { queryIfAllowed } from '../mysql-server.ts';
import { type MysqlTable, readMysqlTable } from '../mysql-source-table.ts';
import type { TableGraph } from './log-cascades.ts';
import type { Obstacle } from './log-obstacles.ts';
import { type LogSettings, readInstance } from './log-server.ts';
import { isDecodedExactly } from './logged-keys.ts';

export interface LogTables extends DescribedTables<MysqlTable> {
  readonly graph: TableGraph;
}

/** One for the rows, and two for the snapshots before and after a cascade. */
const CASCADE_CONNECTIONS = 3;
const VERSIONED = `select table_name from information_schema.tables
  where table_schema = database() and table_type = 'SYSTEM VERSIONED'`;
/** MariaDB shows the actions of a foreign key only with another privilege than `select`. */
const WITH_FOREIGN_KEYS = `select distinct table_name from information_schema.key_column_usage
  where table_schema = database() and referenced_table_name is not null`;
const WITH_ACTIONS = `select distinct table_name from information_schema.referential_constraints
  where constraint_schema = database()`;

export async function readLogTables(
  connection: SqlConnection,
  { label }: SqlDatabase,
  mappings: readonly TableMapping[],
  options: DescribeOptions,
): Promise<LogTables> {
  const all = new Map<string, MysqlTable>();
  const described = await describeEach(mappings, options, async (mapping) => {
    const table = await readMysqlTable(connection, label, mapping);
    for (const { parent } of table.cascades) {
      const isNew = parent.schema === table.schema && !all.has(parent.name);
      for (const each of isNew ? readTableOptions([parent.name]) : []) {
        all.set(parent.name, await readMysqlTable(connection, label, each));
      }
    }
    all.set(table.name, table);
    return table;
  });
  const cascades = described.tables.flatMap((table) => table.cascades);
  const links = [...new Map(cascades.map((each) => [JSON.stringify(each), each])).values()];
  return { ...described, graph: { tables: all, links } };
}

export async function findTableObstacles(
  connection: SqlConnection,
  { driver }: SqlDatabase,
  { links, tables }: TableGraph,
): Promise<readonly Obstacle[]> {
  const namesOf = async (text: string) => new Set((await connection.query(text)).rows.flat());
  const versioned = await namesOf(VERSIONED);
  const [referring, shown] = [await namesOf(WITH_FOREIGN_KEYS), await namesOf(WITH_ACTIONS)];
  const found: Obstacle[] = [];
  if (
    links.length > 0 &&
    (driver?.().maxConnections ?? CASCADE_CONNECTIONS) < CASCADE_CONNECTIONS
  ) {
    const text = `give the pool a connectionLimit of at least ${CASCADE_CONNECTIONS}, for cascades`;
    found.push({ text });
  }
  for (const { cascades, key, name, schema, sql } of tables.values()) {
    const database = quoteMysqlName(schema);
    const odd = key.find((column) => !isDecodedExactly(column));
    if (odd !== undefined) {
      const type = `${odd.fullType}${odd.text ? ` in ${odd.text.charset}` : ''}`;
      found.push({ text: `give table ${name} a key without the type ${type}` });
    }
    if (versioned.has(name)) found.push({ text: `end the system versioning of table ${name}` });
    for (const { parent } of cascades.filter((each) => each.parent.schema !== schema)) {
      found.push({ text: `move the parent table ${parent.schema}.${parent.name} into ${schema}` });
    }
    // The log identifies a column by its position, and the catalog hides those without a grant.
    if ((await queryIfAllowed(connection, `show create table ${sql}`)) === undefined) {
      const text = `grant select on all columns of table ${name}`;
      found.push({ text, grant: `select on ${database}.${sql}` });
    }
    if (referring.has(name) && !shown.has(name)) {
      const text = 'grant references, which shows the actions of foreign keys';
      found.push({ text, grant: `references on ${database}.*` });
    }
  }
  return found;
}

/** A server that does not sync its log can lose the end of it, so each start costs a copy. */
export async function readLogLayouts(
  connection: SqlConnection,
  tables: readonly MysqlTable[],
  settings: LogSettings,
): Promise<Required<MysqlLayouts>> {
  const state = await readState(connection, tables, undefined);
  const start = settings.sync_binlog === '1' ? [] : [`s${await readInstance(connection)}`];
  const traits = tables.map(({ allColumns, shape }) => {
    const order = `o${hashText(JSON.stringify(allColumns.map(({ name }) => name)))}`;
    return [shape.name, [...(state.traits?.[shape.name] ?? []), order, ...start]];
  });
  return { layouts: state.layouts, traits: Object.fromEntries(traits) };
}
