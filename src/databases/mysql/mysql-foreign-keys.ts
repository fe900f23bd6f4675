// The foreign keys of a source that delete or change rows automatically. MariaDB and MySQL run no
// triggers for those rows.
import type { SqlConnection } from '../shared/sql-database.ts';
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
