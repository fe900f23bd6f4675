// What every ChangeSource must do. With a source that passes, the target ends up equal, whatever
// crashes, and no row goes back in time.
import type {
  Change,
  ChangeSource,
  ColumnValue,
  OpenedSource,
  Row,
  RowKey,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type Case, expectEqual, expectTrue } from './suite.ts';

/** The fixture for `changeSourceSuite`. */
export interface ChangeSourceUnderTest {
  /**
   * It follows one table, which has no rows. The key is one column with whole numbers, and the next
   * column keeps any text.
   */
  readonly source: ChangeSource;
  /** Another source for the same data, as another process would make it. */
  reopen(): Promise<ChangeSource>;
  /** Writes a row, or changes the one with this key. */
  put(key: number, value: string | null): Promise<void>;
  remove(key: number): Promise<void>;
  /**
   * Writes a row in a transaction that is open until the returned function is called. Leave it out
   * if the data has no transactions that can be open side by side.
   */
  putSlowly?(key: number, value: string): Promise<() => Promise<void>>;
  /** Default true. False if `read` does not report rows that have been deleted. */
  readonly reportsDeletes?: boolean | undefined;
  /** Removes what the case has left behind. */
  dispose(): Promise<void>;
}

type Rows = Readonly<Record<string, ColumnValue>>;

/**
 * Returns the test cases that every `ChangeSource` must pass. Each case calls `make` for a new
 * source.
 */
export function changeSourceSuite(make: () => Promise<ChangeSourceUnderTest>): readonly Case[] {
  return cases.map(([name, body]) => ({
    name,
    run: async () => {
      const under = await make();
      try {
        await body(await Reader.open(under.source, undefined), under);
      } finally {
        await under.dispose();
      }
    },
  }));
}

const { signal } = new AbortController();
const STREAM = 'suite';

/** Does what a stream does, and keeps the rows as a target would have them. */
class Reader {
  readonly source: ChangeSource;
  readonly table: string;
  readonly #key: string;
  readonly #value: string;
  readonly opened: OpenedSource;
  readonly rows = new Map<string, ColumnValue>();
  cursor: string;

  private constructor(source: ChangeSource, opened: OpenedSource, names: readonly string[]) {
    [this.table = '', this.#key = '', this.#value = ''] = names;
    this.source = source;
    this.opened = opened;
    this.cursor = opened.cursor;
  }

  static async open(source: ChangeSource, cursor: string | undefined): Promise<Reader> {
    const { tables } = await source.describe(signal);
    const [table] = tables;
    const [key] = table?.key ?? [];
    const value = table?.columns.find(({ name }) => name !== key)?.name;
    if (table === undefined || key === undefined || value === undefined || tables.length > 1) {
      throw new Error('the suite needs one table with a key and one more column');
    }
    const opened = await source.open(cursor, STREAM, signal);
    return new Reader(source, opened, [table.name, key, value]);
  }

  /** Continues in another source after a cursor, with the rows that a target has there. */
  async next(source: ChangeSource, cursor: string = this.cursor): Promise<Reader> {
    const reader = await Reader.open(source, cursor);
    for (const [key, value] of this.rows) reader.rows.set(key, value);
    return reader;
  }

  keyOf(key: number): RowKey {
    return { table: this.table, key: { [this.#key]: String(key) } };
  }

  /** Returns the keys of `changes`. */
  apply(changes: readonly Change[]): readonly string[] {
    return changes.map((change) => {
      expectEqual(change.table, this.table, 'the table of a change');
      if (change.type === 'truncate') {
        this.rows.clear();
        return '';
      }
      const key = String(change.key[this.#key]);
      if (change.type === 'delete') this.rows.delete(key);
      else this.rows.set(key, this.#valueOf(change.row, key));
      return key;
    });
  }

  #valueOf(row: Row, key: string): ColumnValue {
    expectEqual(row[this.#key], key, 'the key within the row');
    const value = row[this.#value];
    expectTrue(value !== undefined, `the row ${key} lacks the column ${this.#value}`);
    return value ?? null;
  }

  /** One read. Returns whether it had everything. */
  async read(): Promise<boolean> {
    const { changes, isComplete, to } = await this.source.read(signal);
    this.apply(changes);
    this.cursor = to;
    return isComplete;
  }

  async catchUp(): Promise<void> {
    for (let reads = 0; !(await this.read()); reads++) {
      expectTrue(reads < 1000, 'read never returns everything');
    }
  }

  expectRows(rows: Rows, message: string): void {
    expectEqual(Object.fromEntries(this.rows), rows, message);
  }
}

type SourceTest = (reader: Reader, under: ChangeSourceUnderTest) => Promise<void>;

const cases: readonly (readonly [string, SourceTest])[] = [
  ['a new stream has every table to copy, and a known one none', namesIncomplete],
  ['read returns each changed row', readsChanges],
  ['read returns present values only, and never an older one after them', readsPresent],
  ['read returns deleted rows, and rows that were written again', readsDeletes],
  ['a source without changes returns at once, and is complete', readsNothing],
  ['null, empty and unusual texts arrive as they are', readsValues],
  ['changes that were not stored come again', readsAgain],
  ['a stream can continue in the middle of many changes', continuesAnywhere],
  ['a transaction that commits late is not skipped', readsLateCommits],
  ['readPage returns each row once, in pages', readsPages],
  ['readPage continues after a row that was deleted', readsAfterDeleted],
  ['readRows returns present rows, and deletes for those that do not exist', readsRows],
  ['findMissing returns only deletes', findsMissing],
  ['a stream continues after release, and misses nothing', releases],
  ['after forget, changes are reported or said to be lost', forgets],
];

async function namesIncomplete(reader: Reader, { reopen }: ChangeSourceUnderTest): Promise<void> {
  expectEqual(reader.opened.incomplete, [reader.table], 'the tables that a new stream must copy');
  const again = await reader.next(await reopen());
  expectEqual(again.opened.incomplete, [], 'the tables that a known stream must copy');
}

async function readsChanges(reader: Reader, { put }: ChangeSourceUnderTest): Promise<void> {
  await put(1, 'one');
  await put(2, 'two');
  await reader.catchUp();
  reader.expectRows({ 1: 'one', 2: 'two' }, 'the rows after two inserts');
  await put(2, 'new');
  await reader.catchUp();
  reader.expectRows({ 1: 'one', 2: 'new' }, 'the rows after an update');
}

async function readsPresent(reader: Reader, { put }: ChangeSourceUnderTest): Promise<void> {
  await put(1, 'old');
  await put(1, 'older');
  await put(1, 'new');
  const { changes } = await reader.source.read(signal);
  for (const change of changes) {
    reader.apply([change]);
    reader.expectRows({ 1: 'new' }, 'the row after each of its changes');
  }
  await reader.catchUp();
  reader.expectRows({ 1: 'new' }, 'the row');
}

async function readsDeletes(
  reader: Reader,
  { put, remove, reportsDeletes = true }: ChangeSourceUnderTest,
): Promise<void> {
  if (!reportsDeletes) return;
  for (const key of [1, 2, 3]) await put(key, 'old');
  await reader.catchUp();
  await remove(1);
  await remove(2);
  await put(2, 'new');
  await put(4, 'short');
  await remove(4);
  await reader.catchUp();
  reader.expectRows({ 2: 'new', 3: 'old' }, 'the rows that are left');
}

async function readsNothing(reader: Reader, { put }: ChangeSourceUnderTest): Promise<void> {
  await put(1, 'one');
  await reader.catchUp();
  // A source may have to look again at recent rows, but not for ever at all of them.
  const { isComplete } = await reader.source.read(signal);
  expectEqual(isComplete, true, 'isComplete without new changes');
  reader.expectRows({ 1: 'one' }, 'the rows');
}

async function readsValues(reader: Reader, { put }: ChangeSourceUnderTest): Promise<void> {
  const values = [null, '', ' ', 'null', '007', `'"\\ \n\t{,} <b> 😀`, 'é'.repeat(50_000)];
  for (const [key, value] of values.entries()) await put(key, value);
  await reader.catchUp();
  reader.expectRows(Object.fromEntries(values.entries()), 'the values');
}

async function readsAgain(reader: Reader, { put, reopen }: ChangeSourceUnderTest): Promise<void> {
  await put(1, 'one');
  await reader.catchUp();
  const stored = reader.cursor;
  await put(2, 'two');
  await put(1, 'new');
  await reader.source.read(signal);
  // The target has crashed before it could store them.
  const again = await reader.next(await reopen(), stored);
  await again.catchUp();
  again.expectRows({ 1: 'new', 2: 'two' }, 'the rows after a crash of the target');
}

const MANY = 160;

async function continuesAnywhere(
  reader: Reader,
  { put, reopen }: ChangeSourceUnderTest,
): Promise<void> {
  const rows: Record<string, ColumnValue> = {};
  for (let key = 0; key < MANY; key++) {
    await put(key, `n${key}`);
    rows[key] = `n${key}`;
  }
  let current = reader;
  // The first read of a new process may repeat the last one of the process before it.
  for (let rounds = 0; !((await current.read()) || (await current.read())); rounds++) {
    expectTrue(rounds < MANY, 'read never returns everything');
    current = await current.next(await reopen());
  }
  current.expectRows(rows, 'the rows');
}

async function readsLateCommits(
  reader: Reader,
  { put, putSlowly }: ChangeSourceUnderTest,
): Promise<void> {
  if (putSlowly === undefined) return;
  const commit = await putSlowly(1, 'late');
  await put(2, 'two');
  await reader.catchUp();
  await commit();
  await reader.catchUp();
  reader.expectRows({ 1: 'late', 2: 'two' }, 'the rows after the late commit');
}

async function readsPages(reader: Reader, { put }: ChangeSourceUnderTest): Promise<void> {
  const keys = Array.from({ length: 23 }, (_, at) => at * 5);
  for (const key of keys) await put(key, `n${key}`);
  const found: string[] = [];
  let after: Row | undefined;
  for (let pages = 0; pages <= keys.length; pages++) {
    const page = await reader.source.readPage({ table: reader.table, after, limit: 5 }, signal);
    const last = page.at(-1);
    if (last === undefined || last.type === 'truncate') break;
    expectTrue(page.length <= 5, 'a page has more rows than its limit');
    found.push(...reader.apply(page));
    after = last.key;
  }
  const sorted = found.map(Number).sort((one, other) => one - other);
  expectEqual(sorted, keys, 'the keys of all pages');
  reader.expectRows(Object.fromEntries(keys.map((key) => [key, `n${key}`])), 'the rows');
}

async function readsAfterDeleted(
  reader: Reader,
  { put, remove }: ChangeSourceUnderTest,
): Promise<void> {
  for (const key of [1, 2, 3, 4]) await put(key, 'x');
  const { source, table } = reader;
  const found: string[] = [];
  let after: Row | undefined;
  for (let pages = 0; pages < 9; pages++) {
    const [row] = await source.readPage({ table, after, limit: 1 }, signal);
    if (row === undefined || row.type === 'truncate') break;
    found.push(...reader.apply([row]));
    after = row.key;
    if (pages === 1) await remove(Number(found.at(-1)));
  }
  expectEqual([...found].sort(), ['1', '2', '3', '4'], 'the keys of all pages');
}

async function readsRows(reader: Reader, { put }: ChangeSourceUnderTest): Promise<void> {
  await put(1, 'one');
  await put(2, 'two');
  reader.rows.set('3', 'gone');
  const keys = [1, 2, 3].map((key) => reader.keyOf(key));
  const asked = reader.apply(await reader.source.readRows(keys, signal));
  expectEqual([...asked].sort(), ['1', '2', '3'], 'the keys that were answered');
  reader.expectRows({ 1: 'one', 2: 'two' }, 'the rows');
  expectEqual(await reader.source.readRows([], signal), [], 'the answer for no keys');
}

async function findsMissing(reader: Reader, { put }: ChangeSourceUnderTest): Promise<void> {
  await put(1, 'one');
  const keys = [1, 3, 4].map((key) => reader.keyOf(key));
  const missing = await reader.source.findMissing(keys, signal);
  const types = missing.map(({ type }) => type);
  expectEqual(types, ['delete', 'delete'], 'the types of the changes');
  expectEqual([...reader.apply(missing)].sort(), ['3', '4'], 'the missing keys');
}

async function releases(reader: Reader, { put, reopen }: ChangeSourceUnderTest): Promise<void> {
  await put(1, 'one');
  await reader.catchUp();
  reader.cursor = await reader.source.release(reader.cursor, signal);
  await put(2, 'two');
  await reader.source.read(signal);
  const again = await reader.next(await reopen());
  expectEqual(again.opened.incomplete, [], 'the tables to copy after a release');
  await again.catchUp();
  again.expectRows({ 1: 'one', 2: 'two' }, 'the rows');
}

async function forgets(reader: Reader, { put, reopen }: ChangeSourceUnderTest): Promise<void> {
  await put(1, 'one');
  await reader.catchUp();
  await reader.source.forget(reader.cursor, signal);
  await put(2, 'two');
  const again = await reader.next(await reopen()).catch((error: unknown) => {
    const isLost = error instanceof CoxswainError && error.code === 'ERR_COMPACTED';
    expectTrue(isLost, `a CoxswainError ERR_COMPACTED, not ${String(error)}`);
  });
  if (again === undefined || again.opened.incomplete.length > 0) return;
  await again.catchUp();
  again.expectRows({ 1: 'one', 2: 'two' }, 'the rows of a stream that was forgotten');
}
