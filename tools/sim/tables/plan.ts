// Everything about a run, as data. Any part can be left out, and the rest is still a valid plan:
// steps refer to tables by id, and choose their rows and columns among those that exist by then.

export const KINDS = ['postgres', 'mariadb', 'mysql', 'sqlite'] as const;
export type Kind = (typeof KINDS)[number];
export type Dialect = Exclude<Kind, 'mariadb'>;

export function dialectOf(kind: Kind): Dialect {
  return kind === 'mariadb' ? 'mysql' : kind;
}

export interface Column {
  readonly id: number;
  readonly name: string;
  /** The name of an entry in `COLUMN_TYPES`. */
  readonly type: string;
  readonly isNullable: boolean;
  readonly isUnique: boolean;
}

export interface Reference {
  readonly parent: number;
  /** In the order of the parent's key. */
  readonly columns: readonly number[];
  readonly action: string;
}

/**
 * - `unique key`: a unique index takes the place of the primary key.
 * - `stamp trigger`: each write adds one to a column of the row.
 * - `audit trigger`: each insert adds a row to the audit table, which is replicated as well.
 * - `target trigger`: only the target has it, and it writes to a table that is not replicated.
 * - `loose key`: the target takes two keys of the source for the same.
 * - `where`: only the rows of one tenant are replicated.
 */
export const TRAITS = [
  'unique key',
  'partitions',
  'stamp trigger',
  'audit trigger',
  'target trigger',
  'audit table',
  'without rowid',
  'unlogged',
  'loose key',
  'deferred foreign keys',
  'where',
] as const;
export type Trait = (typeof TRAITS)[number];

export interface Table {
  readonly id: number;
  readonly name: string;
  readonly columns: readonly Column[];
  readonly key: readonly number[];
  readonly references: readonly Reference[];
  readonly traits: readonly Trait[];
}

export type WriteAction =
  | 'insert'
  | 'update'
  | 'change key'
  | 'change parent'
  | 'rotate unique'
  | 'replace'
  | 'delete'
  | 'truncate';

export type MigrationAction =
  | 'add column'
  | 'drop column'
  | 'rename column'
  | 'rename key'
  | 'widen column'
  | 'rewrite table'
  | 'recreate table'
  | 'move partition';

export type StreamAction =
  | 'start'
  | 'stop'
  | 'check'
  | 'copy'
  | 'verify'
  | 'cut over'
  | 'pass an hour'
  | 'cut source'
  | 'cut target'
  | 'silence source'
  | 'silence target'
  | 'write steadily'
  | 'roll back'
  | 'commit late'
  | 'change list'
  | 'break table'
  | 'restore source'
  | 'restore target'
  | 'uninstall';

/** Only for a source whose binary log is read. */
export const SERVER_ACTIONS = ['restart server', 'purge log', 'fail over'] as const;
export type ServerAction = (typeof SERVER_ACTIONS)[number];

export interface Step {
  readonly action: WriteAction | MigrationAction | StreamAction | ServerAction;
  readonly table: number;
  /** How many rows it concerns; for a cut or a silence, how many answers arrive before it. */
  readonly count: number;
  /** The seed of its own choices. */
  readonly salt: number;
}

/**
 * - `triggers`: a source in MariaDB or MySQL has triggers, and its binary log is not read.
 * - `extremes`: the source has values that some targets cannot hold.
 * - `old charset`: the pools for MariaDB and MySQL use three bytes for a character.
 * - `resolved collisions`: in two-way tables, one of two rows with the same key wins.
 */
export const SETTINGS = [
  'plain source role',
  'plain target role',
  'named stream',
  'timestamps',
  'notify',
  'triggers',
  'extremes',
  'old charset',
  'resolved collisions',
] as const;
export type Setting = (typeof SETTINGS)[number];

export interface Plan {
  readonly from: Kind;
  readonly to: Kind;
  /** Where the tables of the target come from. */
  readonly target: 'same schema' | 'createTables' | 'proposed statements';
  readonly settings: readonly Setting[];
  /** The rule for conflicts, if both databases are written. */
  readonly twoWay?: 'newerWins' | 'primaryWins';
  readonly pollMs: number;
  readonly tables: readonly Table[];
  readonly steps: readonly Step[];
}

export function columnsOf(table: Table, ids: readonly number[]): readonly Column[] {
  return ids.flatMap((id) => table.columns.filter((column) => column.id === id));
}

/** The columns that belong neither to the key nor to a foreign key. */
export function freeColumns({ columns, key, references }: Table): readonly Column[] {
  const bound = [...key, ...references.flatMap((reference) => reference.columns)];
  return columns.filter(({ id }) => !bound.includes(id));
}

/** The column that must be 1 for a row to be replicated; undefined if all rows are. */
export function filterOf({ columns, traits }: Table): Column | undefined {
  return traits.includes('where') ? columns.find(({ type }) => type === 'tenant') : undefined;
}

/** The ids of the tables that foreign keys and triggers connect with this one, and its own. */
export function relatedTables(tables: readonly Table[], id: number): ReadonlySet<number> {
  const audit = tables.find(({ traits }) => traits.includes('audit table'));
  const links = tables.flatMap((table) => [
    ...table.references.map(({ parent }) => [table.id, parent]),
    ...(audit && table.traits.includes('audit trigger') ? [[table.id, audit.id]] : []),
  ]);
  const related = new Set([id]);
  for (const known of related) {
    for (const other of links.filter((link) => link.includes(known)).flat()) related.add(other);
  }
  return related;
}
