import { once } from 'node:events';
import { join } from 'node:path';
import { byteValues, KeyIndex, proposeWrites } from 'coxswain/kv';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { backedWorld } from '../support/open-cluster/backends.ts';
import { onManualClock, tempFolder } from '../support/open-cluster/members.ts';

const LIMITS = {
  zod: z.object({ upload: z.object({ max: z.number().min(1) }), unit: z.string().default('MB') }),
  valibot: v.object({
    upload: v.object({ max: v.pipe(v.number(), v.minValue(1)) }),
    unit: v.optional(v.string(), 'MB'),
  }),
};
const [GOOD, BAD] = [{ upload: { max: 5 } }, { upload: { max: 0 } }];
const FILLED = { ...GOOD, unit: 'MB' };

/** An asynchronous schema whose check of a number ends when the test says so. */
function gated() {
  const gates = new Map<number, () => void>();
  const schema = z.number().refine(async (value) => {
    if (value >= 100) await new Promise<void>((resolve) => gates.set(value, resolve));
    return value % 2 === 0;
  });
  return { schema, open: (value: number) => gates.get(value)?.(), gates };
}

test.each(Object.entries(LIMITS))(
  'set, update and rollback refuse a value that fails a %s schema, and name its path',
  async (_, schema) => {
    const { cluster, settled } = await onManualClock();
    const [plain, limits] = [cluster.keys('limits'), cluster.keys('limits', { schema })];
    await settled(plain.set('free', BAD));
    await settled(limits.set('free', GOOD));
    const { last } = cluster.node.status();
    const writes = {
      set: () => limits.set('free', BAD),
      update: () => limits.update('free', BAD),
      rollback: () => limits.rollback('free', 1),
    };
    for (const [call, write] of Object.entries(writes)) {
      await expect(settled(write())).rejects.toMatchObject({
        code: 'ERR_INVALID_INPUT',
        outcome: 'not-applied',
        message: expect.stringContaining(`${call} limits/free: value.upload.max: `),
      });
    }
    expect(cluster.node.status().last).toBe(last);
    expect((await settled(plain.get('free'))).content).toEqual(FILLED);
    expect((await settled(limits.rollback('free', 2))).version).toBe(3);
    await expect(settled(limits.rollback('free', 9))).rejects.toThrow('no such version');
  },
);

test.each([
  ['changes the value', z.number().transform((euros) => euros * 100), 2, 200],
  ['changes the type', z.string().transform((text) => text.length), 'four', 4],
  ['returns what JSON cannot hold', z.coerce.date(), '2030-01-01', new Date('2030-01-01')],
  ['takes what JSON cannot hold', z.coerce.string(), 7n, '7'],
  [
    'is asynchronous',
    v.pipeAsync(
      v.number(),
      v.transformAsync(async (count) => count + 1),
    ),
    1,
    2,
  ],
])('every reader gets the output of a schema that %s, made once', async (_, schema, given, out) => {
  const { cluster, settled } = await onManualClock();
  const keys = cluster.keys('prices', { schema });
  const event = keys.watch({ key: 'tea' }).next();
  await settled(keys.set('tea', given));
  expect((await settled(keys.get('tea'))).content).toEqual(out);
  expect((await settled(keys.list().next())).value.content).toEqual(out);
  expect((await settled(keys.history('tea')))[0].content).toEqual(out);
  expect((await settled(event)).value.versions[0].content).toEqual(out);
  expect((await settled(cluster.live('prices', { schema }))).toJSON()).toEqual({ tea: out });
});

test('a default that a schema generates is stored, so all readers get the same', async () => {
  const { cluster, settled } = await onManualClock();
  let next = 0;
  const schema = z.object({ id: z.number().default(() => ++next) });
  const keys = cluster.keys('users', { schema });
  await settled(keys.set('ann', {}));
  expect((await settled(keys.get('ann'))).content).toEqual({ id: 1 });
  expect((await settled(cluster.live('users', { schema }))).get('ann')).toEqual({ id: 1 });
});

test('a stored value that fails the schema rejects get, and has an error in a list', async () => {
  const { cluster, settled } = await onManualClock();
  await settled(cluster.keys('limits').set('free', BAD));
  const limits = cluster.keys('limits', { schema: LIMITS.zod });
  const error = { code: 'ERR_VERSION_RECORD', message: expect.stringContaining('upload.max') };
  await expect(settled(limits.get('free'))).rejects.toMatchObject(error);
  expect((await settled(limits.list().next())).value).toMatchObject({ content: undefined, error });
});

test('writes keep their order and their values while an asynchronous schema checks', async () => {
  const { clock, cluster, settled } = await onManualClock();
  const { gates, open, schema } = gated();
  const keys = () => cluster.keys('n', { schema });
  const writes = [
    keys().set('a', 100),
    keys().set('a', 101),
    keys().delete('a'),
    keys().set('a', 2),
  ];
  const outcomes = Promise.allSettled(writes);
  await clock.until(() => gates.size === 2);
  open(101);
  await clock.advance(100);
  open(100);
  const statuses = (await settled(outcomes)).map(({ status }) => status);
  expect(statuses).toEqual(['fulfilled', 'rejected', 'fulfilled', 'fulfilled']);
  const history = await settled(cluster.keys('n').history('a'));
  expect(history.map(({ content }) => content)).toEqual([2, undefined, 100]);

  const lists = cluster.keys('lists', { schema: z.array(schema) });
  const list = [2];
  const written = lists.set('b', list);
  list.push(3);
  await settled(written);
  expect((await settled(lists.get('b'))).content).toEqual([2]);
});

test('a check may await writes to its own namespace, with and without a schema', async () => {
  const { cluster, settled } = await onManualClock();
  const plain = cluster.keys('n');
  const schema = z.number().refine(async (value) => {
    await plain.get('seen');
    await plain.set('seen', value);
    if (value > 1) await checked.set('half', value / 2);
    return true;
  });
  const checked = cluster.keys('n', { schema });
  await settled(checked.set('a', 2));
  const read = async (key: string) => (await settled(plain.get(key)))?.content;
  expect([await read('a'), await read('half'), await read('seen')]).toEqual([2, 1, 1]);
});

test('the checks of two namespaces may await writes to each other', async () => {
  const { cluster, settled } = await onManualClock();
  const writingTo = (other: string) =>
    z.number().refine(async (value) => {
      await cluster.keys(other).get('seen');
      return (await cluster.keys(other).set('seen', value)).version > 0;
    });
  const left = cluster.keys('left', { schema: writingTo('right') }).set('a', 1);
  const right = cluster.keys('right', { schema: writingTo('left') }).set('a', 2);
  expect(await settled(Promise.all([left, right]))).toMatchObject([{ version: 1 }, { version: 1 }]);
});

test('a plain write from outside a running check waits for that check', async () => {
  const { clock, cluster, settled } = await onManualClock();
  const { gates, open, schema } = gated();
  const [plain, later] = [cluster.keys('n'), new AbortController()];
  let leftOver: Promise<unknown> | undefined;
  const leaving = z.number().refine(async () => {
    leftOver ??= once(later.signal, 'abort').then(() =>
      plain.set('a', 'left over by an ended check'),
    );
    return true;
  });
  await settled(cluster.keys('n', { schema: leaving }).set('b', 1));
  const writes = [cluster.keys('n', { schema }).set('a', 100), plain.set('a', 'plain'), leftOver];
  later.abort();
  await clock.until(() => gates.size === 1);
  await clock.advance(100);
  open(100);
  await settled(Promise.all(writes));
  const history = await settled(plain.history('a'));
  expect(history.map(({ content }) => content)).toEqual([
    'left over by an ended check',
    'plain',
    100,
  ]);
});

test('a check that never ends times out, and the next write is sent', async () => {
  const { cluster, settled } = await onManualClock();
  const keys = cluster.keys('n', { schema: gated().schema });
  const [stuck, next] = [keys.set('a', 100, { timeoutMs: 50 }), keys.set('a', 2)];
  const error = { code: 'ERR_TIMEOUT', outcome: 'not-applied' };
  await expect(settled(stuck)).rejects.toMatchObject(error);
  expect((await settled(next)).version).toBe(1);
});

test('a schema works with a codec, and under an index', async () => {
  const { cluster, settled } = await onManualClock();
  const schema = z.instanceof(Uint8Array).refine(({ length }) => length < 3);
  const blobs = cluster.keys('blobs', { schema, codec: byteValues() });
  await expect(blobs.set('a', Uint8Array.of(1, 2, 3))).rejects.toThrow('set blobs/a: value');
  await settled(blobs.set('a', Uint8Array.of(1)));
  expect([...(await settled(blobs.get('a'))).content]).toEqual([1]);

  const client = cluster.keys('words', { schema: z.string().transform(({ length }) => length) });
  await settled(client.set('a', 'four'));
  const index = await settled(KeyIndex.open(client, { terms: (length) => `${length} letters` }));
  expect(await settled(index.find('4 letters'))).toEqual(['a']);
  index.close();
});

test.each(Object.entries(LIMITS))(
  'live keeps the last value that passed a %s schema, and says so once',
  async (_, schema) => {
    const { clock, cluster, lines, settled } = await onManualClock();
    const plain = cluster.keys('limits');
    await settled(plain.set('free', GOOD));
    const limits = await settled(cluster.live('limits', { schema }));
    await settled(Promise.all([plain.set('free', BAD), plain.set('__proto__', BAD)]));
    await clock.advance(3000);
    expect([...limits]).toEqual([['free', FILLED]]);
    expect(Object.keys(limits.state.ignored)).toEqual(['free', '__proto__']);
    const said = lines.filter((line) => line.includes('limits/free'));
    expect(said).toEqual([expect.stringMatching(/fails its schema.*value\.upload\.max/)]);
    await settled(
      Promise.all([plain.set('free', { upload: { max: 9 } }), plain.delete('__proto__')]),
    );
    await clock.until(() => limits.state.ignored === undefined);
    expect(limits.get('free').upload.max).toBe(9);
  },
);

test('live shows transactions whole and in order while an asynchronous schema checks', async () => {
  const { clock, cluster, settled } = await onManualClock();
  const { gates, open, schema } = gated();
  const numbers = await settled(cluster.live('n', { schema }));
  const write = (key: string, text: string) => ({
    namespace: 'n',
    key,
    content: Buffer.from(text),
  });
  await settled(proposeWrites(cluster.proposer, { writes: [write('a', '2'), write('b', '100')] }));
  await settled(cluster.keys('n').set('b', 4));
  await clock.until(() => gates.size === 1);
  await clock.advance(100);
  expect(numbers.size).toBe(0);
  open(100);
  await clock.advance(100);
  expect(numbers.toJSON()).toEqual({ a: 2, b: 4 });
  await settled(cluster.keys('n').set('b', 102));
  await settled(cluster.keys('n').set('a', 6));
  await clock.until(() => numbers.get('a') === 6);
  expect(numbers.get('b')).toBe(4);
  expect(numbers.state.ignored.b.message).toContain('no result in 5000 ms');
});

test('live refuses defaults that fail the schema, and a schema that is none', async () => {
  const { cluster, settled } = await onManualClock();
  const live = cluster.live('limits', { schema: LIMITS.zod, defaults: { free: BAD } });
  await expect(settled(live)).rejects.toThrow("the default for 'free': value.upload.max");
  await expect(cluster.live('limits', { schema: {} })).rejects.toThrow('a Standard Schema');
  expect(() => cluster.keys('limits', { schema: () => true })).toThrow('a Standard Schema');
});

test('a restarted live has the last good values from its cache and defaults', async () => {
  const { clock, clusterOn, follower, settled } = await backedWorld();
  const schema = z.number().transform((euros) => euros * 100);
  const options = { schema, cache: join(tempFolder(), 'prices'), defaults: { milk: 3 } };
  const first = clusterOn(follower);
  await settled(first.keys('prices', { schema }).set('tea', 2));
  const before = await settled(first.live('prices', options));
  before.close();
  await settled(Promise.all(['tea', 'milk'].map((key) => first.keys('prices').set(key, 'free'))));
  const after = await settled(clusterOn(follower).live('prices', options));
  expect(after.toJSON()).toEqual({ milk: 300, tea: 200 });
  await clock.advance(10);
  after.close();

  const down = { propose: () => Promise.reject(new Error('down')) };
  const cutOff = clusterOn(follower, { proposer: { ...down, read: down.propose } as never });
  const cached = await settled(cutOff.live('prices', options));
  expect([cached.state.source, cached.toJSON()]).toEqual(['cache', { milk: 300, tea: 200 }]);
});

let made = 0;
const newId = () => `id-${++made}`;
const ID = z.string().default(newId);
const CENTS = z.number().transform((euros) => euros * 100);

test.each([
  [
    'a date',
    z.object({ id: ID, at: z.coerce.date().default(() => new Date()) }),
    { secret: 1 },
    { id: expect.any(String), at: expect.any(String) },
  ],
  [
    'a transformation, in each item of a list',
    z.array(z.object({ id: ID, price: CENTS })),
    [{ price: 1, secret: 1 }, { price: 2 }],
    [1, 2].map((price) => ({ id: expect.any(String), price })),
  ],
  [
    'a default that is transformed',
    z.object({ id: ID, price: z.number().default(3).pipe(CENTS) }),
    { secret: 1 },
    { id: expect.any(String) },
  ],
  [
    'a time that is given as a number',
    z.object({
      at: z
        .number()
        .default(Date.now)
        .transform((ms) => new Date(ms)),
    }),
    {},
    { at: expect.any(Number) },
  ],
  [
    'an asynchronous check, and a value that replaces a bad one',
    z.object({ id: z.string().catch(newId), price: CENTS.refine(async () => true) }),
    { id: 7, price: 1 },
    { id: expect.any(String), price: 1 },
  ],
])(
  'a generated default is stored, and a stripped field is not, beside %s',
  async (_, schema, given, stored) => {
    const { cluster, settled } = await onManualClock();
    const keys = cluster.keys('n', { schema });
    await settled(keys.set('set', given));
    await settled(cluster.transaction((tx) => tx.set(keys, 'tx', given)));
    for (const key of ['set', 'tx']) {
      expect((await settled(cluster.keys('n').get(key))).content).toEqual(stored);
      expect(await settled(keys.get(key))).toEqual(await settled(keys.get(key)));
    }
  },
);

test.each([
  z.object({ made: ID.transform((id) => `order-${id}`) }),
  z.object({ made: z.date().default(() => new Date()) }),
])('a write is refused if its default would differ at each read (%#)', async (schema) => {
  const { cluster, settled } = await onManualClock();
  await expect(settled(cluster.keys('n', { schema }).set('a', {}))).rejects.toMatchObject({
    code: 'ERR_INVALID_INPUT',
    message: expect.stringContaining('fills in value.made again at each read'),
  });
});

test('a transformation may rename fields and add functions', async () => {
  const { cluster, settled } = await onManualClock();
  const schema = z.object({ ms: z.number() }).transform(({ ms }) => ({ at: ms, show: () => ms }));
  const given = { ms: Date.now() };
  await settled(cluster.keys('n', { schema }).set('a', given));
  expect((await settled(cluster.keys('n').get('a'))).content).toEqual(given);
});

test('an asynchronous zod check that rejects leaves no promise unhandled', async () => {
  const { cluster, settled } = await onManualClock();
  let runs = 0;
  const schema = z.string().refine(() => Promise.reject(new Error(`down ${++runs}`)));
  const keys = cluster.keys('n', { schema });
  await expect(settled(keys.set('a', 'x'))).rejects.toThrow('threw: down 1');
  await settled(cluster.keys('n').set('a', 'x'));
  await expect(settled(keys.get('a'))).rejects.toMatchObject({ original: { message: 'down 2' } });
});
