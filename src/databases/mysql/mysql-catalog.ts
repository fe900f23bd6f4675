// Reads from the catalog of MariaDB and MySQL what a table looks like, and how each of its columns
// is written as text.
import type { TableShape } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { hashText } from '../shared/sql-text.ts';
import type { TableMapping } from '../shared/table-options.ts';

export interface MysqlColumn {
  readonly name: string;
  /** Without a length: `varchar`. */
  readonly type: string;
  readonly isUnsigned: boolean;
  readonly isNullable: boolean;
  /** The character set and the collation; undefined if it is no text. */
  readonly text: { readonly charset: string; readonly collation: string } | undefined;
}

export interface MysqlTable {
  readonly shape: TableShape;
  /** Quoted. */
  readonly sql: string;
  /** Those that are replicated. */
  readonly columns: readonly MysqlColumn[];
  readonly key: readonly MysqlColumn[];
  /** It differs once the table has other columns. */
  readonly layout: string;
}

const COLUMNS = `
  select column_name, data_type, column_type like '%unsigned%', is_nullable = 'YES',
    character_set_name, collation_name, column_type,
    character_maximum_length, numeric_precision, numeric_scale
  from information_schema.columns where table_schema = database() and table_name = ?
  order by ordinal_position`;
const KEY = `
  select column_name from information_schema.statistics
  where table_schema = database() and table_name = ? and index_name = 'PRIMARY'
  order by seq_in_index`;
/** Rows that a foreign key deletes or changes fire no triggers. */
const CASCADES = `
  select constraint_name from information_schema.referential_constraints
  where constraint_schema = database() and table_name = ?
    and (delete_rule in ('CASCADE', 'SET NULL') or update_rule in ('CASCADE', 'SET NULL'))`;

export function quoteMysqlName(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}

export function quoteMysqlText(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`;
}

export async function readMysqlTable(
  connection: SqlConnection,
  database: string,
  { columns: chosen, name }: TableMapping,
): Promise<MysqlTable> {
  const sql = quoteMysqlName(name);
  const refuse = (reason: string) =>
    new CoxswainError('ERR_SCHEMA', `${database}: table ${name} ${reason}`);
  const { rows } = await connection.query(COLUMNS, [name]);
  if (rows.length === 0) throw refuse('does not exist in this database');
  const keyNames = (await connection.query(KEY, [name])).rows.map(([column]) => String(column));
  if (keyNames.length === 0) {
    throw refuse(`has no primary key; add one: alter table ${sql} add primary key (…)`);
  }
  const [cascade] = (await connection.query(CASCADES, [name])).rows;
  if (cascade !== undefined) {
    const statement = `alter table ${sql} drop foreign key ${quoteMysqlName(String(cascade[0]))}`;
    const reason = 'has a foreign key that changes rows by itself, which no trigger notices';
    throw refuse(`${reason}; replace it by one without cascade or set null: ${statement}`);
  }
  const wanted = chosen === undefined ? undefined : new Set([...keyNames, ...chosen.keys()]);
  const used = rows.filter(([column]) => wanted?.has(String(column)) ?? true);
  const columns = used.map(
    ([column, type, isUnsigned, isNullable, charset, collation]): MysqlColumn => ({
      ...{ name: String(column), type: String(type), isUnsigned: isUnsigned === '1' },
      ...{ isNullable: isNullable === '1' },
      text: charset && collation ? { charset, collation } : undefined,
    }),
  );
  const missing = [...(wanted ?? [])].find((each) => !columns.some((own) => own.name === each));
  if (missing !== undefined) throw refuse(`has no column ${missing}`);
  const shape: TableShape = {
    ...{ name, fullName: `${database}.${name}`, key: keyNames },
    columns: columns.map((column, at) => {
      const [length, precision, scale] = (used[at] ?? []).slice(7);
      const type = postgresType(column, [length ?? precision, scale]);
      return { name: column.name, type, isNullable: column.isNullable };
    }),
  };
  const key = keyNames.flatMap((each) => columns.filter((column) => column.name === each));
  const layout = hashText(JSON.stringify(used));
  return { shape, sql, columns, key, layout };
}

const SAME_TYPES = /^(smallint|bigint|date|time|json|uuid)$/;
const TYPES: Readonly<Record<string, string>> = {
  ...{ tinyint: 'smallint', mediumint: 'integer', int: 'integer', year: 'smallint' },
  ...{ float: 'real', double: 'double precision', bit: 'numeric(20)' },
  ...{ datetime: 'timestamp', timestamp: 'timestamptz', inet4: 'inet', inet6: 'inet' },
};
const UNSIGNED: Readonly<Record<string, string>> = {
  ...{ smallint: 'integer', mediumint: 'integer', int: 'bigint', bigint: 'numeric(20)' },
};

/** The type that PostgreSQL needs to keep every value. */
function postgresType(
  { isUnsigned, type }: MysqlColumn,
  [size, scale]: readonly (string | null | undefined)[],
): string {
  if (isBinary(type)) return 'bytea';
  const unsigned = isUnsigned ? UNSIGNED[type] : undefined;
  if (unsigned !== undefined) return unsigned;
  if (type === 'decimal') return `numeric(${size}, ${scale})`;
  if (type === 'varchar' || type === 'char') return `varchar(${size})`;
  return TYPES[type] ?? (SAME_TYPES.test(type) ? type : 'text');
}

function isBinary(type: string): boolean {
  return /blob$|binary$/.test(type);
}

/** The text of a value, in the form that PostgreSQL reads as well. */
export function asText({ type }: MysqlColumn, value: string): string {
  if (isBinary(type)) return `concat('\\\\x', lower(hex(${value})))`;
  if (type === 'bit') return `cast(cast(${value} as unsigned) as char)`;
  // As a float, it would be written with six digits.
  if (type === 'float') return `cast(cast(${value} as double) as char)`;
  return `cast(${value} as char)`;
}

/** The same in a trigger, where times have the zone of the application's session. */
export function asTextInTrigger(column: MysqlColumn, value: string): string {
  if (column.type !== 'timestamp') return asText(column, value);
  return `cast('1970-01-01 00:00:00' + interval unix_timestamp(${value}) second as char)`;
}

/** A text as a value that is compared with the column, so that an index is used. */
export function fromText({ isUnsigned, text: form, type }: MysqlColumn, text: string): string {
  if (isBinary(type)) return `unhex(substr(${text}, 3))`;
  if (form !== undefined) {
    return `convert(${text} using ${form.charset}) collate ${form.collation}`;
  }
  if (/int$|^(bit|year)$/.test(type)) return `cast(${text} as ${isUnsigned ? 'un' : ''}signed)`;
  if (type === 'decimal') return `cast(${text} as decimal(65, 30))`;
  if (type === 'datetime' || type === 'timestamp') return `cast(${text} as datetime(6))`;
  if (type === 'date') return `cast(${text} as date)`;
  return text;
}
