// Typed JSON gives back exactly what it was given, and refuses what is ambiguous.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NotWhole, readTypedInput, TypedJsonWriter } from '../../../../src/machines/index.ts';
import { areEqual } from '../../../../src/machines/values/compare-values.ts';
import { encodeSlices } from '../../../../src/machines/values/slices/encode-slices.ts';
import { howMany } from '../../../support/how-many.ts';

const write = (value) => new TypedJsonWriter({ maxLength: 1e6 }).write(value, 'at');
const bytesOf = (value) => Buffer.from(encodeSlices([value]).next().value[0]).toString('hex');
const anything = fc.anything({
  key: fc.oneof(
    fc.string({ maxLength: 3 }),
    fc.constantFrom('$map', '$same', '__proto__', '\ud800'),
  ),
  withBigInt: true,
  withDate: true,
  withMap: true,
  withSet: true,
  withNullPrototype: true,
  withSparseArray: true,
  withTypedArray: true,
  maxDepth: 3,
});

test('a value comes back with the bytes that a snapshot would have', async () => {
  const comesBack = fc.property(anything, (value) => {
    const twice = { value, again: new Map([[{ key: value }, new Set([value])]]) };
    const back = readTypedInput(write(twice) as string, 'elsewhere');
    expect(bytesOf(back)).toBe(bytesOf(twice));
    expect(areEqual(back, twice)).toBe(true);
  });
  await fc.assert(comesBack, { numRuns: howMany(300, 20_000) });
});

test('values are equal only if their texts are, whatever the order of fields', () => {
  const values = [
    0,
    -0,
    0n,
    '0',
    null,
    undefined,
    [],
    [undefined],
    new Array(1),
    {},
    { a: undefined },
  ];
  values.push(Object.create(null), new Map(), new Set(), new Set([1]), new Set([2]), new Date(0));
  values.push(
    new Date(1),
    Buffer.of(1),
    Buffer.of(2),
    Uint8Array.of(1),
    new Map([[1, 2]]),
    new Map([[2, 2]]),
  );
  for (const one of values) {
    expect(values.filter((other) => areEqual(one, other))).toEqual([one]);
  }
  expect(areEqual({ a: 1, b: 2 }, { b: 2, a: 1 })).toBe(true);
});

test('a cycle comes back, and is not equal to a long chain', () => {
  const ring = { next: {} };
  ring.next = ring;
  expect(write(ring)).toBe('{"next":{"$same":""}}');
  let chain = ring;
  for (let left = 400_000; left > 0; left--) chain = { next: chain };
  expect(areEqual(readTypedInput('{"next":{"$same":""}}', ''), ring)).toBe(true);
  expect(areEqual(ring, chain)).toBe(false);
  expect(write(chain)).toBeInstanceOf(NotWhole);
});

test.each([
  '{"$date":"2030-01-31T12:00:00"}',
  '{"$date":"2030-02-31T12:00:00Z"}',
  '{"$bigint":12}',
  '{"$bigint":""}',
  '{"$Buffer":"not base64"}',
  '{"$Int32Array":"AQI="}',
  '{"$Function":"AQI="}',
  '{"$map":[[1,1],[1,2]]}',
  '{"$set":[1,1]}',
  '{"$array":[1,{"length":5}]}',
  '{"$same":"nowhere"}',
  `${'['.repeat(101)}${']'.repeat(101)}`,
])('%s is refused with its path', (json) => {
  expect(() => readTypedInput(`{"a":${json}}`, 'value')).toThrow(/^value\/a/);
});

const doubling = Array.from({ length: 40 }, (_, at) => Array(2).fill({ $same: `${at}` }));

test.each([
  ['holes', { $array: [300_000, {}] }],
  ['an index beyond the length', { $array: [0, { 4000000000: 1 }] }],
  ['many short arrays with holes', Array(300).fill({ $array: [1000, {}] })],
  ['references to references', [[], ...doubling]],
  ['references to a long text', [['x'.repeat(100_000)], ...Array(50).fill({ $same: '0' })]],
])('an input that expands too far by %s is refused', (_, json) => {
  expect(() => readTypedInput(JSON.stringify(json), 'input')).toThrow(/^input expands to over/);
});

test('a reference finds an object below a long key', () => {
  const key = 'k'.repeat(100_000);
  const json = { [key]: Array.from({ length: 50_000 }, () => []), last: { $same: `${key}/49999` } };
  const value = readTypedInput(JSON.stringify(json), '') as Record<string, unknown[]>;
  expect(value['last']).toBe(value[key]?.[49_999]);
});

test.each([
  ['{"$date":"2030-01-31"}', 'with a time and a zone'],
  [`{"$bigint":"${'1'.repeat(20_001)}"}`, 'up to 20,000 digits'],
  ['{"$ref":1}', 'field of your own'],
  ['[1,]', 'column 3: Remove the comma'],
])('the refusal of malformed input %# names the form that is needed', (json, advice) => {
  expect(() => readTypedInput(json, 'input')).toThrow(advice);
});
