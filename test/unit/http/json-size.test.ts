import { expect, test } from 'vitest';
import { sizeOfJson } from '../../../src/http/paths/json-size.ts';

const sizeOf = (value: unknown) => sizeOfJson(Buffer.from(JSON.stringify(value)));
const record = (length: number, from = 0) =>
  Object.fromEntries(Array.from({ length }, (_, at) => [`k${from + at}`, '":{[\\']));

test('records that are alike count their fields once, and dictionaries every time', () => {
  expect(sizeOf(Array(100).fill({ a: record(8), b: 1 }))).toEqual({ objects: 201, entries: 10 });
  expect(sizeOf([record(200), record(200)])).toEqual({ objects: 3, entries: 273 });
  expect(sizeOf([record(10), record(10, 1)])).toEqual({ objects: 3, entries: 20 });
});
