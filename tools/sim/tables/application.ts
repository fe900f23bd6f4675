// The application that writes to the source. The second rule is checked here: a write may break a
// constraint of its own schema, but it may never fail for any other reason.
import { typeOf } from './column-types.ts';
import { messageOf, type Session } from './database.ts';
import { Dice } from './dice.ts';
import {
  type Column,
  columnsOf,
  dialectOf,
  freeColumns,
  type Kind,
  type Step,
  type Table,
  type WriteAction,
} from './plan.ts';
import { assignments, literal, matching, quote, quoteAll, selectList, type Value } from './sql.ts';
import { Broken, type World } from './world.ts';

type Key = readonly Value[];
type NewRow = Map<number, Value>;
const NTH_LIMIT = 10_007;

export class Application {
  readonly #world: World;
  readonly #kind: Kind;
  readonly #session: Session;

  constructor(world: World, session: Session) {
    this.#world = world;
    this.#kind = world.plan.from;
    this.#session = session;
  }

  /** Returns false if a constraint has refused the write, or if there was nothing to write. */
  async write(action: WriteAction, step: Step, ending = 'commit'): Promise<boolean> {
    const statements = await this.prepare(action, step);
    if (statements.length === 0) return false;
    const isAlone = statements.length === 1 && ending === 'commit';
    const isDone = await this.send(isAlone ? statements : ['begin', ...statements, ending]);
    if (isDone && ending === 'commit') this.#world.count(`write: ${action}`);
    return isDone;
  }

  async send(statements: readonly string[]): Promise<boolean> {
    try {
      await this.#world.run('source', statements, this.#session);
      return true;
    } catch (error) {
      const message = messageOf(error);
      // Messages of MariaDB and MySQL name the database.
      const isOurs = message.replaceAll(this.#world.source.name, '').includes('coxswain');
      if (statements[0] === 'begin') await this.#session.run('rollback');
      if (isOurs || !this.#world.source.isViolation(error)) {
        throw new Broken('application fails', message);
      }
      this.#world.trace(`  refused: ${message}`);
      return false;
    }
  }

  async prepare(action: WriteAction, step: Step, isFresh = false): Promise<readonly string[]> {
    const table = this.#world.table(step.table);
    if (table === undefined || table.traits.includes('audit table')) return [];
    const dice = new Dice(step.salt);
    if (action === 'insert') return this.#insert(table, dice, step.count, isFresh);
    if (action === 'truncate') return this.#truncate(table);
    const keys = dice.sample(await this.#readKeys(table), step.count);
    if (keys.length === 0) return [];
    const half = keys.slice(0, Math.ceil(keys.length / 2));
    switch (action) {
      case 'update':
        return this.#update(table, dice, keys);
      case 'change key':
        return this.#changeKeys(table, dice, keys.slice(0, 3));
      case 'change parent':
        return this.#changeParents(table, dice, keys);
      case 'rotate unique':
        return this.#rotate(table, dice, keys);
      case 'replace':
        return this.#replace(table, dice, keys[0] ?? []);
      default:
        return [`delete from ${this.#name(table)} where ${this.#among(table, half)}`];
    }
  }

  #name(named: { readonly name: string }): string {
    return quote(this.#kind, named);
  }

  #among(table: Table, keys: readonly Key[]): string {
    const columns = columnsOf(table, table.key);
    return keys.map((key) => matching(this.#kind, columns, key)).join(' or ');
  }

  #set(table: Table, columns: readonly Column[], values: Key, keys: readonly Key[]): string {
    const changes = assignments(this.#kind, columns, values).join(', ');
    return `update ${this.#name(table)} set ${changes} where ${this.#among(table, keys)}`;
  }

  async #readKeys(table: Table): Promise<readonly Key[]> {
    const list = selectList(this.#kind, columnsOf(table, table.key));
    const keys = await this.#session.select(`select ${list} from ${this.#name(table)}`);
    return keys.toSorted((one, other) => (`${one}` < `${other}` ? -1 : 1));
  }

  /** Mostly a value that no other row has, if `isDistinct`. */
  #value(column: Column, dice: Dice, isDistinct: boolean, isFresh = false): Value {
    const { extremes, nth, values } = typeOf(column);
    const isLarge = column.type.startsWith('large');
    if (column.isNullable && dice.chance(isLarge ? 1 : 0.15)) return null;
    if (nth !== undefined && (isFresh || dice.chance(isDistinct ? 0.65 : 0.3))) {
      return nth(dice.below(NTH_LIMIT));
    }
    const rare = this.#world.has('extremes') ? extremes?.[dialectOf(this.#kind)] : undefined;
    const value = dice.pick(rare !== undefined && dice.chance(0.3) ? rare : values);
    return value.length > 10_000 && dice.chance(0.8) ? dice.pick(values) : value;
  }

  /** Returns fewer rows if a parent is needed and none exists. */
  async #newRows(table: Table, dice: Dice, count: number, isFresh: boolean): Promise<NewRow[]> {
    const parents: (readonly Key[])[] = [];
    for (const { parent } of table.references) parents.push(await this.#parentKeys(parent));
    const written = table.columns.filter((column) => !typeOf(column).isComputed);
    const rows: NewRow[] = [];
    while (rows.length < count) {
      const row: NewRow = new Map();
      for (const column of written) {
        const isDistinct = column.isUnique || column.id === table.key.at(-1);
        const isPrefix = !isDistinct && table.key.includes(column.id);
        // Many rows share the first column of a key.
        const own = isPrefix ? new Dice(column.id, dice.below(4)) : dice;
        const isLarge = column.type.startsWith('large') && rows.length === 0;
        const large = isLarge ? typeOf(column).values[0] : undefined;
        row.set(column.id, large ?? this.#value(column, own, isDistinct, isFresh && isDistinct));
      }
      for (const [at, { columns }] of table.references.entries()) {
        const isNullable = columnsOf(table, columns).every((column) => column.isNullable);
        const keys = parents[at] ?? [];
        if (keys.length === 0 && !isNullable) return rows;
        const key = keys.length === 0 || (isNullable && dice.chance(0.2)) ? [] : dice.pick(keys);
        for (const [position, id] of columns.entries()) row.set(id, key[position] ?? null);
      }
      rows.push(row);
    }
    return rows;
  }

  async #parentKeys(id: number): Promise<readonly Key[]> {
    const parent = this.#world.table(id);
    return parent === undefined ? [] : this.#readKeys(parent);
  }

  #into(table: Table, rows: readonly NewRow[]): string {
    const columns = table.columns.filter(({ id }) => rows[0]?.has(id));
    const values = (row: NewRow) =>
      columns.map((column) => literal(this.#kind, column, row.get(column.id) ?? null));
    const tuple = (row: NewRow) => `(${values(row).join(', ')})`;
    const names = quoteAll(this.#kind, columns);
    return `into ${this.#name(table)} (${names}) values ${rows.map(tuple).join(', ')}`;
  }

  async #insert(table: Table, dice: Dice, count: number, isFresh: boolean): Promise<string[]> {
    const rows = await this.#newRows(table, dice, count, isFresh);
    if (rows.length === 0) return [];
    const key = quoteAll(this.#kind, columnsOf(table, table.key.slice(-1)));
    const isMysql = dialectOf(this.#kind) === 'mysql';
    const skip = isMysql ? `on duplicate key update ${key} = ${key}` : 'on conflict do nothing';
    return [`insert ${this.#into(table, rows)} ${skip}`];
  }

  #update(table: Table, dice: Dice, keys: readonly Key[]): readonly string[] {
    const free = freeColumns(table).filter((each) => !each.isUnique && !typeOf(each).isComputed);
    const columns = dice.sample(free, 1 + dice.below(2));
    const values = columns.map((column) => this.#value(column, dice, false));
    return columns.length === 0 ? [] : [this.#set(table, columns, values, keys)];
  }

  #changeKeys(table: Table, dice: Dice, keys: readonly Key[]): readonly string[] {
    const columns = columnsOf(table, table.key.slice(-1));
    return keys.map((key) => {
      const isText = columns.every(({ type }) => /text|varchar|nocase|latin1/.test(type));
      // To some collations, the key stays the same.
      const values =
        isText && dice.chance(0.4)
          ? [key.at(-1)?.replace(/^k/i, (letter) => (letter === 'k' ? 'K' : 'k')) ?? null]
          : columns.map((column) => this.#value(column, dice, true));
      return this.#set(table, columns, values, [key]);
    });
  }

  async #changeParents(table: Table, dice: Dice, keys: readonly Key[]): Promise<readonly string[]> {
    const [reference] = dice.sample(table.references, 1);
    if (reference === undefined) return [];
    const columns = columnsOf(table, reference.columns);
    const parents = await this.#parentKeys(reference.parent);
    if (parents.length === 0) return [];
    // In a table that refers to itself, the rows form a chain.
    const parentOf = (at: number) =>
      (reference.parent === table.id ? keys[at + 1] : undefined) ?? dice.pick(parents);
    return keys.map((key, at) => this.#set(table, columns, parentOf(at), [key]));
  }

  /** Each row takes the unique value of the next one, as when a list gets a new order. */
  async #rotate(table: Table, dice: Dice, keys: readonly Key[]): Promise<readonly string[]> {
    const columns = table.columns.filter(({ isUnique }) => isUnique).slice(0, 1);
    const [column] = columns;
    if (column === undefined || keys.length < 2) return [];
    const list = selectList(this.#kind, [column, ...columnsOf(table, table.key)]);
    const where = this.#among(table, keys);
    const found = await this.#session.select(
      `select ${list} from ${this.#name(table)} where ${where}`,
    );
    const rows = found.toSorted((one, other) => (`${one}` < `${other}` ? -1 : 1));
    const give = (value: Value, row: Key = []) =>
      this.#set(table, columns, [value], [row.slice(1)]);
    return [
      give(this.#value(column, dice, true, true), rows[0]),
      ...rows.map(([value = null], at) => give(value, rows[(at + 1) % rows.length])),
    ];
  }

  /** In MariaDB, MySQL and SQLite, this also deletes the rows that have the same unique values. */
  async #replace(table: Table, dice: Dice, key: Key): Promise<readonly string[]> {
    const [row] = await this.#newRows(table, dice, 1, false);
    if (row === undefined) return [];
    const [unique] = table.columns.filter(({ isUnique }) => isUnique);
    const where = `from ${this.#name(table)} where ${this.#among(table, [key])}`;
    if (unique !== undefined && dice.chance(0.6)) {
      const [taken] = await this.#session.select(
        `select ${selectList(this.#kind, [unique])} ${where}`,
      );
      row.set(unique.id, taken?.[0] ?? null);
    } else for (const [at, id] of table.key.entries()) row.set(id, key[at] ?? null);
    const into = this.#into(table, [row]);
    return this.#kind === 'postgres' ? [`delete ${where}`, `insert ${into}`] : [`replace ${into}`];
  }

  #truncate(table: Table): readonly string[] {
    if (this.#kind === 'sqlite') return [`delete from ${this.#name(table)}`];
    if (this.#kind === 'postgres') return [`truncate ${this.#name(table)} cascade`];
    this.#world.needsSweep = true;
    return [`truncate ${this.#name(table)}`];
  }
}
