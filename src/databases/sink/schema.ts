// A sink's model of the tables on both sides, in terms that all dialects share.
import type { ColumnShape, Row, TableShape } from '../../contracts/index.ts';
import type { Converter } from '../shared/converters.ts';
import type { TableMapping } from '../shared/table-options.ts';
import type { DialectName, TableDesign } from './table-design.ts';

export type { DialectName };

/** See `SyncTablesOptions.writeAs`. */
export type WriteMode = 'replica' | 'origin';

export interface Trigger {
  readonly name: string;
  /** The code that it runs. */
  readonly body: string;
  readonly runsAs: readonly WriteMode[];
  /** The statement that switches it off. */
  readonly remedy: string;
}

/** Tables are named by `TableRules.id`, also those that are not replicated. */
export interface ForeignKey {
  readonly child: string;
  readonly columns: readonly string[];
  readonly parent: string;
  readonly parentColumns: readonly string[];
  /** `change` stands for `set null` and `set default`. */
  readonly onDelete: 'refuse' | 'cascade' | 'change';
}

/** A constraint that was added as `not valid`, so older rows may break it. */
export interface UncheckedConstraint {
  readonly name: string;
  readonly kind: 'check' | 'foreign key';
  /** How to let those rows pass a `check`. */
  readonly remedy: string;
}

/** The rules that a database applies when a table is written. */
export interface TableRules {
  /** The full name of the table, which is unique within its database. */
  readonly id: string;
  readonly triggers: readonly Trigger[];
  /** Those from this table, and those to it. */
  readonly foreignKeys: readonly ForeignKey[];
  readonly unchecked: readonly UncheckedConstraint[];
}

/** A type that has to be created before a column can use it. */
export interface TypeDefinition {
  readonly kind: 'schema' | 'extension' | 'type';
  readonly name: string;
  readonly statement: string;
}

/** The details of a column in the source's catalog, beyond its `ColumnShape`. */
export interface NativeColumn {
  /** The type in the dialect of the source. For a domain, it is the underlying type. */
  readonly type: string;
  /** Undefined if the column has no text, or if it distinguishes all strings. */
  readonly looseCollation: string | undefined;
  /** Whether the database numbers new rows in this column. */
  readonly isIdentity: boolean;
  /** In the order in which they have to be created. */
  readonly definitions: readonly TypeDefinition[];
  /** The character set and the collation, in MariaDB and MySQL. */
  readonly text?: { readonly charset: string; readonly collation: string } | undefined;
}

export interface NativeTable extends TableRules {
  /** True if the table may have triggers that the stream's account cannot see. */
  readonly hidesTriggers?: boolean;
  /** The name without quotes, and the schema if the dialect has schemas. */
  readonly path: readonly [table: string, schema?: string];
  readonly columns: ReadonlyMap<string, NativeColumn>;
}

/** The `progress` in each row of the table of cursors, by the name of its stream. */
export type CursorRows = ReadonlyMap<string, string | undefined>;

/** The catalog of a source. A source that is not an SQL database has none. */
export interface SourceCatalog {
  readonly dialect: DialectName;
  /** The same for every connection to this database, and different for any other database. */
  readonly identity: string;
  /** By the name that the host gave to each table. */
  readonly tables: ReadonlyMap<string, NativeTable>;
  /** The default time zone of the source's sessions. Undefined for UTC. */
  readonly zone?: string | undefined;
  /** The streams that write into the source. */
  readonly cursors: CursorRows;
}

/** Reads the catalog of the source, for the tables that have these names. */
export interface SourceInspector {
  readCatalog(tables: readonly string[], signal: AbortSignal): Promise<SourceCatalog>;
  readDesigns(ids: readonly string[], signal: AbortSignal): Promise<readonly TableDesign[]>;
  /** Whether rows of the table with this `id` break a constraint that is `not valid`. */
  isBroken?(table: string, constraint: string, signal: AbortSignal): Promise<boolean>;
}

export interface SourceColumn extends ColumnShape {
  /** Its name in the target. */
  readonly target: string;
  readonly isKey: boolean;
  /** The dialect of the source; undefined if it is no SQL database. */
  readonly dialect: DialectName | undefined;
  readonly native: NativeColumn | undefined;
  /** Whether every value is known to have the declared type. */
  readonly isTyped: boolean;
  /** The converter that the host has given to this very column, which names its meaning. */
  readonly converter?: Converter | undefined;
  /** The value of a column that the option `constants` adds. */
  readonly constant?: string;
}

/** A table of the source, with the names that it has in the target. */
export interface SourceTable {
  readonly shape: TableShape;
  readonly mapping: TableMapping;
  readonly columns: readonly SourceColumn[];
  readonly key: readonly SourceColumn[];
  readonly native: NativeTable | undefined;
  /** Set by `createTables`, whose tables get its mark, and these parts of `create table`. */
  readonly clauses?: readonly TableClause[];
}

export interface TableClause {
  /** The name of the column in the target; undefined for a constraint of the table. */
  readonly column?: string;
  readonly sql: string;
}

/** A column in the catalog of the target. */
export interface StoredColumn {
  readonly name: string;
  readonly isNullable: boolean;
  readonly hasDefault: boolean;
  readonly isGenerated: boolean;
}

/** A table in the catalog of the target. */
export interface StoredTable<Column extends StoredColumn> extends TableRules {
  /** Quoted. */
  readonly sql: string;
  readonly columns: readonly Column[];
  /** The columns of each index by which a row can be found and replaced. */
  readonly keys: readonly (readonly string[])[];
  /** The name of each index in `keys`; undefined for one that a statement cannot demand. */
  readonly keyNames?: readonly (string | undefined)[];
  /** The columns of the primary key, in a dialect that can otherwise make a column optional. */
  readonly primaryKey?: readonly string[] | undefined;
  /** The columns that each unique index or exclusion constraint depends on. */
  readonly uniques: readonly (readonly string[])[];
  /** Why a stream must not write to it, with the remedy. It follows the table's name. */
  readonly objection?: string | undefined;
}

export type TargetColumn<Column extends StoredColumn = StoredColumn> = Column & {
  /** The name of the column in the source. */
  readonly source: string;
  readonly from: SourceColumn;
};

/** A table of the target, matched with its source. */
export interface TargetTable<Column extends StoredColumn = StoredColumn> {
  /** The name that the host gave to the table. */
  readonly name: string;
  /** Quoted. */
  readonly sql: string;
  readonly stored: StoredTable<Column>;
  readonly from: SourceTable;
  /** The replicated columns. Those of the key come first; only they can be generated. */
  readonly columns: readonly TargetColumn<Column>[];
  /** The constant columns, and then `sourceKey`. */
  readonly key: readonly TargetColumn<Column>[];
  /** The columns that identify a row within this stream. */
  readonly sourceKey: readonly TargetColumn<Column>[];
  /** The values that `planSteps` adds to each row. Undefined without constant columns. */
  readonly constants: Row | undefined;
}

/** A table whose key is only the constant columns, so that one key matches all rows of a stream. */
export function keyedByConstants<Column extends StoredColumn>(
  table: TargetTable<Column>,
): TargetTable<Column> {
  return { ...table, key: table.key.filter(({ from }) => from.constant !== undefined) };
}

/** The type of a column in PostgreSQL's words. For a domain, it is the underlying type. */
export function baseTypeOf({ dialect, native, type }: SourceColumn): string {
  return dialect === 'postgres' && native !== undefined ? native.type : type;
}

/** Whether the source may send null. The zero dates of MariaDB and MySQL become null. */
export function mayBeNull({ dialect, isKey, isNullable, native }: SourceColumn): boolean {
  const hasZeroDates = dialect === 'mysql' && /^(date|timestamp)/.test(native?.type ?? '');
  return isNullable || (hasZeroDates && !isKey);
}
