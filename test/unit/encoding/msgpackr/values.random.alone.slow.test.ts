// Every value survives exactly or is refused with its path. The tests run twice: importing
// `msgpackr` loads its native part, which then stays loaded in this process.
import { isDeepStrictEqual } from 'node:util';
import { runInNewContext } from 'node:vm';
import { msgpackr } from 'coxswain';
import * as fc from 'fast-check';
import * as packing from 'msgpackr/pack';
import { beforeAll, describe, expect, test } from 'vitest';
import { msgpack } from '../../../../src/formats/index.ts';
import { unwrap, wrap } from '../../../../src/machines/envelopes/envelopes.ts';
import { SnapshotLoader } from '../../../../src/machines/state/snapshot-loader.ts';
import { encodeSlices } from '../../../../src/machines/values/slices/encode-slices.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import { howMany } from '../../../support/how-many.ts';

const codec = msgpackr<Untyped>();
const envelopes = msgpack();
const again = (value) => codec.decode(Uint8Array.from(codec.encode(value)));
const asInput = (value) => unwrap(envelopes.decode(envelopes.encode(wrap(value, 'value'))));
const RUNS = { numRuns: howMany(400, 10_000) };

const text = fc.oneof(
  fc.string({ unit: fc.constantFrom('a', 'é', '😀', '\uFEFF', '\uD800', '\uDC00', '\0') }),
  fc.string({ unit: 'binary', minLength: 30, maxLength: 90 }),
  fc.string({ minLength: 70, maxLength: 90 }).map((each) => `\uFEFF${each}`),
  fc.constantFrom('__proto__', '__keys__', '__escape__', 'constructor', 'toJSON', 'hasOwnProperty'),
  fc.constantFrom('a', 'b', 'parts', 'highByte', '0', '7', 'length', 'valueOf'),
);
const leaf = fc.oneof(
  text,
  fc.double(),
  fc.integer(),
  fc.integer({ min: -130, max: 130 }),
  fc.bigInt(),
  fc.bigInt({ min: -(2n ** 65n), max: 2n ** 65n }),
  fc.constantFrom(-0, Number.NaN, null, undefined, true, false),
  fc.date(),
  fc.date({ min: new Date(-5000), max: new Date(2 ** 33 * 1000) }),
  fc.uint8Array(),
  fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  fc.uint8Array().map((bytes) => bytes.slice().buffer),
  fc.uint8Array().map((bytes) => new DataView(bytes.buffer)),
  fc.float64Array().map((numbers) => numbers.subarray(1)),
  fc.bigInt64Array(),
);

const define = (object, key, value) =>
  Object.defineProperty(object, key, {
    value,
    enumerable: true,
    writable: true,
    configurable: true,
  });
/** How each kind of container is made and filled. */
const KINDS = {
  object: [() => ({}), define],
  dictionary: [() => Object.create(null), define],
  array: [() => [], (array, _key, value) => array.push(value)],
  sparse: [
    () => new Array(2),
    (array, key, value) => key === 'length' || define(array, key, value),
  ],
  map: [() => new Map(), (map, key, value) => map.set(key, value)],
  keyed: [() => new Map(), (map, key, value) => map.set(value, key)],
  set: [() => new Set(), (set, _key, value) => set.add(value)],
} as const;

/** Containers that point at leaves and at each other, so there are shared parts and cycles. */
const graphs = fc
  .array(
    fc.record({
      kind: fc.constantFrom(...Object.keys(KINDS), 'object', 'array'),
      parts: fc.array(fc.tuple(text, fc.oneof(fc.record({ leaf }), fc.nat(5))), { maxLength: 5 }),
    }),
    { minLength: 1, maxLength: 6 },
  )
  .map((plans) => {
    const made = plans.map(({ kind }) => KINDS[kind][0]());
    for (const [at, { kind, parts }] of plans.entries()) {
      for (const [key, part] of parts) {
        KINDS[kind][1](
          made[at],
          key,
          typeof part === 'number' ? made[part % made.length] : part.leaf,
        );
      }
    }
    return made[0];
  });

/** Returns data that differs if a class, an order, a hole or the sharing of an object differs. */
function describeExactly(value, ids = new Map()): unknown {
  if (typeof value !== 'object' || value === null) return [typeof value, value];
  if (ids.has(value)) return ['same as', ids.get(value)];
  ids.set(value, ids.size);
  const prototype = Object.getPrototypeOf(value);
  const inner = (part) => describeExactly(part, ids);
  const name = prototype === null ? 'none' : prototype.constructor.name;
  if (value instanceof Date) return [name, value.getTime()];
  if (value instanceof ArrayBuffer) return [name, Buffer.from(value).toString('hex')];
  if (ArrayBuffer.isView(value)) {
    return [name, Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('hex')];
  }
  if (value instanceof Set) return [name, [...value].map(inner)];
  if (value instanceof Map) return [name, [...value].map((entry) => entry.map(inner))];
  return [name, Reflect.ownKeys(value).map((key) => [key, inner(value[key])])];
}

function expectExact(actual, expected) {
  expect(isDeepStrictEqual(describeExactly(actual), describeExactly(expected))).toBe(true);
}

class Account {}
const UNSUPPORTED = [
  [() => 1, 'is a function'],
  [Symbol('s'), 'is a symbol'],
  [new Account(), 'is an instance of Account'],
  [new (class Tally extends Map {})(), 'is an instance of Tally'],
  [new Error('x'), 'is an instance of Error'],
  [/x/, 'is an instance of RegExp'],
  [Promise.resolve(), 'is an instance of Promise'],
  [new WeakMap(), 'is an instance of WeakMap'],
  [Object('x'), 'is an instance of String'],
  [Object.assign(new Map(), { extra: 1 }), 'has the property "extra" besides its contents'],
] as const;
const WRAPPERS = [
  [(part) => ({ before: 1, part }), '.part'],
  [(part) => ({ 'a b': part }), '["a b"]'],
  [(part) => [0, part], '[1]'],
  [(part) => new Map([['k', part]]), '.get("k")'],
  [(part) => new Map([[part, 1]]), '.keys()[0]'],
  [(part) => new Set([0, part]), '.values()[1]'],
] as const;

describe.each(['without', 'with'])('msgpackr %s its native part', (mode) => {
  beforeAll(async () => {
    if (mode === 'with') await import('msgpackr');
  });

  test('is what these tests run on', ({ skip }) => {
    const isNative = Reflect.get(packing, 'isNativeAccelerationEnabled');
    skip(mode === 'with' && !isNative, 'msgpackr-extract is not installed on this platform');
    expect(isNative).toBe(mode === 'with');
  });

  test('brings back every supported value exactly, and encodes it to the same bytes', async () => {
    const property = fc.property(fc.oneof(leaf, graphs, graphs, graphs), (value) => {
      const decoded = again(value);
      expectExact(decoded, value);
      expect(Buffer.compare(codec.encode(decoded), codec.encode(value))).toBe(0);
      expectExact(asInput(value), value);
    });
    await fc.assert(property, RUNS);
  });

  test('refuses every other value with its path', async () => {
    const wrappers = fc.array(fc.constantFrom(...WRAPPERS), { maxLength: 6 });
    const property = fc.property(fc.constantFrom(...UNSUPPORTED), wrappers, ([part, what], all) => {
      const value = all.reduceRight((inner, [around]) => around(inner), part as unknown);
      const message = `value${all.map(([, step]) => step).join('')} ${what}, which cannot be`;
      expect(() => codec.encode(value)).toThrow(message);
      expect(() => wrap(value, 'value')).toThrow(message);
    });
    await fc.assert(property, RUNS);
  });

  test.each([
    ['objects whose keys msgpackr uses itself', [{ a: 1, __keys__: 2 }, { a: 1 }, { __keys__: 3 }]],
    [
      'more shapes than msgpackr has records',
      Array.from({ length: 500 }, (_, n) => ({ [`k${n % 99}`]: { n } })),
    ],
    ['one object 10,000 times', new Array(10_000).fill({ url: 'https://www.example.com/' })],
    ['an array of four billion holes', Object.assign(new Array(4e9), { 7: 'x' })],
    ['the result of a regular expression', /(?<word>a)/.exec('a')],
    ['bigints of any length', [2n ** 2000n, -(2n ** 70_000n), 2n ** 63n, -(2n ** 63n) - 1n]],
    ['an invalid date', new Date(Number.NaN)],
  ])('keeps %s', (_name, value) => {
    expectExact(again(value), value);
    expectExact(asInput(value), value);
  });
});

describe('msgpackr()', () => {
  test.each([
    [
      {
        get total() {
          return 1;
        },
      },
      'value.total is a getter',
    ],
    [{ [Symbol('id')]: 1 }, 'value[Symbol(id)] has a symbol as its key'],
    [
      Object.defineProperty({}, 'id', { value: 1 }),
      'value.id is a property that is not enumerable',
    ],
  ])('refuses a property that would be lost: %#', (value, message) => {
    expect(() => codec.encode(value)).toThrow(message);
    expect(() => wrap(value, 'value')).toThrow(message);
  });

  test('keeps 500 levels, and refuses more before the stack overflows', () => {
    const nested = (levels) => Array.from({ length: levels }).reduce((next) => new Set([next]), -0);
    expectExact(again(nested(500)), nested(500));
    expect(() => codec.encode(nested(100_000))).toThrow(/^value.{1,300} more than 500 levels deep/);
  });

  test('keeps an object with more keys than 16 bits count', () => {
    const wide = Object.fromEntries(Array.from({ length: 66_000 }, (_, n) => [`k${n}`, n]));
    expect(JSON.stringify(again(wide)) === JSON.stringify(wide)).toBe(true);
  });

  test('encodes values from another realm like its own', () => {
    const source =
      '({ map: new Map([[1, [new Set([2])]]]), at: new Date(5), bytes: Uint8Array.of(1) })';
    const own = { map: new Map([[1, [new Set([2])]]]), at: new Date(5), bytes: Uint8Array.of(1) };
    expect(codec.encode(runInNewContext(source))).toEqual(codec.encode(own));
  });

  test('leaves its input alone, and shares no bytes with it', () => {
    const bytes = Uint8Array.from(codec.encode([Buffer.of(1), Uint8Array.of(2)]));
    const decoded = codec.decode(bytes);
    expect(Object.hasOwn(bytes, 'dataView')).toBe(false);
    bytes.fill(0);
    expect(decoded).toEqual([Buffer.of(1), Uint8Array.of(2)]);
  });

  test('throws for bytes that are cut short, too long, or from another codec', () => {
    const bytes = codec.encode({ name: 'shop', cents: 5n, tags: new Set(['a']) });
    for (let end = 0; end < bytes.length; end++) {
      expect(() => codec.decode(bytes.subarray(0, end))).toThrow();
    }
    expect(() => codec.decode(Buffer.concat([bytes, Buffer.of(0)]))).toThrow();
    expect(() => codec.decode(envelopes.encode({ a: 1 }))).toThrow('this release reads 1 and 2');
  });
});

describe('the encoding of a state in slices', () => {
  function sliced(state) {
    const [slices, walk] = [[], encodeSlices(state)];
    for (let next = walk.next(); ; next = walk.next()) {
      slices.push(next.done ? next.value[0] : next.value);
      if (next.done) return { ...next.value[1], slices, bytes: Buffer.concat(slices) };
    }
  }

  function read(bytes, chunkBytes = 7) {
    const reader = new SnapshotLoader({ supported: 1 });
    reader.add(Uint8Array.of(2, 0, 0, 0, 1));
    for (let at = 0; at < bytes.length; at += chunkBytes) {
      reader.add(bytes.subarray(at, at + chunkBytes));
    }
    return reader.finish().state;
  }

  test('has the same digest whether an object is shared or copied', () => {
    const roles = () => ({ list: ['reader'], since: new Date(5), key: Buffer.of(1), none: [] });
    const shared = roles();
    const { digest } = sliced([roles(), { roles: roles() }, roles().list]);
    expect(sliced([shared, { roles: shared }, shared.list]).digest).toBe(digest);
  });

  test('has another digest for every other value', () => {
    const ring = (depth: number) => {
      const outer = [[[]]];
      outer[0][0].push(depth === 0 ? outer : outer[0]);
      return outer;
    };
    const long = 'x'.repeat(300);
    const kinds = [
      [undefined, null, false, true, 0, -0, 1, 1n, '1', '', 'a', 'a\0', Number.NaN, 2 ** 32],
      [`${long}a`, `${long}b`, new Date(0), new Date(1), Buffer.of(1), Buffer.of(2)],
      [Uint8Array.of(1), [], {}, Object.create(null), new Map(), new Set(), new Array(1)],
      [[[1], 2], [[1, 2]], [1, [2]], [2, [1]], { a: 1, b: 2 }, { b: 2, a: 1 }, { a: 2, b: 1 }],
      [new Map([[1, 2]]), new Set([1, 2]), [1, 2], ring(0), ring(1), new Array(2)],
      Array.from({ length: 5000 }, (_, at) => ({ points: at })),
    ];
    const states = kinds.flat();
    expect(new Set(states.map((state) => sliced([state]).digest)).size).toBe(states.length);
  });

  test('counts the empty slots that V8 keeps below a small whole number as a key', () => {
    expect(sliced({ 900: 1 }).heapBytes).toBeGreaterThan(10_000);
    expect(sliced({ 90000: 1, name: 1 }).heapBytes).toBeLessThan(200);
  });

  test('brings back every supported value exactly, and encodes it to the same bytes', async () => {
    const property = fc.property(fc.array(fc.oneof(leaf, graphs, graphs)), (state) => {
      const { bytes, fault } = sliced(state);
      expect(fault).toBeUndefined();
      expectExact(read(bytes), state);
      expect(sliced(read(bytes)).bytes.equals(bytes)).toBe(true);
      expect(sliced(read(bytes)).digest).toBe(sliced(state).digest);
    });
    await fc.assert(property, { ...RUNS, numRuns: RUNS.numRuns / 4 });
  });

  test('names every other value as msgpackr does', async () => {
    const wrappers = fc.array(fc.constantFrom(...WRAPPERS), { minLength: 1, maxLength: 6 });
    const odd = [
      [Object.defineProperty({}, 'id', { value: 1 })],
      [Object.defineProperty({}, 'id', { get: () => 1, enumerable: true })],
      [{ [Symbol('id')]: 1 }],
    ];
    const property = fc.property(
      fc.constantFrom(...UNSUPPORTED, ...odd),
      wrappers,
      ([part], all) => {
        const state = all.reduceRight((inner, [around]) => around(inner), part as unknown);
        const { fault = 'none' } = sliced(state);
        expect(() => codec.encode(state)).toThrow(fault.replace(/^state/, 'value'));
      },
    );
    await fc.assert(property, RUNS);
  });

  test('keeps references, holes and names across many slices', () => {
    const shared = { name: 'shared' };
    const rows = Array.from({ length: 20_000 }, (_, n) => ({ [`k${n % 5000}`]: shared }));
    const state = { holes: Object.assign(new Array(4e9), { 7: rows[0] }), rows, shared };
    const { bytes, slices } = sliced(state);
    expect(slices.length).toBeGreaterThan(3);
    expectExact(read(bytes, 1000), state);
    expect(() => read(Buffer.concat(slices.slice(0, -1)), 1000)).toThrow('ends too soon');
  });

  test('goes on after a value that it refuses, and counts each use of a text', () => {
    const text = 'x'.repeat(10_000);
    const { fault, heapBytes } = sliced([new Account(), ...new Array(100).fill(text)]);
    expect(fault).toContain('state[0] is an instance of Account');
    expect(heapBytes).toBeGreaterThan(100 * text.length);
  });
});
