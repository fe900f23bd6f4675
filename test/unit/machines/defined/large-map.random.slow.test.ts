import assert from 'node:assert';
import { inspect } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { defineMachine, LargeMap, msgpackr } from '../../../../src/index.ts';
import { createPrng, nextFloat } from '../../../../src/lib/prng.ts';
import type { EntryStore } from '../../../../src/machines/values/large-map/entry-store.ts';
import { howMany } from '../../../support/how-many.ts';

const storeOf = (map: object) => LargeMap.storeOf(map) as EntryStore;
const digestOf = (entries: Iterable<readonly [string, unknown]>) =>
  storeOf(new LargeMap(entries)).digest;
const numbered = (count: number) =>
  Array.from({ length: count }, (_, at) => [`key ${at}`, at] as const);

test('a LargeMap and its open iterators behave like a Map under random changes', () => {
  for (let seed = 1; seed <= howMany(2, 100); seed++) {
    const prng = createPrng(seed);
    const below = (count: number) => Math.floor(nextFloat(prng) * count);
    const [map, model] = [new LargeMap<string>(), new Map<string, string>()];
    let [own, expected] = [map.entries(), model.entries()];
    for (let step = 0; step < 12_000; step++) {
      const key = `k${below(seed % 2 === 0 ? 2500 : 150)}`;
      // Phases of growth and of decline split and merge the pages.
      const isDelete = below(10) < (step % 4000 < 2000 ? 1 : 9);
      const value = `${step}`.padEnd(below(50) === 0 ? below(40_000) : below(120));
      if (below(9000) === 0) for (const each of [map, model]) each.clear();
      else if (isDelete) assert.equal(map.delete(key), model.delete(key));
      else for (const each of [map, model]) each.set(key, value);
      assert.equal(map.get(key), model.get(key));
      const next = expected.next();
      assert.deepEqual(own.next(), next);
      if (next.done && below(2) === 0) [own, expected] = [map.entries(), model.entries()];
      if (step % 1000 === 999) assert.deepEqual(storeOf(map).digest, digestOf(model));
    }
    assert.deepEqual([...map], [...model]);
  }
});

test('a LargeMap finds its keys after it has grown and shrunk, and gives memory back', () => {
  const map = new LargeMap(numbered(40_000));
  const full = storeOf(map).externalBytes;
  for (const [key, at] of numbered(40_000)) if (at % 100 > 0) map.delete(key);
  expect(numbered(40_000).filter(([key]) => map.has(key))).toEqual([...map]);
  expect(map.size).toBe(400);
  expect(storeOf(map).externalBytes).toBeLessThan(full / 30);
  expect(storeOf(map).pages.length).toBeLessThan(8);
});

test('the digest of a LargeMap covers keys, values and order, but not shared objects', () => {
  const [a, b, c] = numbered(3) as [[string, number], [string, number], [string, number]];
  const variants = [[], [a], [a, b, c], [b, c, a], [a, c, b], [c, b, a], [[a[0], 1]], [['z', 0]]];
  const digests = variants.map((entries) => digestOf(entries as never).join());
  expect(new Set(digests).size).toBe(variants.length);
  const shared = { n: 1 };
  expect(digestOf([['k', [shared, shared]]])).toEqual(digestOf([['k', [{ n: 1 }, { n: 1 }]]]));
  expect(() => assert.deepStrictEqual(new LargeMap([a]), new LargeMap([b]))).toThrow();
  assert.deepStrictEqual(new LargeMap([a]), new LargeMap([a]));
});

test('an iterator of a LargeMap goes on after a loop was left, and forEach gets the map', () => {
  const map = new LargeMap(numbered(3));
  const keys = map.keys();
  for (const _ of keys) break;
  expect([...keys]).toEqual(['key 1', 'key 2']);
  const seen: unknown[] = [];
  map.forEach(function (this: unknown[], value, key, own) {
    this.push([value, key, own === map]);
  }, seen);
  expect(seen).toEqual(numbered(3).map(([key, value]) => [value, key, true]));
});

test('a LargeMap keeps odd keys and every kind of value exactly', () => {
  const cycle: Record<string, unknown> = {};
  cycle['self'] = cycle;
  const keys = [
    '',
    'a',
    'a\0',
    '__proto__',
    '\uFEFFa',
    '\uD800',
    '\uD801',
    '\uFFFD',
    'é/ 😀',
    'k'.repeat(1e5),
  ];
  const values = [
    undefined,
    null,
    -0,
    Number.NaN,
    -(2n ** 70n),
    '\uD800',
    new Date(5),
    Buffer.of(1),
    Buffer.of(),
    cycle,
    new Map([[{ a: 1 }, new Set([2n])]]),
    new Float32Array([0.5]),
    new Array(3),
    [[]],
    Object.create(null),
    JSON.parse('{"__proto__":{"a":1}}'),
    'v'.repeat(2e6),
  ];
  const map = new LargeMap<unknown>(keys.map((key, at) => [key, at]));
  expect([...map]).toEqual(keys.map((key, at) => [key, at]));
  const codec = msgpackr();
  for (const value of values) {
    const copy = map.set('k', value).get('k');
    assert.deepStrictEqual(copy, value);
    assert.deepStrictEqual(map.set('k', { copy }).get('k'), { copy: value });
    assert.deepStrictEqual(codec.decode(codec.encode(copy)), value);
  }
});

describe('a value from a LargeMap', () => {
  const value = () => ({
    n: 1,
    list: [{ n: 2 }, { n: 1 }],
    map: new Map([['a', { n: 1 }]]),
    set: new Set([{ n: 1 }]),
    date: new Date(0),
  });

  test.each([
    'v.n++',
    'v.added = 1',
    'delete v.n',
    'v.list[0].n = 5',
    'v.list.push(1)',
    'v.list.length = 0',
    'v.list.reverse()',
    'Object.assign(v, { n: 2 })',
    'Object.defineProperty(v, "n", { value: 2 })',
    'Object.setPrototypeOf(v, null)',
    'v.map.set(1, 1)',
    'v.map.clear()',
    'v.map.get("a").n++',
    'v.set.add(1)',
    '[...v.set][0].n++',
    'v.date.setUTCFullYear(2000)',
    '({ ...v }).list.pop()',
  ])('throws at %s, also in sloppy mode', (change) => {
    const map = new LargeMap([['k', value()]]);
    for (const own of [map.get('k'), ...map.values(), [...map][0]?.[1]]) {
      expect(() => new Function('v', change)(own)).toThrow(/from a LargeMap.*read-only/);
      expect(own).toEqual(value());
    }
  });

  test('can be frozen, spread into set, and changed by update', () => {
    const map = new LargeMap([['k', value()]]);
    map.set('k', { ...Object.freeze(map.get('k') ?? value()), n: 2 });
    expect(map.update('k', (own) => own.date.setTime(own.list.push({ n: 0 })))).toBe(true);
    const list = [...value().list, { n: 0 }];
    expect(map.get('k')).toEqual({ ...value(), n: 2, list, date: new Date(3) });
    expect(map.update('other', () => assert.fail())).toBe(false);
  });
});

type AnyMap = LargeMap<{ n: unknown }>;

test.each<[string, (map: AnyMap) => unknown]>([
  ['map.get("k").n[0] is a function', (map) => map.set('k', { n: [() => 1] })],
  ['map.get("new").n is an instance of LargeMap', (map) => map.set('new', { n: map })],
  ['map.get("k").n is a symbol', (map) => map.update('k', (own) => (own.n = Symbol()))],
  ['the key is 1; accepted: a string', (map) => map.set(1 as never, { n: 1 })],
  ['the key is undefined', (map) => map.get(undefined as never)],
  ['the key is 2', (map) => map.has(2 as never)],
  ['the key is null', (map) => map.delete(null as never)],
  ['a synchronous function', (map) => map.update('k', async (own) => (own.n = 2))],
  ['replace other values with set', () => new LargeMap([['k', 1]]).update('k', () => 2)],
  ['entries is { a: 1 }', () => new LargeMap({ a: 1 } as never)],
  ["an entry is 'ab'", () => new LargeMap(['ab'] as never)],
])('a LargeMap stays as it is after the typed error: %s', (message, mistake) => {
  const map: AnyMap = new LargeMap([['k', { n: 1 }]]);
  const typed = { name: 'CoxswainError', message: expect.stringContaining(message) };
  expect(() => mistake(map)).toThrow(expect.objectContaining(typed));
  assert.deepStrictEqual(map.set('z', { n: 2 }), new LargeMap([...map.entries()]));
  expect(Object.fromEntries(map)).toEqual({ k: { n: 1 }, z: { n: 2 } });
});

test('util.inspect shows the size and the first entries of a LargeMap', () => {
  expect(inspect(new LargeMap())).toBe('LargeMap(0) {}');
  expect(inspect(new LargeMap([['a', { at: new Date(0) }]]))).toBe(
    "LargeMap(1) { 'a' => { at: 1970-01-01T00:00:00.000Z } }",
  );
  expect(inspect(new LargeMap(numbered(5)), { maxArrayLength: 1 })).toBe(
    "LargeMap(5) { 'key 0' => 0, ... 4 more }",
  );
  expect(inspect({ map: new LargeMap() }, { depth: 0 })).toBe('{ map: [LargeMap] }');
});

test('a LargeMap is saved after a bundler has renamed its class, and a subclass is refused', () => {
  Object.defineProperty(LargeMap, 'name', { value: 'e' });
  onTestFinished(() => void Object.defineProperty(LargeMap, 'name', { value: 'LargeMap' }));
  const create = (map) => defineMachine({ state: () => ({ map }), commands: {} }).create();
  expect(create(new LargeMap([['a', 1]])).state.map.get('a')).toBe(1);
  expect(() => create(new (class Own extends LargeMap {})())).toThrow('an instance of Own');
});
