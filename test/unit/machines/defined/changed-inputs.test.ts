// The warning of an input that has changed between two versions.
import { defineMachine, partsOf } from 'coxswain';
import * as v from 'valibot';
import { afterEach, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';

afterEach(() => vi.restoreAllMocks());

const run = () => undefined;
const base = { transactional: true, state: () => ({}), commands: {} };

function warningsOf(define) {
  const emit = vi.spyOn(process, 'emitWarning').mockImplementation(run).mockClear();
  define();
  return emit.mock.calls.map(([message]) => message);
}

function release(before, after, more = {}, kind = 'commands') {
  const previous = defineMachine({ ...base, [kind]: { restock: { input: before, run } } });
  const restock = { input: after, run, ...more };
  return warningsOf(() => defineMachine({ ...base, previous, [kind]: { restock } }));
}

const withZod = (zod) => (field, least, pattern) =>
  zod.object({
    [field]: zod.string().regex(new RegExp(pattern)).optional(),
    counts: zod.array(zod.number().int().min(least)).refine((all) => all.length > 0),
  });
const withValibot = (field, least, pattern) =>
  v.object({
    [field]: v.optional(v.pipe(v.string(), v.regex(new RegExp(pattern)))),
    counts: v.array(v.pipe(v.number(), v.minValue(least))),
  });

test.each([
  ['zod 4', withZod(z)],
  ['zod 3', withZod(z3)],
  ['valibot', withValibot],
])('a schema from %s causes a warning only if it has changed', (_, schema) => {
  const first = schema('message', 1, 'a');
  first['~standard'].validate({ counts: [1] });
  expect(release(first, schema('message', 1, 'a'))).toEqual([]);
  for (const next of [
    schema('error', 1, 'a'),
    schema('message', 2, 'a'),
    schema('message', 1, 'b'),
  ]) {
    expect(release(first, next)).toEqual([expect.stringMatching(/commands.restock.*since: 2/)]);
  }
});

test('a recursive schema that is written out again causes no warning', () => {
  const tree = () => {
    const node = z.object({
      get children() {
        return z.array(node);
      },
    });
    return node;
  };
  expect(release(tree(), tree())).toEqual([]);
});

test('a schema that cannot be compared causes a warning, unless it is reused', () => {
  const own = () => ({
    '~standard': { version: 1, vendor: 'own', validate: (value) => ({ value }) },
  });
  expect(release(own(), own())).toHaveLength(1);
  const previous = defineMachine({ ...base, commands: { restock: { input: own(), run } } });
  expect(warningsOf(() => defineMachine({ ...base, ...partsOf(previous), previous }))).toEqual([]);
});

test.each([1, 2])('since: %i ends the warning of a changed input', (since) => {
  expect(release(z.string(), z.number(), { since })).toEqual([]);
});

test('the warning of a changed query advises a new name', () => {
  expect(release(z.string(), z.number(), {}, 'queries')).toEqual([
    expect.stringMatching(/new name/),
  ]);
});
