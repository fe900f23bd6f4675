// The fast encoder of KvClient must give the bytes of canonical JSON, which checksums depend on.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { JsonWriter } from '../../../src/kv/client/json-writer.ts';
import { canonicalJson } from '../../../src/versions/index.ts';

const writer = new JsonWriter();
const written = (value) => Buffer.from(writer.write(value)).toString();

test('JsonWriter writes what canonicalJson does, for random values', async () => {
  const strings = ['binary', 'binary-ascii'] as const;
  const values = fc.oneof(...strings.map((stringUnit) => fc.jsonValue({ stringUnit })));
  const property = fc.property(values, (value) => written(value) === canonicalJson(value));
  await fc.assert(property, { numRuns: 500 });
});

test.each<[string, unknown]>([
  ['undefined fields', { b: undefined, a: [null, 1], c: 2 }],
  ['a lone surrogate', ['\ud800', '\u007f', -0, 1e21]],
  ['keys that look like numbers', { 10: 1, 9: 2, a: 3 }],
  ['many keys', Object.fromEntries([...'zyxwvutsrqponmlkjihg'].map((key) => [key, 1]))],
  ['a deep value', JSON.parse(`${'['.repeat(40)}${']'.repeat(40)}`)],
  ['an object without a prototype', Object.assign(Object.create(null), { a: 1 })],
])('JsonWriter writes what canonicalJson does, for %s', (_, value) => {
  expect(written(value)).toBe(canonicalJson(value));
});

test.each(['x', '😀', '\n'])('JsonWriter cuts nothing off at the end of its buffer: %j', (end) => {
  for (let length = 65_500; length < 65_540; length++) {
    const value = ['x'.repeat(length), end.repeat(4), { [end]: 12_345 }];
    expect(written(value) === canonicalJson(value), `length ${length}`).toBe(true);
  }
});

test('JsonWriter writes each code unit in a long string as canonicalJson does', () => {
  const long = (unit) => 'x'.repeat(70) + String.fromCharCode(unit);
  const all = Array.from({ length: 0x1_0000 }, (_, unit) => long(unit));
  expect(all.filter((text) => written(text) !== canonicalJson(text))).toEqual([]);
});

test('JsonWriter names the part that JSON cannot hold', () => {
  expect(() => writer.write({ a: [new Date(0)] })).toThrow('value.a[0] is an instance of Date');
});

test('a getter may use the same JsonWriter', () => {
  const value = {
    a: 1,
    get b() {
      return written([2]);
    },
  };
  expect(written(value)).toBe('{"a":1,"b":"[2]"}');
});
