// The bounds and the cursors of `LargeMap.range`, under the present rules and those of 0.3.
import { defineMachine, LargeMap, replayMachine } from 'coxswain';
import { expect, test, vi } from 'vitest';
import type { Untyped } from '../../../support/defined/bank.ts';
import { recordingScope } from '../../../support/defined/index-scopes.ts';

const mapOf = (values: Record<string, unknown>): Untyped =>
  new LargeMap<Untyped>(
    Object.entries(values).map(([key, v]) => [key, { group: 1, v }]),
    { sorted: true, indexes: { v: 'v', grouped: { fields: ['group', 'v'] } } },
  );
const mixed = () =>
  mapOf({ a: false, b: true, c: -1, d: 1, e: -1n, f: 1n, g: new Date(0), h: new Date(9), i: 'x' });
const keysOf = (entries: Iterable<[string, unknown]>) => [...entries].map(([key]) => key).join('');

test.each<[object, string, string]>([
  [{ gte: false }, 'ab', 'abcdefghi'],
  [{ gt: 0 }, 'd', 'defghi'],
  [{ lt: 0 }, 'c', 'abc'],
  [{ gte: -5n }, 'ef', 'efghi'],
  [{ lte: 5n }, 'ef', 'abcdef'],
  [{ lt: new Date(5) }, 'g', 'abcdefg'],
  [{ lt: '2030-01-01' }, '', 'abcdefgh'],
])('the range %o ends with its type, except in old entries', (bound, typed, loose) => {
  const [map, { run, warnings }] = [mixed(), recordingScope(11)];
  for (const order of [{ index: 'v' }, { index: 'grouped', equals: 1 }]) {
    const read = (reverse = false) => keysOf(map.range({ ...order, ...bound, reverse }));
    expect([read(), read(true)]).toEqual([typed, [...typed].reverse().join('')]);
    expect(run(() => keysOf(map.range({ ...order, ...bound })))).toBe(loose);
  }
  expect(warnings).toEqual(Array(2).fill(expect.stringContaining('has another type')));
});

test.each<[string, object]>([
  ['lt is NaN', { lt: Number.NaN }],
  ['lte is an invalid Date', { gt: new Date(0), lte: new Date('31.01.2030') }],
  ['lt is a string, but another bound is a Date', { gte: new Date(0), lt: '2030' }],
  ['prefix is a string, but another bound is a number', { prefix: 'x', gt: 5 }],
])('a range is refused because %s, except in old entries', (words, bounds) => {
  const map = mixed();
  const read = () => keysOf(map.range({ index: 'v', ...bounds }));
  expect(read).toThrow(expect.objectContaining({ code: 'ERR_INVALID_OPTION' }));
  expect(read).toThrow(words);
  expect(recordingScope(11).run(read)).not.toBe('');
});

test('a range over values of the right type gives no warning in an old entry', () => {
  const [map, { run, warnings }] = [mapOf({ a: 1, b: 2 }), recordingScope(11)];
  expect(run(() => keysOf(map.range({ index: 'v', lt: 2 })))).toBe('a');
  expect(warnings).toEqual([]);
});

test('the commands of a bare RaftNode keep the first rule for bounds, and warn once', () => {
  const Machine = defineMachine({
    state: () => mapOf({ a: 1 }),
    commands: { find: (map, lt) => keysOf(map.range({ index: 'v', lt })) },
  });
  const [machine, warn] = [replayMachine(Machine) as Untyped, vi.fn()];
  machine.memberStarted({ logger: { warn } });
  const entry = { index: 1, term: 1, timeMs: 0, machineVersion: 1, random: () => 0 };
  for (const lt of ['x', 'y'])
    expect(machine.apply(Machine.call('find', lt), entry)).toEqual([0, 'a']);
  expect(warn.mock.calls).toEqual([[{}, expect.stringContaining('has another type')]]);
});

const LONG = 'x'.repeat(20_000);

function cursorAfter(map: Untyped, limit: number, options: object = { index: 'v' }): string {
  const page = map.range({ ...options, limit });
  expect([...page]).toHaveLength(limit);
  return page.cursor;
}

test.each<[string, string, string, string]>([
  ['equal', '', 'cde', 'a'],
  ['equal', 'bc', 'de', 'a'],
  ['different', '', 'cde', 'a'],
  ['different', 'b', 'cde', 'a'],
  ['different', 'bc', 'ade', 'eda'],
])(
  'a short cursor continues among long %s values after "%s" is deleted',
  (kind, gone, rest, back) => {
    const map = mapOf(
      Object.fromEntries([...'abcde'].map((key) => [key, kind === 'equal' ? LONG : LONG + key])),
    );
    const cursor = cursorAfter(map, 2);
    expect(cursor.length).toBeLessThan(1000);
    for (const key of gone) map.delete(key);
    expect(keysOf(map.range({ index: 'v', cursor }))).toBe(rest);
    expect(keysOf(map.range({ index: 'v', cursor, reverse: true }))).toBe(back);
  },
);

test('the cursor after a long key is short too', () => {
  const map = mapOf({ [`${LONG}a`]: 1, [`${LONG}b`]: 2, [`${LONG}c`]: 3 });
  const cursor = cursorAfter(map, 2, {});
  expect(cursor.length).toBeLessThan(1000);
  expect([...map.range({ cursor })].map(([, { v }]) => v)).toEqual([3]);
});

test('an old entry gives a whole cursor, which stays valid, and refuses an abridged one', () => {
  const [map, { run }] = [mapOf({ a: LONG, b: LONG }), recordingScope(11)];
  const whole = run(() => cursorAfter(map, 1));
  expect(whole.length).toBeGreaterThan(LONG.length);
  expect(keysOf(map.range({ index: 'v', cursor: whole }))).toBe('b');
  const cursor = cursorAfter(map, 1);
  expect(() => run(() => map.range({ index: 'v', cursor }))).toThrow('the cursor of a range');
});

test.each(['{', '5', '[false]', '[false,[1,"a",5]]', '[false,[1,"a"],null]'])(
  'a cursor that ends in %s is refused',
  (json) => {
    const map = mapOf({ a: LONG, b: LONG });
    const cursor = cursorAfter(map, 1).replace(/[\w-]+$/, Buffer.from(json).toString('base64url'));
    expect(() => map.range({ index: 'v', cursor })).toThrow('the cursor of a range');
  },
);

test('long values share the leaves of an index, whose separators count towards the heap', () => {
  const map = mapOf(
    Object.fromEntries(Array.from({ length: 1000 }, (_, at) => [at, 'x'.repeat(2000)])),
  );
  const { tree } = LargeMap.storeOf(map).indexes.find('v');
  expect(tree.leaves.length).toBeLessThan(1000 / 20);
  expect(tree.heapBytes).toBeGreaterThan(2000 * tree.leaves.length);
  for (let at = 0; at < 1000; at++) map.delete(`${at}`);
  expect([tree.heapBytes, tree.externalBytes]).toEqual([0, 0]);
});
