// What every ChangeSink must do. With a sink that passes, a batch takes effect once, whatever
// crashes, and however often it is sent.
import type {
  Batch,
  Change,
  ChangeSink,
  ColumnValue,
  SourceDescription,
} from '../../contracts/index.ts';
import { type Case, expectCode, expectEqual, expectTrue } from './suite.ts';

/** The fixture for `changeSinkSuite`. */
export interface ChangeSinkUnderTest {
  /** It takes the rows of a table `items` with the key `id` and a text `name`, and has none. */
  readonly sink: ChangeSink;
  /** Another sink for the same data, as another process would make it. */
  reopen(): Promise<ChangeSink>;
  /**
   * What the target has: the `name` of each row, by its `id`. Leave it out if the sink only passes
   * changes on, and cannot tell which rows exist.
   */
  rows?(): Promise<ReadonlyMap<string, ColumnValue>>;
  /** Removes what the case has left behind. */
  dispose(): Promise<void>;
}

/** The table that the suite sends. */
const SOURCE: SourceDescription = {
  database: 'suite',
  tables: [
    {
      name: 'items',
      fullName: 'suite.items',
      key: ['id'],
      columns: [
        { name: 'id', type: 'bigint', isNullable: false },
        { name: 'name', type: 'text', isNullable: true },
      ],
    },
  ],
};

interface SinkFixture {
  readonly sink: ChangeSink;
  readonly hasRows: boolean;
  /** Another sink, prepared for the table. */
  next(): Promise<ChangeSink>;
  expectRows(rows: Readonly<Record<string, ColumnValue>>, message: string): Promise<void>;
}

type SinkTest = (trial: SinkFixture) => Promise<void>;

/**
 * Returns the test cases that every `ChangeSink` must pass. Each case calls `make` for a new sink.
 */
export function changeSinkSuite(make: () => Promise<ChangeSinkUnderTest>): readonly Case[] {
  return cases.map(([name, body]) => ({
    name,
    run: async () => {
      const under = await make();
      const prepared = async (sink: ChangeSink) => {
        await sink.prepare(SOURCE, signal);
        return sink;
      };
      const trial: SinkFixture = {
        sink: under.sink,
        hasRows: under.rows !== undefined,
        next: async () => prepared(await under.reopen()),
        expectRows: async (rows, message) => {
          if (under.rows === undefined) return;
          expectEqual(Object.fromEntries(await under.rows()), rows, message);
        },
      };
      try {
        await prepared(under.sink);
        await body(trial);
      } finally {
        await under.dispose();
      }
    },
  }));
}

const { signal } = new AbortController();
const STREAM = 'suite';

const cases: readonly (readonly [string, SinkTest])[] = [
  ['prepare returns the names of the tables', namesTables],
  ['a new stream has no cursor and no refused rows', beginsAnew],
  ['rows, cursor and progress are there after the sink is opened again', keepsBatches],
  ['a put replaces the row, and a delete removes it', replacesRows],
  ['null, empty and unusual texts are kept as they are', keepsValues],
  ['a truncate removes all rows but those that come after it', truncates],
  ['of several changes to a row in one batch, the last one counts', appliesLast],
  ['a batch of a thousand rows is applied', appliesMany],
  ['a batch without changes moves the cursor', movesCursor],
  ['a batch that is sent again is refused, and changes nothing', refusesRepeats],
  ['a batch that continues from another cursor is refused, and changes nothing', refusesGaps],
  ['a process that opens the stream later takes it from the one before', fences],
  ['a smaller fencing token is refused, and the same one accepted', comparesTokens],
  ['a batch that is aborted is stored whole or not at all', abortsWhole],
  ['readKeys returns each key once, page by page', readsKeys],
  ['forget returns the last cursor, keeps the rows, and the stream begins anew', forgets],
];

function put(id: number, name: ColumnValue): Change {
  const key = { id: String(id) };
  return { type: 'put', table: 'items', key, row: { ...key, name } };
}

function remove(id: number): Change {
  return { type: 'delete', table: 'items', key: { id: String(id) } };
}

function batch(from: string | undefined, to: string, ...changes: readonly Change[]): Batch {
  return { from, to, progress: '[]', changes };
}

async function namesTables({ sink }: SinkFixture): Promise<void> {
  expectEqual(await sink.prepare(SOURCE, signal), ['items'], 'the names of the tables');
}

async function beginsAnew({ sink }: SinkFixture): Promise<void> {
  const { cursor, fencingToken, progress, rejected } = await sink.open(STREAM, undefined, signal);
  expectEqual([cursor, progress, rejected], [undefined, undefined, 0], 'a new stream');
  expectTrue(Number.isSafeInteger(fencingToken), 'the fencing token is a whole number');
  expectEqual(await sink.readRejected(STREAM, signal), [], 'refused rows');
}

async function keepsBatches({ expectRows, next, sink }: SinkFixture): Promise<void> {
  await sink.open(STREAM, undefined, signal);
  const progress = '[{"table":"items","phase":"rows"}]';
  const first = { ...batch(undefined, 'a', put(1, 'one'), put(2, 'two')), progress };
  expectEqual(await sink.apply(first, signal), 0, 'the number of refused rows');
  const again = await next();
  const stored = await again.open(STREAM, undefined, signal);
  expectEqual([stored.cursor, stored.progress], ['a', progress], 'the cursor and the progress');
  await again.apply(batch('a', 'b', put(3, 'three')), signal);
  await expectRows({ 1: 'one', 2: 'two', 3: 'three' }, 'the rows');
}

async function replacesRows({ expectRows, sink }: SinkFixture): Promise<void> {
  await sink.open(STREAM, undefined, signal);
  await sink.apply(batch(undefined, 'a', put(1, 'one'), put(2, 'two'), put(3, 'three')), signal);
  await sink.apply(batch('a', 'b', put(1, 'new'), remove(2), remove(9)), signal);
  await expectRows({ 1: 'new', 3: 'three' }, 'the rows');
}

async function keepsValues({ expectRows, sink }: SinkFixture): Promise<void> {
  await sink.open(STREAM, undefined, signal);
  const names = [null, '', ' ', 'null', '007', `'"\\ \n\t{,} <b> 😀`, 'é'.repeat(50_000)];
  const changes = names.map((name, at) => put(at, name));
  await sink.apply(batch(undefined, `a'"\\😀`, ...changes), signal);
  await expectRows(Object.fromEntries(names.map((name, at) => [at, name])), 'the names');
  const { cursor } = await sink.open(STREAM, undefined, signal);
  expectEqual(cursor, `a'"\\😀`, 'the cursor');
}

async function truncates({ expectRows, sink }: SinkFixture): Promise<void> {
  await sink.open(STREAM, undefined, signal);
  await sink.apply(batch(undefined, 'a', put(1, 'one'), put(2, 'two')), signal);
  const truncate: Change = { type: 'truncate', table: 'items' };
  await sink.apply(batch('a', 'b', truncate, put(2, 'new')), signal);
  await expectRows({ 2: 'new' }, 'the rows after the truncate');
}

async function appliesLast({ expectRows, sink }: SinkFixture): Promise<void> {
  await sink.open(STREAM, undefined, signal);
  const changes = [put(1, 'old'), remove(1), put(1, 'new'), put(2, 'two'), remove(2)];
  await sink.apply(batch(undefined, 'a', ...changes), signal);
  await expectRows({ 1: 'new' }, 'the rows');
}

async function appliesMany({ expectRows, sink }: SinkFixture): Promise<void> {
  await sink.open(STREAM, undefined, signal);
  const ids = Array.from({ length: 1000 }, (_, at) => at);
  await sink.apply(batch(undefined, 'a', ...ids.map((id) => put(id, `n${id}`))), signal);
  await expectRows(Object.fromEntries(ids.map((id) => [id, `n${id}`])), 'the rows');
}

async function movesCursor({ next, sink }: SinkFixture): Promise<void> {
  await sink.open(STREAM, undefined, signal);
  await sink.apply(batch(undefined, 'a'), signal);
  const further = '[{"table":"items","phase":"rows","after":{"id":"7"}}]';
  await sink.apply({ ...batch('a', 'a'), progress: further }, signal);
  const { cursor, progress } = await (await next()).open(STREAM, undefined, signal);
  expectEqual([cursor, progress], ['a', further], 'the cursor and the progress');
}

async function refusesRepeats({ expectRows, next, sink }: SinkFixture): Promise<void> {
  await sink.open(STREAM, undefined, signal);
  const first = batch(undefined, 'a', put(1, 'one'));
  await sink.apply(first, signal);
  await sink.apply(batch('a', 'b', put(1, 'new')), signal);
  await expectRefusal(sink, first, 'a batch that was applied already');
  await expectRows({ 1: 'new' }, 'the rows after the refusal');
  const { cursor } = await (await next()).open(STREAM, undefined, signal);
  expectEqual(cursor, 'b', 'the cursor after the refusal');
}

async function refusesGaps({ expectRows, next, sink }: SinkFixture): Promise<void> {
  await sink.open(STREAM, undefined, signal);
  await expectRefusal(sink, batch('x', 'y', put(1, 'one')), 'a batch after an unknown cursor');
  await sink.apply(batch(undefined, 'a', put(1, 'one')), signal);
  await expectRefusal(sink, batch('b', 'c', put(1, 'three')), 'a batch after a missing one');
  await expectRows({ 1: 'one' }, 'the rows after the refusal');
  const { cursor } = await (await next()).open(STREAM, undefined, signal);
  expectEqual(cursor, 'a', 'the cursor after the refusal');
}

async function expectRefusal(sink: ChangeSink, refused: Batch, what: string): Promise<void> {
  const isRefused = await sink.apply(refused, signal).then(
    () => false,
    () => true,
  );
  expectTrue(isRefused, `the sink has accepted ${what}`);
}

async function fences({ expectRows, next, sink }: SinkFixture): Promise<void> {
  const before = await sink.open(STREAM, undefined, signal);
  await sink.apply(batch(undefined, 'a', put(1, 'one')), signal);
  const later = await next();
  const after = await later.open(STREAM, undefined, signal);
  expectTrue(after.fencingToken > before.fencingToken, 'the later token is not larger');
  await expectCode(
    sink.apply(batch('a', 'b', put(1, 'late')), signal),
    'ERR_FENCED',
    'apply() of an earlier writer',
  );
  await later.apply(batch('a', 'b', put(2, 'two')), signal);
  await expectRows({ 1: 'one', 2: 'two' }, 'the rows');
}

async function comparesTokens({ next, sink }: SinkFixture): Promise<void> {
  const { fencingToken } = await sink.open(STREAM, 7, signal);
  expectEqual(fencingToken, 7, 'the token that was given');
  await expectCode(
    (await next()).open(STREAM, 6, signal),
    'ERR_FENCED',
    'open() with a lower token',
  );
  await sink.apply(batch(undefined, 'a'), signal);
  const again = await (await next()).open(STREAM, 7, signal);
  expectEqual([again.fencingToken, again.cursor], [7, 'a'], 'the same leader, once more');
  const larger = await (await next()).open(STREAM, 90, signal);
  expectEqual(larger.fencingToken, 90, 'the next leader');
}

async function abortsWhole({ expectRows, next }: SinkFixture): Promise<void> {
  let from: string | undefined;
  const rows: Record<string, ColumnValue> = {};
  for (let turns = 0; turns < 12; turns++) {
    const sink = await next();
    await sink.open(STREAM, undefined, signal);
    const aborting = new AbortController();
    const applying = sink.apply(
      batch(from, `c${turns}`, put(turns, 'a'), put(turns + 100, 'b')),
      aborting.signal,
    );
    const settled = applying.catch(() => undefined);
    for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve));
    aborting.abort(new Error('the suite has ended the call'));
    await settled;
    const { cursor } = await (await next()).open(STREAM, undefined, signal);
    if (cursor !== from) {
      expectEqual(cursor, `c${turns}`, 'the cursor after the call was aborted');
      rows[turns] = 'a';
      rows[turns + 100] = 'b';
    }
    from = cursor;
    await expectRows(rows, 'the rows, as the cursor says');
  }
}

async function readsKeys({ expectRows, hasRows, sink }: SinkFixture): Promise<void> {
  await sink.open(STREAM, undefined, signal);
  const ids = Array.from({ length: 25 }, (_, at) => at * 5);
  await sink.apply(batch(undefined, 'a', ...ids.map((id) => put(id, 'x'))), signal);
  await expectRows(Object.fromEntries(ids.map((id) => [id, 'x'])), 'the rows');
  const found: string[] = [];
  for (let pages = 0; pages <= ids.length; pages++) {
    const last = found.at(-1);
    const after = last === undefined ? undefined : { id: last };
    const keys = await sink.readKeys({ table: 'items', after, limit: 7 }, signal);
    if (keys.length === 0) break;
    found.push(...keys.map(({ id }) => String(id)));
  }
  if (found.length === 0 && !hasRows) return;
  const sorted = found.map(Number).sort((one, other) => one - other);
  expectEqual(sorted, ids, 'the keys of all pages');
}

async function forgets({ expectRows, next, sink }: SinkFixture): Promise<void> {
  await sink.open(STREAM, undefined, signal);
  await sink.apply(batch(undefined, 'a', put(1, 'one')), signal);
  expectEqual(await sink.forget(STREAM, signal), 'a', 'the last cursor');
  await expectRows({ 1: 'one' }, 'the rows');
  const { cursor } = await (await next()).open(STREAM, undefined, signal);
  expectEqual(cursor, undefined, 'the cursor of the new stream');
}
