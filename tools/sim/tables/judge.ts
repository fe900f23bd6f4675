// The first rule: each row is equal in the target, or listed as rejected. Rejecting is no way out:
// a row may only be listed if the judge knows by itself why the target cannot take it.
import type { RejectedRow } from 'coxswain/databases';
import { canonical } from './canonical.ts';
import { typeOf } from './column-types.ts';
import type { Side } from './create-schema.ts';
import { messageOf } from './database.ts';
import { type Column, columnsOf, dialectOf, filterOf, relatedTables, type Table } from './plan.ts';
import { quote, selectList, type Value } from './sql.ts';
import { Broken, shorten, type World } from './world.ts';

export interface JudgedRow {
  /** As the database has written them, in the order of the columns. */
  readonly values: readonly Value[];
  readonly canonical: readonly Value[];
}

/** The rows of a table by their canonical key. */
export type Rows = ReadonlyMap<string, JudgedRow>;

/** Twice as many bytes may exceed `max_allowed_packet`. */
const MAX_CERTAIN_LENGTH = 4 * 1024 * 1024;

export class Judge {
  readonly #world: World;
  /** The tables that have ever had a row that does not fit. */
  readonly #tainted = new Set<number>();

  constructor(world: World) {
    this.#world = world;
  }

  async read(side: Side, table: Table): Promise<Rows> {
    const { admin, kind } = this.#world[side];
    // Between two files of SQLite, each value must also keep its storage class.
    const classes = table.columns.map((column) => `typeof(${quote(kind, column)})`).join(' || ');
    const list =
      selectList(kind, table.columns) + (this.#isExact() ? `, ${classes} as classes` : '');
    const filter = side === 'source' ? filterOf(table) : undefined;
    const where = filter === undefined ? '' : ` where ${quote(kind, filter)} = 1`;
    const found = await admin
      .select(`select ${list} from ${quote(kind, table)}${where}`)
      .catch((error) => {
        if (side === 'source') throw error;
        throw new Broken('rows differ', `the target cannot be read: ${messageOf(error)}`);
      });
    const families = table.columns.map((column) => typeOf(column).family);
    const positions = table.key.map((id) => table.columns.findIndex((each) => each.id === id));
    const nulled = table.columns.flatMap((each, at) => (this.#losesZero(table, each) ? [at] : []));
    const rows = new Map<string, JudgedRow>();
    for (const values of found) {
      const forms = values.map((value, at) => canonical(families[at] ?? 'text', value));
      for (const at of side === 'source' ? nulled : []) if (isZeroDate(forms[at])) forms[at] = null;
      const key = JSON.stringify(positions.map((at) => forms[at]));
      if (rows.has(key)) throw new Broken('rows differ', `the ${side} has ${key} twice`);
      rows.set(key, { values, canonical: forms });
    }
    return rows;
  }

  /** PostgreSQL has no zero date, and gets null instead. */
  #losesZero({ key }: Table, column: Column): boolean {
    const isDate = typeOf(column).family === 'time' && !key.includes(column.id);
    return isDate && this.#world.plan.to === 'postgres';
  }

  #isExact(): boolean {
    return this.#world.plan.from === 'sqlite' && this.#world.plan.to === 'sqlite';
  }

  /** The canonical form of a key that the library reports. */
  keyOf(table: Table, key: RejectedRow['key']): string {
    const forms = columnsOf(table, table.key).map((column) => {
      const value = Object.hasOwn(key, column.name) ? (key[column.name] ?? null) : null;
      const plain = this.#isExact() ? (value?.replace(/^\\[tir]/, '') ?? null) : value;
      return canonical(typeOf(column).family, plain);
    });
    return JSON.stringify(forms);
  }

  /** The keys of the rows that the target may refuse. */
  findUnfit(table: Table, rows: Rows): ReadonlySet<string> {
    const unfit = [...rows]
      .filter(([, row]) => table.columns.some((column, at) => !this.#fits(column, row, at)))
      .map(([key]) => key);
    if (unfit.length > 0) this.#tainted.add(table.id);
    return new Set(unfit);
  }

  /** Whether a row of this table may have had to wait for a row that did not fit. */
  isTainted({ id }: Table): boolean {
    return [...relatedTables(this.#world.tables, id)].some((each) => this.#tainted.has(each));
  }

  #fits(column: Column, row: JudgedRow, at: number): boolean {
    const { plan } = this.#world;
    const [from, to] = [dialectOf(plan.from), dialectOf(plan.to)];
    const value = row.values[at] ?? null;
    if (value === null) return true;
    if (row.canonical[at] === null) return column.isNullable;
    if (column.type === 'checked') return plan.target !== 'same schema' || Number(value) < 1000;
    if (value.length > MAX_CERTAIN_LENGTH) return from !== 'mysql' && to !== 'mysql';
    const { extremes, family } = typeOf(column);
    // SQLite keeps integers of 64 bits, and the digits of a double.
    const isCreated = to === 'sqlite' && from !== 'sqlite' && plan.target !== 'same schema';
    if (isCreated && family === 'number' && !fitsSqlite(value)) return false;
    const isExtreme = extremes?.[from]?.some(
      (each) => canonical(family, each) === row.canonical[at],
    );
    if (!isExtreme || from === to) return true;
    if (value.includes('\0')) return to !== 'postgres';
    if (to === 'sqlite') return value !== 'NaN';
    // A type that the library chooses must hold a duration.
    return column.type === 'time' && plan.target !== 'same schema';
  }

  /** Throws if one of the tables breaks the rule. Returns how many rows it has compared. */
  async compare(tables: readonly Table[], rejected: readonly RejectedRow[]): Promise<number> {
    const sources: Rows[] = [];
    for (const table of tables) sources.push(await this.read('source', table));
    const unfit = tables.map((table, at) => this.findUnfit(table, sources[at] ?? new Map()));
    for (const [at, table] of tables.entries()) {
      const own = rejected.filter((row) => row.table === table.name);
      const listed = new Map(own.map((row) => [this.keyOf(table, row.key), row.message]));
      compareRows(table, sources[at] ?? new Map(), await this.read('target', table), listed);
      // A row that stays behind in the target can block others by its unique and foreign keys.
      const related = relatedTables(this.#world.tables, table.id);
      const isBound = related.size > 1 || table.references.length > 0 || hasUnique(table);
      const hasCause = tables.some(({ id }, other) => related.has(id) && unfit[other]?.size);
      if ((isBound && hasCause) || table.traits.includes('loose key')) continue;
      for (const [key, message] of listed) {
        if (unfit[at]?.has(key)) continue;
        throw new Broken('valid row rejected', `${table.name} ${shorten(key, 200)}: ${message}`);
      }
    }
    return sources.reduce((sum, rows) => sum + rows.size, 0);
  }
}

function fitsSqlite(text: string): boolean {
  const isInteger = /^-?\d+$/.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text);
  return isInteger || canonical('number', String(Number(text))) === canonical('number', text);
}

function isZeroDate(value: Value | undefined): boolean {
  return value?.startsWith('0000-00-00') ?? false;
}

function hasUnique({ columns }: Table): boolean {
  return columns.some(({ isUnique }) => isUnique);
}

function compareRows(
  table: Table,
  source: Rows,
  target: Rows,
  listed: ReadonlyMap<string, string>,
): void {
  const show = (values: unknown) => shorten(JSON.stringify(values), 160);
  const types = columnsOf(table, table.key).map(({ type }) => type);
  const counts = `key of ${types.join(', ')}; ${target.size} rows for ${source.size}`;
  const fail = (what: string) => new Broken('rows differ', `${table.name} ${what} (${counts})`);
  for (const [key, row] of source) {
    if (listed.has(key)) continue;
    const copy = target.get(key);
    if (copy === undefined) throw fail(`lacks ${show(row.values)}`);
    const at = row.canonical.findIndex((value, each) => value !== copy.canonical[each]);
    if (at === -1) continue;
    const { name = 'the storage classes', type = '' } = table.columns[at] ?? {};
    throw fail(`has ${show(copy.values[at])} for ${show(row.values[at])} in ${name} ${type}`);
  }
  for (const [key, row] of target) {
    if (!source.has(key) && !listed.has(key)) throw fail(`still has ${show(row.values)}`);
  }
}
