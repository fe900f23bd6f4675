// The option `tables`, checked.
import type { SuspendedTable } from '../../contracts/index.ts';
import { invalidOption } from '../../host/index.ts';
import {
  checkOptions,
  guard,
  isPlainObject,
  type Rule,
  type Rules,
  TEXT,
} from '../../lib/check-arguments.ts';
import { CONVERTERS, type Converters } from './converters.ts';

/** A condition in the SQL of the source, or the value that each of some columns must have. */
export type RowFilter =
  string | Readonly<Record<string, string | number | bigint | boolean | null>>;

/** A table to replicate, with its name in the target and its columns and rows. */
export interface TableOptions {
  /** The table in the source, `users` or `sales.users`. */
  readonly from: string;
  /** The table in the target. Default: the same name. */
  readonly to?: string | undefined;
  /**
   * The columns to replicate; those of the primary key always are. `{ name: 'full_name' }` gives a
   * column another name in the target. Default: all columns.
   */
  readonly columns?: readonly string[] | Readonly<Record<string, string>>;
  /**
   * Replicates only some rows; a row that no longer matches leaves the target. `{ customer: 7 }`
   * compares columns with values, and is safe for values from anywhere. A string, such as
   * `'total > 0'`, is SQL that the source runs as it is. Default: all rows.
   */
  readonly where?: RowFilter;
  /**
   * Changes values on their way, such as `{ createdAt: 'unixMs' }`. Columns have their names in the
   * source. Default: the option `convert` of `syncTables`.
   */
  readonly convert?: Converters | undefined;
  /**
   * A column that marks deleted rows: with a value, or with true if it is a boolean. The target
   * does not get these rows. Only for a source in PostgreSQL. Default: every row counts.
   */
  readonly deletedColumn?: string | undefined;
  /**
   * With `capture: 'timestamps'`, the column that the server sets whenever it writes the row.
   * Default `updated_at`.
   */
  readonly updatedColumn?: string | undefined;
}

export interface ConstantColumn {
  readonly name: string;
  readonly value: string;
  readonly type: 'text' | 'bigint';
}

export interface TableMapping {
  /** `from`, as the host wrote it. */
  readonly name: string;
  readonly target: string;
  /** The name of each chosen column in the target. Undefined: all, with the same names. */
  readonly columns: ReadonlyMap<string, string> | undefined;
  readonly where?: RowFilter | undefined;
  readonly convert?: Converters | undefined;
  /** The option `convert` of the stream. */
  readonly sharedConvert?: Converters | undefined;
  /** The option `constants` of the stream, sorted by the names of the columns. */
  readonly constants?: readonly ConstantColumn[] | undefined;
  readonly deletedColumn: string | undefined;
  readonly updatedColumn: string;
}

/** What a stream with `tables: 'all'` has left out. */
export interface AllTables {
  /** The tables that could not be taken at the start. */
  readonly skipped: readonly SuspendedTable[];
  /** Returns the tables that the source has now, and that are neither replicated nor excepted. */
  findOmitted(signal: AbortSignal): Promise<readonly string[]>;
}

const COLUMNS: Rule = {
  accepted: 'a list of column names, or an object with the new name for each',
  accepts: (value) =>
    (Array.isArray(value) || isPlainObject(value)) &&
    Object.values(value).every((name) => typeof name === 'string'),
};
const VALUE_TYPES = ['string', 'number', 'bigint', 'boolean'];
const WHERE: Rule = {
  accepted: 'a condition in SQL, or an object with a string, number, boolean or null by column',
  accepts: (value) =>
    typeof value === 'string'
      ? value.trim() !== ''
      : isPlainObject(value) &&
        Object.keys(value).length > 0 &&
        Object.values(value).every((each) => each === null || VALUE_TYPES.includes(typeof each)),
};
export const CONSTANTS: Rule = {
  accepted: 'an object with a string or a whole number for at least one column',
  accepts: (value) =>
    isPlainObject(value) &&
    Object.keys(value).length > 0 &&
    Object.entries(value).flat().every(isConstant),
};
const RULES: Rules = {
  from: TEXT,
  to: TEXT,
  columns: guard(COLUMNS),
  where: guard(WHERE),
  convert: CONVERTERS,
  deletedColumn: TEXT,
  updatedColumn: TEXT,
};

/** An empty string is most likely a variable that was not set. */
function isConstant(value: unknown): boolean {
  if (typeof value === 'string') return /^[^\0\p{Surrogate}]+$/u.test(value);
  return typeof value === 'bigint' || Number.isSafeInteger(value);
}

function constantColumns(constants: object): readonly ConstantColumn[] {
  return Object.entries(constants)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => ({
      name,
      value: String(value),
      type: typeof value === 'string' ? 'text' : 'bigint',
    }));
}

/** The end of the names and traits that depend on the constants. It is empty without constants. */
export function constantsSuffix(mapping: TableMapping | undefined): string {
  const pairs = mapping?.constants?.map(({ name, value }) => `${name} = ${JSON.stringify(value)}`);
  return pairs === undefined ? '' : ` with ${pairs.join(', ')}`;
}

export function readTableOptions(
  tables: unknown,
  given?: object,
  sharedConvert?: Converters,
): readonly TableMapping[] {
  if (!Array.isArray(tables) || tables.length === 0) {
    throw invalidOption('syncTables: tables', tables, 'a list with at least one table');
  }
  const constants = given && constantColumns(given);
  const mappings = tables.map((table) => ({ ...mappingOf(table), constants, sharedConvert }));
  const names = mappings.map(({ name }) => name);
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  if (twice === undefined) return mappings;
  const way = 'to fill two tables from one, call syncTables for each, as a stream of its own';
  throw invalidOption('syncTables: tables', twice, `each table once; ${way}`);
}

function mappingOf(table: unknown): TableMapping {
  const options = (typeof table === 'string' ? { from: table } : table) as TableOptions;
  checkOptions('syncTables: tables', options, RULES);
  const { columns, deletedColumn, from, to = from, updatedColumn = 'updated_at', where } = options;
  for (const name of [from, to]) {
    if (typeof name !== 'string' || name.trim() === '' || name.includes('\0')) {
      throw invalidOption('syncTables: tables', name, 'the name of a table');
    }
  }
  const mapping = {
    name: from,
    target: to,
    where,
    convert: options.convert,
    deletedColumn,
    updatedColumn,
  };
  if (columns === undefined) return { ...mapping, columns: undefined };
  const renamed: readonly (readonly [string, string])[] = Array.isArray(columns)
    ? columns.map((name: string) => [name, name])
    : Object.entries(columns);
  return { ...mapping, columns: new Map(renamed) };
}
