import { byteValues } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { onManualClock } from '../support/open-cluster/members.ts';

async function shop() {
  const world = await onManualClock();
  const { clock, cluster, settled } = world;
  const keys = cluster.keys('shop', { codec: byteValues() });
  /** Writes each text as it is. `undefined` deletes the key. */
  const write = async (key, ...texts) => {
    for (const text of texts)
      await settled(text ? keys.set(key, Buffer.from(text)) : keys.delete(key));
    await clock.advance(1);
  };
  return { ...world, write, follow: (options) => settled(cluster.live('shop', options)) };
}

test('each key has its own schema, whose default fills the key while it is missing', async () => {
  const { follow, write } = await shop();
  await write('constructor', '"unchecked"');
  const hosts = z
    .string()
    .transform(async (text) => text.split(','))
    .optional();
  const live = await follow({
    schemas: { pool: z.number().default(10), hosts, note: z.string().optional() },
  });
  const events = [];
  live.on('change', (keys) => events.push(...keys.map((key) => live.get(key))));
  expect([...live]).toEqual([
    ['pool', 10],
    ['constructor', 'unchecked'],
  ]);
  await write('hosts', '"a,b"');
  await write('pool', '10', '50', '"20"');
  expect([live.get('pool'), Object.keys(live.state.ignored)]).toEqual([50, ['pool']]);
  await write('pool', undefined);
  expect([events, live.state.ignored]).toEqual([[['a', 'b'], 50, 10], undefined]);
});

test.each([
  ['no schema', {}, 'text'],
  ['schema', { schema: z.number() }, '"20"'],
  [
    'schemas',
    { schemas: { a: z.number(), b: z.number().optional(), c: z.number().default(0) } },
    '"20"',
  ],
])(
  'with %s, a new reader finds the last good value, but no deleted one',
  async (_, options, bad) => {
    const { follow, write } = await shop();
    await write('a', '40', '50', bad, bad);
    await write('b', '50', undefined, bad);
    await write('c', bad);
    const live = await follow({ ...options, defaults: { a: 1, c: 3 } });
    expect(live.toJSON()).toEqual({ a: 50, c: 3 });
    expect(Object.keys(live.state.ignored)).toEqual(['a', 'b', 'c']);
  },
);

test('live names the mistake in its schemas, defaults or name', async () => {
  const { follow } = await shop();
  for (const [options, message] of [
    [{ schemas: { pool: 10 } }, "schemas['pool']"],
    [{ schemas: z.object({}) }, 'a schema for each key'],
    [{ schemas: {}, schema: z.number() }, 'not both'],
    [{ schemas: { pool: z.number() }, defaults: { pool: '1' } }, "the default for 'pool'"],
    [{ name: 'x'.repeat(201) }, 'name'],
  ]) {
    await expect(follow(options)).rejects.toThrow(message);
  }
});

test('live warns of an empty namespace only if other namespaces have keys', async () => {
  const { clock, cluster, follow, lines, settled, write } = await shop();
  await follow();
  await write('pool', '1');
  await follow();
  await settled(cluster.live('shpo'));
  await clock.advance(3000);
  expect(lines).toEqual(["live('shpo') finds no keys; these namespaces exist: shop {}"]);
});

test('a required key that is deleted keeps its last good value, for all readers', async () => {
  const { follow, write } = await shop();
  const options = { schemas: { max: z.number(), note: z.string().optional() } };
  await write('max', '5');
  await write('note', '"text"');
  const running = await follow(options);
  await write('max', '"many"', undefined);
  await write('note', undefined);
  const readers = [running, await follow(options)];
  for (const live of readers) {
    expect([live.toJSON(), Object.keys(live.state.ignored)]).toEqual([{ max: 5 }, ['max']]);
  }
  await write('max', '6');
  for (const live of readers) expect([live.get('max'), live.state.ignored]).toEqual([6, undefined]);
});

test.each([
  ['was never written', []],
  ['has only had a bad value', ['"many"']],
])('live needs a default to start if a required key %s', async (_, texts) => {
  const { follow, write } = await shop();
  await write('max', ...texts);
  const schemas = { max: z.number() };
  await expect(follow({ schemas })).rejects.toMatchObject({
    code: 'ERR_VERSION_RECORD',
    message: expect.stringContaining("no good value for the required 'max'"),
  });
  const live = await follow({ schemas, defaults: { max: 1 } });
  expect([live.get('max'), Object.keys(live.state.ignored)]).toEqual([1, ['max']]);
});
