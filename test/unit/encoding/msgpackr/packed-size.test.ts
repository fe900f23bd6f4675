import { expect, test } from 'vitest';
import { encodeValue, sizeOfPacked } from '../../../../src/encoding/msgpackr/index.ts';
import { sizeOfJson } from '../../../../src/http/paths/json-size.ts';

const sizeOf = (value) => sizeOfPacked(encodeValue(value, 'input'));
const times = (length, item) => Array.from({ length }, (_, at) => item(at));
/** As bytes, these look like lists, maps and records. */
const TRICKY = [0x40, 0x7f, 0x90, 0x9090, 0x90909090, -0x70, -0x6f70, 1.1e-228, 'A'.repeat(70_000)];

test.each([
  ['empty lists', times(70_000, () => [])],
  ['records', times(300, (id) => ({ id, tags: ['ü'.repeat(id)], empty: {} }))],
  ['numbers and texts', [TRICKY, null, true, { TRICKY: [...TRICKY] }]],
  ['a dictionary', Object.fromEntries(times(1000, (at) => [`key ${at}`, at]))],
])('%s count as they do in JSON', (_, value) => {
  const { entries, objects } = sizeOfJson(Buffer.from(JSON.stringify(value)));
  expect(sizeOf(value)).toMatchObject({ entries, objects });
});

test('what JSON lacks counts as the objects that it becomes', () => {
  const shared = [];
  expect(sizeOf(new Map(times(100, (at) => [at, at]))).objects).toBe(101);
  expect(sizeOf(new Set(times(100, (at) => at))).objects).toBe(1);
  expect(sizeOf(times(100, (at) => new Date(at))).objects).toBe(101);
  expect(sizeOf([Buffer.alloc(70_000, 0x90), new Float32Array(300).fill(-1e-29)]).objects).toBe(3);
  expect(sizeOf([shared, shared, 2n ** 63n - 1n]).objects).toBe(3);
});

test('the items that a list only announces count too', () => {
  expect(sizeOfPacked(Uint8Array.of(1, 0xdd, 1, 0, 0, 0)).values).toBe(2 ** 24);
  expect(sizeOf(times(5000, () => 0)).values).toBe(5001);
});
