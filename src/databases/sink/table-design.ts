// What an application needs of a table besides its columns and its key, in terms that all dialects
// share. `createTables` carries that from the source to the target.

/** A table that `createTables` has made has this comment. All others are the user's design. */
export const CREATED_MARK = 'Created by coxswain';

export type DialectName = 'postgres' | 'mysql' | 'sqlite';

export interface ColumnDefault {
  /** In the dialect of its table. */
  readonly sql: string;
  /** Set if it is a constant, whose text means the same in every dialect. */
  readonly value?: string | undefined;
  /** Whether it is the present time. */
  readonly isNow?: boolean;
  /** Whether the catalog may show it with other characters than it has. */
  readonly isGarbled?: boolean;
}

export interface CollationDesign {
  /** What follows `collate`. */
  readonly sql: string;
  /** Whether it takes different texts for equal, such as 'a' and 'A'. */
  readonly isLoose: boolean;
  /** What another database of this kind has to run first; undefined if it cannot be given it. */
  readonly setup?: string | undefined;
}

/** A sequence of PostgreSQL. */
export interface SequenceDesign {
  readonly name: string;
  /** Quoted, with its schema. */
  readonly sql: string;
  /** The statement that creates its schema, if the target may lack that. */
  readonly setup: string;
  readonly step: string;
  /** The clauses of `create sequence`. */
  readonly options: string;
  /** Whether it belongs to this column, and whether other columns use it too. */
  readonly isOwned: boolean;
  readonly isShared: boolean;
}

export interface CheckDesign {
  readonly name: string;
  /** The expression, in the dialect of its table. */
  readonly sql: string;
  /** Whether another database of this kind reads `sql` in the same way. */
  readonly isPortable: boolean;
  /** The clause for a check that is `not valid`. */
  readonly validity?: string;
}

export interface ColumnDesign {
  readonly name: string;
  readonly type: string;
  /** The type that a domain of PostgreSQL is based on. */
  readonly baseType?: string | undefined;
  readonly default: ColumnDefault | undefined;
  /** The expression of a generated column. */
  readonly generated: string | undefined;
  /** In MariaDB and MySQL, whether a generated column is not stored. */
  readonly isVirtual?: boolean;
  /** In MariaDB and MySQL, what `modify` has to repeat between its name and its default. */
  readonly attributes?: string;
  /** Whether each update sets it to the present time. */
  readonly isStamped?: boolean;
  /** Whether it is `not null`. */
  readonly isRequired?: boolean;
  /** Undefined for the default of PostgreSQL or SQLite. */
  readonly collation?: CollationDesign | undefined;
  /** The values of an enum, or of a `set`. */
  readonly members?: readonly string[] | undefined;
  readonly sequence?: SequenceDesign | undefined;
}

export interface IndexDesign {
  readonly name: string;
  /** Without its expressions. */
  readonly columns: readonly string[];
  readonly isUnique: boolean;
  /** Whether `columns` and `isUnique` say all about it. */
  readonly isPlain: boolean;
  /** What follows the table in `create index`, in the dialect of that table. */
  readonly definition: string;
  /** The word before `index`, if that is not `unique`. */
  readonly kind?: string | undefined;
  /** In PostgreSQL, the definition of the constraint that it belongs to. */
  readonly constraint?: string | undefined;
}

export interface ForeignKeyDesign {
  /** Undefined in SQLite. */
  readonly name: string | undefined;
  readonly columns: readonly string[];
  /** The `id` of the table. */
  readonly parent: string;
  /** In MariaDB and MySQL, the parent's database, if that is another one. */
  readonly parentDatabase?: string | undefined;
  readonly parentColumns: readonly string[];
  /** Such as `cascade`; undefined if the role cannot see the actions. */
  readonly actions: readonly [onDelete: string, onUpdate: string] | undefined;
  /** The clauses for a deferrable key, or one that is `not valid`; otherwise empty. */
  readonly deferral: string;
  readonly validity: string;
}

export interface TableDesign {
  readonly isCreated: boolean;
  readonly columns: readonly ColumnDesign[];
  /** With that of the primary key. */
  readonly indexes: readonly IndexDesign[];
  readonly foreignKeys: readonly ForeignKeyDesign[];
  readonly checks: readonly CheckDesign[];
  /** The time zone in which its defaults read the clock. Undefined for UTC. */
  readonly zone?: string | undefined;
}

export const NO_DESIGN: TableDesign = {
  isCreated: false,
  columns: [],
  indexes: [],
  foreignKeys: [],
  checks: [],
};

/** How a target writes the parts of a design. Tables and columns are passed quoted. */
export interface DesignSyntax {
  readonly dialect: DialectName;
  /** Whether a table that exists can get defaults and foreign keys. */
  readonly canAlter: boolean;
  quote(name: string): string;
  constant(value: string, type: string): string;
  /**
   * The present time in `zone`, or else in that of the session, for a column of this type.
   * Undefined if that type has no such default.
   */
  now(type: string, zone: string | undefined): string | undefined;
  /** The length to which an index must limit a column of this type, if any. */
  prefixLength?(type: string, columns: number): number | undefined;
  /** The statements that make each update set the column to the present time. */
  stamp(table: string, column: string, trigger: string, key: readonly string[]): string;
}

/** A time zone such as `+02:00`. */
export const FIXED_ZONE: RegExp = /^[+-]\d\d:\d\d$/;

const NUMBER = /^-?\d+(\.\d+)?(e[-+]?\d+)?$/i;
const TEXT = /^'((?:[^']|'')*)'$/s;

export function isNumber(text: string): boolean {
  return NUMBER.test(text);
}

/** The value of a literal in standard SQL. Every dialect takes 1 and 0 for a boolean. */
export function readLiteral(sql: string): string | undefined {
  if (/^(true|false)$/i.test(sql)) return /^true$/i.test(sql) ? '1' : '0';
  return isNumber(sql) ? sql : TEXT.exec(sql)?.[1]?.replaceAll("''", "'");
}
