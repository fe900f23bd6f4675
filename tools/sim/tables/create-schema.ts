// The statements that create the tables of a plan, in the source or in a target with the same
// schema. A target of another dialect gets the same keys and foreign keys, but no triggers or
// partitions, as after a conversion by hand.
import { typeOf } from './column-types.ts';
import { type Column, columnsOf, dialectOf, type Kind, type Plan, type Table } from './plan.ts';
import { quote, quoteAll } from './sql.ts';

export type Side = 'source' | 'target';

const POSTGRES_TYPES = [
  "create type mood as enum ('sad', 'ok', 'Happy', '1', 'it''s')",
  'create domain amount as integer',
];

export class SchemaWriter {
  readonly #plan: Plan;
  readonly #side: Side;
  readonly #kind: Kind;
  /** Whether this side has the dialect of the source. */
  readonly #isNative: boolean;

  constructor(plan: Plan, side: Side) {
    this.#plan = plan;
    this.#side = side;
    this.#kind = side === 'source' ? plan.from : plan.to;
    this.#isNative = dialectOf(this.#kind) === dialectOf(plan.from);
  }

  createAll(): readonly string[] {
    const { tables } = this.#plan;
    const statements = [
      ...tables.flatMap((table) => this.createTable(table, tables)),
      ...tables.flatMap((table) => this.addForeignKeys(table, tables)),
      ...tables.flatMap((table) => this.createTriggers(table)),
    ];
    return [...this.createTypes(statements), ...statements];
  }

  /** Creates the types of PostgreSQL that the statements use. */
  createTypes(statements: readonly string[]): readonly string[] {
    if (this.#kind !== 'postgres') return [];
    return POSTGRES_TYPES.filter((type) => statements.join().includes(` ${type.split(' ')[2]}`));
  }

  typeSql(column: Column, isLoose = false): string {
    const [postgres, mysql, sqlite] = typeOf(column).sql;
    if (this.#kind === 'postgres') return postgres;
    // SQLite keeps a number of another database exactly only as text.
    if (this.#kind === 'sqlite') return this.#isNative ? sqlite : sqlite.replace(/^dec.*/, 'text');
    const exact = this.#kind === 'mariadb' ? 'utf8mb4_nopad_bin' : 'utf8mb4_0900_bin';
    return mysql
      .replace('{exact}', `collate ${isLoose ? 'utf8mb4_bin' : exact}`)
      .replace('{uuid}', this.#kind === 'mariadb' ? 'uuid' : `char(36) collate ${exact}`);
  }

  define(column: Column, table: Table): string {
    const name = quote(this.#kind, column);
    const isLoose = this.#side === 'target' && table.traits.includes('loose key');
    const start = `${name} ${this.typeSql(column, isLoose && table.key.includes(column.id))}`;
    if (column.type === 'generated' && this.#isNative) {
      return `${start} generated always as (6 * 7) stored`;
    }
    if (column.type === 'checked' && this.#side === 'target') {
      // MySQL names a check after its table, and refuses that name if it is too long.
      const isLong = this.#kind === 'mysql' && table.name.length > 56;
      const constraint = isLong ? ` constraint check_${table.id}_${column.id}` : '';
      return `${start}${constraint} check (${name} < 1000)`;
    }
    if (column.type.endsWith('serial') && this.#kind !== 'sqlite') {
      const isPostgres = this.#kind === 'postgres';
      return `${start} ${isPostgres ? 'generated always as identity' : 'not null auto_increment'}`;
    }
    return `${start}${column.isNullable ? '' : ' not null'}`;
  }

  createTable(table: Table, tables: readonly Table[]): readonly string[] {
    const kind = this.#kind;
    const has = (trait: Table['traits'][number]) => this.#isNative && table.traits.includes(trait);
    const name = quote(kind, table);
    const key = quoteAll(kind, columnsOf(table, table.key));
    const parts = [
      ...table.columns.map((column) => this.define(column, table)),
      `${table.traits.includes('unique key') ? 'unique' : 'primary key'} (${key})`,
      ...table.columns
        .filter((each) => each.isUnique)
        .map((each) => `unique (${quote(kind, each)})`),
      ...(kind === 'sqlite' ? this.#foreignKeys(table, tables) : []),
    ];
    const unlogged = has('unlogged') && this.#side === 'source' ? 'unlogged ' : '';
    const create = `create ${unlogged}table ${name} (${parts.join(', ')})`;
    if (!has('partitions')) return [has('without rowid') ? `${create} without rowid` : create];
    if (kind !== 'postgres') return [`${create} partition by key () partitions 2`];
    const partition = (at: number) =>
      `create table part_${table.id}_${at} partition of ${name} ${partitionBounds(at)}`;
    return [`${create} partition by hash (${key})`, partition(0), partition(1)];
  }

  addForeignKeys(table: Table, tables: readonly Table[]): readonly string[] {
    const additions = this.#foreignKeys(table, tables).map((each) => `add ${each}`);
    if (this.#kind === 'sqlite' || additions.length === 0) return [];
    return [`alter table ${quote(this.#kind, table)} ${additions.join(', ')}`];
  }

  #foreignKeys(table: Table, tables: readonly Table[]): readonly string[] {
    const kind = this.#kind;
    const isDeferred =
      table.traits.includes('deferred foreign keys') && dialectOf(kind) !== 'mysql';
    const timing = isDeferred ? ' deferrable initially deferred' : '';
    return table.references.flatMap(({ action, columns, parent: id }, at) => {
      const parent = tables.find((each) => each.id === id);
      if (parent === undefined) return [];
      const own = quoteAll(kind, columnsOf(table, columns));
      const key = `${quote(kind, parent)} (${quoteAll(kind, columnsOf(parent, parent.key))})`;
      const name = `fk_${table.id}_${at}`;
      return [`constraint ${name} foreign key (${own}) references ${key} ${action}${timing}`];
    });
  }

  createTriggers(table: Table): readonly string[] {
    const { id, traits } = table;
    const stamp = table.columns.find(({ type }) => type === 'stamp');
    const isAudited = this.#plan.tables.some((each) => each.traits.includes('audit table'));
    const statements: string[] = [];
    if (this.#isNative && stamp !== undefined && traits.includes('stamp trigger')) {
      statements.push(...this.#stampTrigger(table, quote(this.#kind, stamp)));
    }
    if (this.#isNative && isAudited && traits.includes('audit trigger')) {
      const body = `insert into audit (entry) values (${id})`;
      statements.push(...this.#trigger(`audit_${id}`, 'after insert', table, body));
    }
    if (this.#side === 'target' && traits.includes('target trigger')) {
      const body = `insert into arrivals values (${id})`;
      statements.push('create table if not exists arrivals (entry integer)');
      statements.push(...this.#trigger(`arrival_${id}`, 'after insert', table, body));
    }
    if (this.#side === 'source' && this.#plan.settings.includes('timestamps')) {
      const body = 'new.updated_at := now()';
      statements.push(...this.#trigger(`touch_${id}`, 'before insert or update', table, body));
    }
    return statements;
  }

  #stampTrigger(table: Table, column: string): readonly string[] {
    const name = `stamp_${table.id}`;
    if (this.#kind !== 'sqlite') {
      const sum = `coalesce(new.${column}, 0) + 1`;
      const body =
        this.#kind === 'postgres' ? `new.${column} := ${sum}` : `set new.${column} = ${sum}`;
      return this.#trigger(name, 'before insert', table, body);
    }
    const change = `${column} = coalesce(${column}, 0) + 1`;
    const body = `update ${quote('sqlite', table)} set ${change} where coalesce(${column}, 0) < 3`;
    return this.#trigger(name, 'after insert', table, body);
  }

  #trigger(name: string, event: string, table: Table, body: string): readonly string[] {
    const head = `create trigger ${name} ${event} on ${quote(this.#kind, table)} for each row`;
    if (this.#kind === 'sqlite') return [`${head} begin ${body}; end`];
    if (this.#kind !== 'postgres') return [`${head} ${body}`];
    const code = `language plpgsql as $body$ begin ${body}; return new; end $body$`;
    return [
      `create or replace function ${name}() returns trigger ${code}`,
      `${head} execute function ${name}()`,
    ];
  }
}

export function partitionBounds(at: number): string {
  return `for values with (modulus 2, remainder ${at})`;
}
