// Typed JSON gives back exactly what it was given, and refuses what is ambiguous.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  NotWhole,
  readTypedJson,
  TypedJsonWriter,
} from '../../../../src/machines/defined/index.ts';
import { areEqual } from '../../../../src/machines/defined/inspection/compare-values.ts';
import { encodeSlices } from '../../../../src/machines/defined/slices/encode-slices.ts';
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

test('a value comes back with the bytes that a snapshot would have', () => {
  const comesBack = fc.property(anything, (value) => {
    const twice = { value, again: new Map([[{ key: value }, new Set([value])]]) };
    const back = readTypedJson(write(twice) as string, 'elsewhere');
    expect(bytesOf(back)).toBe(bytesOf(twice));
    expect(areEqual(back, twice)).toBe(true);
  });
  fc.assert(comesBack, { numRuns: howMany(300, 20_000) });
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
  expect(areEqual(readTypedJson('{"next":{"$same":""}}', ''), ring)).toBe(true);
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
  expect(() => readTypedJson(`{"a":${json}}`, 'value')).toThrow(/^value\/a/);
});
