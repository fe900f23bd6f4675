// The build that runs a function parses its input, whichever build has sent the call.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { releasing } from '../support/cluster/releasing.ts';

const boxOf = (input) => {
  const run = (_, given) => given;
  const echo = input ? { input, run } : run;
  return defineMachine({
    strict: true,
    state: () => ({}),
    commands: { echo },
    queries: { ask: echo },
  });
};
const OLD = z.object({ units: z.int(), items: z.array(z.object({})).optional() });
const NEW = z.object({
  units: z.int(),
  weight: z.int().default(1),
  items: z.array(z.object({ gift: z.boolean() })).optional(),
});
const RETRYABLE = { code: 'ERR_VERSION_UNSUPPORTED', retryable: true, outcome: 'not-applied' };

/** The worker has the first schema, and the members have the second one. */
async function between(ofWorker, ofMembers) {
  const cluster = await releasing(boxOf(ofWorker));
  await cluster.deploy('abc', boxOf(ofMembers));
  return { ...cluster, ...cluster.box('w1') };
}

test("an old worker's call gets the defaults of the new schema", async () => {
  const { ask, echo, run } = await between(OLD, NEW);
  const watch = ask.watch({ units: 1 });
  expect((await run(watch.next())).value).toEqual({ units: 1, weight: 1 });
  await run(watch.return());
  const calls = [ask({ units: 1 }), echo({ units: 2 }), echo({ units: 3, weight: 4, junk: 1 })];
  expect(await run(Promise.all(calls))).toEqual([
    { units: 1, weight: 1 },
    { units: 2, weight: 1 },
    { units: 3, weight: 4 },
  ]);
});

test('a caller without a schema cannot bypass that of the leader', async () => {
  const { echo, run } = await between(undefined, OLD);
  const calls = [echo({ units: 1 }), echo({ units: 'all' }), echo({ units: 2 })];
  expect(await run(Promise.allSettled(calls))).toMatchObject([
    { value: { units: 1 } },
    { reason: { code: 'ERR_INVALID_INPUT', message: expect.stringContaining('input.units') } },
    { value: { units: 2 } },
  ]);
});

test.each([
  ['strips', NEW, OLD],
  ['refuses', NEW, OLD.strict()],
  ['transforms', NEW.transform((it) => it.units * it.weight), OLD.transform((it) => it.units)],
])('an old leader that %s drops no field that the caller accepts', async (_, ofWorker, old) => {
  const { ask, echo, failureOf } = await between(ofWorker, old);
  for (const call of [echo, ask]) {
    const failure = await failureOf(call({ units: 1, weight: 2 }));
    expect(failure).toMatchObject({ ...RETRYABLE, message: expect.stringContaining('weight') });
    expect(await failureOf(call({ units: 1 }))).toBeUndefined();
  }
});

test('a new field is found in the items of a list', async () => {
  const { echo, failureOf } = await between(NEW, OLD);
  const failure = await failureOf(echo({ units: 1, items: [{ gift: true }] }));
  expect(failure).toMatchObject({ ...RETRYABLE, message: expect.stringContaining('items[].gift') });
});

const [O, TEXT] = [z.object, z.string().optional()];
const PLAIN = O({ sku: TEXT });
const COUPON = O({ sku: TEXT, code: TEXT });
const line = (type, fields = {}) => O({ type: z.literal(type), ...fields });
const lines = (fields) => z.array(z.union([line(1, { code: TEXT }), line(2, fields), line(3)]));
const renamed = (schema) => O({ old: schema }).transform(({ old }) => ({ now: old }));
const withId = ({ code, ...rest }) => ({ ...rest, coupon: code, id: Math.random() });

test.each([
  ['beside a random ID', COUPON.transform(withId), PLAIN, { code: 'a' }],
  ['that is coerced', O({ code: z.coerce.string() }).transform(withId), PLAIN, { code: 1 }],
  ['that is handed on', O({ code: z.any() }).transform(withId), PLAIN, { code: 1 }],
  ['in a union', lines({ code: TEXT }), lines(), [1, 2, 3].map((type) => ({ type, code: 'a' }))],
  ['in a Map', z.map(TEXT, COUPON), z.map(TEXT, PLAIN), new Map([['k', { code: 'a' }]])],
  ['in a renamed field', renamed(COUPON), renamed(PLAIN), { old: { code: 'a' } }],
])('a new field %s is found', async (_, ofWorker, old, input) => {
  const { echo, failureOf } = await between(ofWorker, old);
  const message = expect.stringContaining('.code');
  expect(await failureOf(echo(input))).toMatchObject({ ...RETRYABLE, message });
});

test('a schema that reads the time is never refused by itself', async () => {
  let parses = 0;
  for (const period of [2, 3, 4, 5]) {
    const expiry = ({ ttl = 60 }) => ({ until: ttl + Math.floor(parses++ / period) });
    const { box, run } = await releasing(boxOf(O({ ttl: z.int().optional() }).transform(expiry)));
    for (let call = 0; call < 6; call++) {
      expect(await run(box('w1').echo({ ttl: 5, junk: 1 }))).toHaveProperty('until');
    }
  }
});

test("a class instance gets the leader's defaults, unless its clone lacks a field", async () => {
  class Order {
    units = 1;
  }
  class Gift extends Order {
    get items() {
      return [];
    }
  }
  const { echo, run } = await between(OLD, NEW);
  expect(await run(echo(new Order()))).toEqual({ units: 1, weight: 1 });
  expect(await run(echo(new Gift()))).toEqual({ units: 1, items: [] });
});

test.each([
  ['a transform', z.number().transform((euros) => euros * 100), 2, 200],
  ['an asynchronous one', z.number().transform(async (euros) => euros * 100), 2, 200],
  ['one of an instance', z.instanceof(URL).transform(String), new URL('a:b'), 'a:b'],
  ['a rename', z.object({ a: z.int() }).transform(({ a }) => ({ b: a })), { a: 1, c: 2 }, { b: 1 }],
])('%s applies once', async (_, schema, input, output) => {
  const { box, run } = await releasing(boxOf(schema));
  const { ask, echo } = box('w1');
  expect(await run(Promise.all([echo(input), ask(input)]))).toEqual([output, output]);
});

test('a caller parses its input until the cluster takes a raw one', async () => {
  const [sent, description] = [[], { version: 1, commands: ['echo'], since: [1] }];
  let nowMs = 0;
  const target = {
    machineName: 'box',
    clock: { now: () => nowMs, after: () => () => undefined },
    read: async () => [0, description],
    propose: async (call) => ({ index: sent.push(call), result: [0, undefined] }),
  };
  const { echo } = boxOf(NEW).on(target);
  await echo({ units: 1 });
  Object.assign(description, { takesRaw: true });
  nowMs += 1000;
  await echo({ units: 1, junk: 1 });
  expect(sent).toEqual([
    ['echo', 1, { units: 1, weight: 1 }],
    ['echo', 1, { units: 1, junk: 1 }, [['input.junk', 1]]],
  ]);
});
