// Inputs of commands and queries that a Standard Schema checks.
import { defineMachine } from 'coxswain';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { startCluster, type Untyped } from '../../../support/defined/bank.ts';
import { open } from '../../../support/open-cluster/members.ts';

const listOf = (input): Untyped =>
  defineMachine({
    state: (): unknown[] => [],
    commands: {
      add: { input, run: (list, item: unknown) => list.push(item) },
      addAny: (list, item: unknown) => list.push(item),
    },
    queries: { all: (list) => list, echo: { input, run: (_, item: unknown) => item } },
  });
const schemaOf = (validate) => ({ '~standard': { version: 1, vendor: 'test', validate } });

async function start(input) {
  const cluster = await open({ data: ':memory:', machines: { list: listOf(input) } });
  return (cluster as Untyped).machines.list;
}

test.each([
  ['zod', z.object({ seats: z.array(z.string().trim()), by: z.string().default('guest') })],
  [
    'valibot',
    v.object({ seats: v.array(v.pipe(v.string(), v.trim())), by: v.optional(v.string(), 'guest') }),
  ],
])(
  'a schema from %s refuses an input with its path, and its output is logged',
  async (_, input) => {
    const list = await start(input);
    for (const call of ['add', 'echo']) {
      await expect(list[call]({ seats: ['a', 5] })).rejects.toMatchObject({
        code: 'ERR_INVALID_INPUT',
        outcome: 'not-applied',
        message: expect.stringContaining(`list.${call}: input.seats[1]: `),
        cause: [expect.anything()],
      });
    }
    const output = { seats: ['a'], by: 'guest' };
    await list.add({ seats: [' a '] });
    expect([await list.all(), await list.echo({ seats: ['a '] })]).toEqual([[output], output]);
  },
);

test('a schema runs once, in the caller, and never on a member that applies the call', async () => {
  let runs = 0;
  const List = listOf(schemaOf((value) => ({ value: value + ++runs })));
  const { cluster, leader } = await startCluster(List);
  await List.on(leader).add(10);
  for (const node of cluster.nodes) expect(await List.on(node).all()).toEqual([11]);
  expect(List.call('add', 10)).toEqual(['add', 1, 12]);
});

test.each([
  ['throws', () => JSON.parse('{')],
  ['rejects', async () => JSON.parse('{')],
  ['returns nothing', () => undefined],
])('a schema that %s gives a typed error, and the machine goes on', async (_, validate) => {
  const list = await start(schemaOf(validate));
  const message = expect.stringMatching(/^list\.add: the schema of the input threw/);
  await expect(list.add(1)).rejects.toMatchObject({ code: 'ERR_INVALID_INPUT', message });
  expect(await list.addAny(1)).toBe(1);
});

test('an output that cannot be saved is refused with the machine and the call', async () => {
  const list = await start(z.string().transform((text) => new URL(text)));
  await expect(list.add('https://example.com')).rejects.toThrow(/^list\.add: input is .*URL/);
});

test('commands keep their order while an asynchronous schema checks an earlier one', async () => {
  const checks = new Map();
  const list = await start(schemaOf((value) => new Promise((end) => checks.set(value, end))));
  await list.addAny('first');
  const calls = Promise.allSettled([list.add('a'), list.add('x'), list.addAny('b'), list.add('c')]);
  checks.get('c')({ value: 'c' });
  checks.get('x')({ issues: [{ message: 'no' }] });
  expect(await list.all()).toEqual(['first']);
  checks.get('a')({ value: 'a' });
  await calls;
  expect(await list.all()).toEqual(['first', 'a', 'b', 'c']);
});

test('a command that waits behind a schema keeps the input that it was called with', async () => {
  const list = await start(schemaOf(async (value) => ({ value })));
  const item = { count: 1 };
  const calls = [list.add('a'), list.addAny(item)];
  item.count = 2;
  await Promise.all(calls);
  expect(await list.all()).toEqual(['a', { count: 1 }]);
});

test('a schema that never answers ends with the timeout, and later commands go on', async () => {
  const list = await start(schemaOf(() => new Promise(() => undefined)));
  const [late, next] = [list.add(1, { timeoutMs: 5 }), list.addAny(2)];
  await expect(late).rejects.toMatchObject({ code: 'ERR_TIMEOUT', outcome: 'not-applied' });
  expect(await next).toBe(1);
});

test('an input that is no schema is refused by the definition', () => {
  expect(() => listOf({ seat: z.string() })).toThrow(/commands\.add: input.*Standard Schema/);
  expect(() => listOf(z.string().refine(async () => true)).call('add', '')).toThrow(/asynchronous/);
});

test('the refusal of a Temporal value in an input names the remedy', () => {
  const Dates = defineMachine({ state: () => ({}), commands: { book(_, _input: unknown) {} } });
  expect(() => Dates.call('book', { day: Temporal.PlainDate.from('2030-01-01') })).toThrow(
    expect.objectContaining({
      code: 'ERR_COMMAND_ENCODING',
      message: expect.stringMatching(/input\.day .*toString\(\).*Temporal\.PlainDate\.from$/),
    }),
  );
});
