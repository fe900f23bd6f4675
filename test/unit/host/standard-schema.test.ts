import * as v from 'valibot';
import { expect, test, vi } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import { z as z3 } from 'zod/v3';
import { checkBySchema } from '../../../src/host/index.ts';

const check = (schema, value) => checkBySchema(schema, value, 'add', 'input');
const piped = (change) => mini.object({ name: mini.pipe(mini.string(), mini.transform(change)) });

function issuesOf(schema, value): unknown[] {
  try {
    void check(schema, value);
  } catch (error) {
    return error.cause;
  }
  return [];
}

test('a synchronous transformation of zod/mini gives its result and its issues at once', () => {
  const schema = piped((name) => name.toLowerCase());
  expect(check(schema, { name: 'Ann' })).toEqual({ name: 'ann' });
  expect(() => check(schema, { name: 1 })).toThrow('add: input.name: ');
});

test('an asynchronous transformation of zod/mini runs once, and may reject', async () => {
  let runs = 0;
  const schema = piped(async () => Promise.reject(new Error(`down ${++runs}`)));
  await expect(check(schema, { name: 'Ann' })).rejects.toThrow('threw: down 1');
  const promising = piped((name) => Promise.resolve(name.length));
  expect(await check(promising, { name: 'Ann' })).toEqual({ name: 3 });
});

test.each([
  ['a field', piped],
  ['a lazy schema', (change) => mini.lazy(() => piped(change))],
])('an ordinary function of zod/mini in %s may return a promise that rejects', async (_, build) => {
  const lookUp = vi.fn((name) => (name === 'Ann' ? Promise.reject(new Error('down')) : name));
  const schema = build((name) => lookUp(name));
  await expect(check(schema, { name: 'Ann' })).rejects.toThrow('threw: down');
  expect(lookUp).toHaveBeenCalledOnce();
  expect(check(schema, { name: 'Bob' })).toEqual({ name: 'Bob' });
});

test('zod checks a wrong value once, and reports the issues that its own validate reports', () => {
  const isLong = vi.fn(() => false);
  const schema = z.object({ a: z.string().refine(isLong, 'short'), b: z.number('no number') });
  const issues = issuesOf(schema, { a: '' });
  expect(isLong).toHaveBeenCalledOnce();
  expect({ issues }).toEqual(schema['~standard'].validate({ a: '' }));
  expect(check(z3.string().trim(), ' a')).toBe('a');
});

test.each([
  ['zod', z.array(z.object({ id: z.string() }))],
  ['zod/mini', mini.array(mini.object({ id: mini.string() }))],
  ['valibot', v.array(v.object({ id: v.string() }))],
])('%s stops at the first wrong item of a long list', (_, schema) => {
  const valid = Array.from({ length: 2000 }, () => ({ id: 'a' }));
  expect(check(schema, valid)).toEqual(valid);
  expect(issuesOf(schema, Array(2000).fill({}))).toHaveLength(1);
  expect(issuesOf(schema, Array(3).fill({}))).toHaveLength(3);
});
