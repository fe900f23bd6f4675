// The JSON codecs keep the digits of integers that other languages have written.
import { threeWayJson } from 'coxswain/conflicts';
import { jsonValues, orderedJsonValues } from 'coxswain/kv';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';

describe.each([jsonValues, orderedJsonValues])('%o', (create) => {
  const { decode, encode } = create();
  const read = (text) => decode(Buffer.from(text));
  const write = (value) => Buffer.from(encode(value)).toString();

  test.each([
    ['9007199254740992', 9007199254740992],
    ['9007199254740993', 9007199254740993n],
    [
      '[-1795292668348461057,"1795292668348461057"]',
      [-1795292668348461057n, '1795292668348461057'],
    ],
    ['{"a":"\\"","b":{"c":18446744073709551615}}', { a: '"', b: { c: 18446744073709551615n } }],
  ])('reads %s, and writes it back', (text, value) => {
    expect(read(text)).toEqual(value);
    expect(write(value)).toBe(text);
  });

  test('reads long fractions and exponents as numbers', () => {
    expect(read('[ 0.12345678901234567891, 1234567890123456789e1, 1.10 ]')).toEqual(
      JSON.parse('[0.12345678901234567891,1234567890123456789e1,1.1]'),
    );
  });

  test('reads every number that JavaScript has written as that number', async () => {
    const numbers = fc.double({ min: 2 ** 52, max: 1e22, noNaN: true });
    await fc.assert(fc.property(numbers, (number) => decode(encode([number]))[0] === number));
  });

  test('keeps the digits of every 64-bit integer', async () => {
    const integers = fc.bigInt(-(2n ** 64n), 2n ** 64n);
    await fc.assert(fc.property(integers, (id) => write(read(`{"id":${id}}`)) === `{"id":${id}}`));
  });

  test.each([
    [{ a: 9007199254740991n }, 'value.a is a bigint'],
    [[1, undefined], 'value[1] is undefined'],
  ])('refuses a value that would be read as another one: %#', (value, message) => {
    expect(() => encode(value)).toThrow(message);
  });
});

test('a merge tells apart list items whose IDs round to the same number', async () => {
  const [a, b] = [{ id: 1795292668348461057n }, { id: 1795292668348461058n }];
  const side = (content, site) => ({
    content,
    stamp: { dot: { site, revision: 1 }, ctx: {}, hlc: { ms: 1, counter: 0 } },
  });
  const conflict = { base: side([], 'x'), source: side([a], 'x'), target: side([b], 'y') };
  const { value } = await threeWayJson({ arrays: { keyBy: 'id' } }).resolve(conflict);
  expect(new Set(value)).toEqual(new Set([a, b]));
});
