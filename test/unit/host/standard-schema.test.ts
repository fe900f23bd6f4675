import * as v from 'valibot';
import { expect, onTestFinished, test, vi } from 'vitest';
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

const rows = Array.from({ length: 600 }, (_, id) => ({ id: id % 200 === 3 ? null : id }));
const Row = v.object({ id: v.number() });
const keepValid = ({ value }) => value.filter((row) => v.is(Row, row));
const dropWrong = ({ issues, value }) =>
  value.filter((_, at) => !issues.some(({ path }) => path[0] === at));
const Filtered = v.fallback(v.array(Row), keepValid);
const Caught = z.array(z.object({ id: z.number() })).catch(dropWrong);

test.each([
  ['a fallback', Filtered],
  ['a fallback with a rest parameter', v.fallback(v.array(Row), (...all) => keepValid(all[0]))],
  ['a fallback before a check', v.pipe(Filtered, v.minLength(500))],
  ['a fallback in a union', v.union([v.pipe(Filtered, v.minLength(500)), v.any()])],
  ['a lazy fallback', v.lazy(() => Filtered)],
  ['a fallback that the input selects', v.lazy((input) => (input ? Filtered : v.null()))],
  ['an asynchronous fallback', v.fallbackAsync(v.array(Row), async (it) => keepValid(it))],
  ['a frozen fallback', Object.freeze(v.fallback(v.array(Row), keepValid))],
  ['a catch', Caught],
  ['a catch in a union', z.union([Caught.refine(({ length }) => length < 598), z.any()])],
  ['a lazy catch', z.lazy(() => Caught)],
  ['a catch before an asynchronous check', Caught.refine(async () => true)],
  ['a catch of zod/mini', mini.catch(mini.array(mini.object({ id: mini.number() })), dropWrong)],
])('%s keeps exactly the valid rows of a long list', async (_, schema) => {
  expect(await check(schema, rows)).toEqual(rows.filter(({ id }) => id !== null));
});

test('a schema that recovers from issues runs once for a long list', () => {
  const [fallback, caught] = [vi.fn(keepValid), vi.fn(dropWrong)];
  void check(v.fallback(v.array(Row), fallback), rows);
  void check(Caught.unwrap().catch(caught), rows);
  expect(fallback).toHaveBeenCalledOnce();
  expect(caught).toHaveBeenCalledOnce();
});

test('zod still stops at the first wrong item if a catch is a constant', () => {
  const schema = z.array(z.object({ id: z.string(), note: z.string().catch('') }));
  expect(issuesOf(schema, Array(2000).fill({}))).toHaveLength(1);
});

const manyRows = Array(10).fill(rows).flat();

test.each([
  ['zod', Caught],
  ['zod with an asynchronous check', Caught.refine(async () => true)],
  ['valibot', Filtered],
])('%s recovers exactly the valid rows of a huge list', async (_, schema) => {
  expect(await check(schema, manyRows)).toHaveLength(5970);
});

test.each([
  ['zod', z.array(z.object({ id: z.string(), n: z.number().catch((_) => 0) }))],
  ['valibot', v.array(v.object({ id: v.string(), n: v.fallback(Row, (_) => 0) }))],
])('%s refuses a huge list at the first issue from which it does not recover', (_, schema) => {
  expect(issuesOf(schema, manyRows)).toHaveLength(1);
});

test('a constant fallback replaces a huge list after its first wrong item', () => {
  const isValid = vi.fn(() => false);
  expect(check(v.fallback(v.array(v.custom(isValid)), []), manyRows)).toEqual([]);
  expect(isValid).toHaveBeenCalledOnce();
});

test('the global configuration of valibot applies to a long list', () => {
  v.setGlobalConfig({ lang: 'de' });
  v.setGlobalMessage('ungültig', 'de');
  onTestFinished(() => {
    v.deleteGlobalConfig();
    v.deleteGlobalMessage('de');
  });
  expect(() => check(v.array(Row), rows)).toThrow('input[3].id: ungültig');
  const messages = v.fallback(v.array(Row), ({ issues }) => issues.map(({ message }) => message));
  expect(check(messages, rows)).toEqual(Array(3).fill('ungültig'));
});

test('a schema from zod 3 stays synchronous after its refinement has thrown', () => {
  const schema = z3.string().refine((text) => JSON.parse(text));
  expect(() => check(schema, '{')).toThrow('JSON');
  expect(check(schema, '1')).toBe('1');
});
