// Foreign keys in MariaDB and MySQL: those of a source that delete or change rows without running a
// trigger, and those of a target that `cutOver` checks.
import type { ForeignKeyCheck } from '../shared/database-probe.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { list } from '../shared/sql-text.ts';
import { quoteMysqlName } from './mysql-catalog.ts';

export interface MysqlTableName {
  readonly schema: string;
  /** As the catalog spells it. */
  readonly name: string;
}

export interface CascadingKey {
  readonly child: MysqlTableName;
  readonly parent: MysqlTableName;
  readonly columns: readonly string[];
  readonly parentColumns: readonly string[];
  /** The action on the children when their parent is deleted; undefined if there is none. */
  readonly onDelete: 'delete' | 'update' | undefined;
  /** Whether the children change when the values that they refer to do. */
  readonly isUpdated: boolean;
}

const RULES = `
  select constraint_name, delete_rule, update_rule from information_schema.referential_constraints
  where constraint_schema = ? and table_name = ?
    and (delete_rule in ('CASCADE', 'SET NULL') or update_rule in ('CASCADE', 'SET NULL'))
  order by constraint_name`;
const COLUMNS = `
  select constraint_name, column_name, referenced_column_name,
    referenced_table_schema, referenced_table_name
  from information_schema.key_column_usage
  where table_schema = ? and table_name = ? and referenced_table_name is not null
  order by ordinal_position`;
const ON_DELETE: Readonly<Record<string, CascadingKey['onDelete']>> = {
  CASCADE: 'delete',
  'SET NULL': 'update',
};

/** Quoted, with its database. */
export function qualifiedName({ name, schema }: MysqlTableName): string {
  return `${quoteMysqlName(schema)}.${quoteMysqlName(name)}`;
}

export function isSameTable(one: MysqlTableName, other: MysqlTableName): boolean {
  return one.name === other.name && one.schema === other.schema;
}

/** Reads the cascading foreign keys of the table, of its parents, of their parents, and so on. */
export async function readCascadesInto(
  connection: SqlConnection,
  table: MysqlTableName,
): Promise<readonly CascadingKey[]> {
  const found: CascadingKey[] = [];
  const tables = new Map([[qualifiedName(table), table]]);
  for (const child of tables.values()) {
    for (const key of await readCascades(connection, child)) {
      found.push(key);
      tables.set(qualifiedName(key.parent), key.parent);
    }
  }
  return found;
}

async function readCascades(
  connection: SqlConnection,
  child: MysqlTableName,
): Promise<readonly CascadingKey[]> {
  const rules = (await connection.query(RULES, [child.schema, child.name])).rows;
  if (rules.length === 0) return [];
  const { rows } = await connection.query(COLUMNS, [child.schema, child.name]);
  return rules.map(([constraint, onDelete, onUpdate]) => {
    const own = rows.filter(([name]) => name === constraint).map((row) => row.map(String));
    const [, , , schema = '', name = ''] = own[0] ?? [];
    return {
      child,
      parent: { schema, name },
      columns: own.map(([, column = '']) => column),
      parentColumns: own.map(([, , column = '']) => column),
      onDelete: ON_DELETE[String(onDelete)],
      isUpdated: onUpdate === 'CASCADE' || onUpdate === 'SET NULL',
    };
  });
}

const ALL_COLUMNS = `
  select constraint_name, table_name, column_name, referenced_column_name,
    referenced_table_schema, referenced_table_name from information_schema.key_column_usage
  where table_schema = database() and referenced_table_name is not null
  order by table_name, constraint_name, ordinal_position`;

/** The foreign keys from and to these tables. The server may ignore the case of their names. */
export async function readForeignKeyChecks(
  connection: SqlConnection,
  tables: readonly string[],
): Promise<readonly ForeignKeyCheck[]> {
  const wanted = new Set(tables.map((name) => name.toLowerCase()));
  const columns = (await connection.query(ALL_COLUMNS)).rows.map((row) => row.map(String));
  const keys = Map.groupBy(columns, (row) => JSON.stringify(row.slice(0, 2)));
  return [...keys.values()].flatMap((rows) => {
    const [, child = '', , , schema = '', parent = ''] = rows[0] ?? [];
    if (![child, parent].some((name) => wanted.has(name.toLowerCase()))) return [];
    const pairs = rows.map((row) => row.slice(2, 4).map(quoteMysqlName));
    const isSet = list(pairs, ([own]) => `c.${own} is not null`, ' and ');
    const isSame = list(pairs, ([own, other]) => `p.${other} = c.${own}`, ' and ');
    const parents = `select 1 from ${qualifiedName({ schema, name: parent })} p where ${isSame}`;
    const isOrphan = `${isSet} and not exists (${parents})`;
    const query = `select 1 from ${quoteMysqlName(child)} c where ${isOrphan}`;
    return [{ child, parent, query }];
  });
}
