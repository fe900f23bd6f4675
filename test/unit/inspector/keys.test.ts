// What the inspector sends about keys and locks, and to whom.
import { createInspector } from 'coxswain/inspector';
import { KvClient, KvMachine, proposeWrites } from 'coxswain/kv';
import { expect, onTestFinished, test } from 'vitest';
import { ask, listen, served, stream, until } from '../../support/http/served.ts';

async function inspected(options = {}) {
  const { cluster, leader } = await served();
  const keys = cluster.machine('a');
  const inspector = createInspector({ nodes: [leader], keys, ...options });
  onTestFinished(() => inspector.close());
  const { url } = await listen(inspector);
  const get = (path) => ask(url, `GET /${path}`);
  return {
    keys,
    leader,
    url,
    get,
    view: async (path) => (await get(path)).json(),
    client: (namespace) => new KvClient({ proposer: leader, namespace }),
    acquire: (lock, about) =>
      leader.propose({ type: 'acquire', lock, claim: about, about, ttlMs: 60_000, wait: true }),
  };
}

const side = { content: 'hunter2', stamp: { dot: { site: 'us@1' } } };
const conflicts = {
  async *list() {
    yield { openedAt: 0, conflict: { source: side, target: side, key: 'contested' } };
  },
};

test('the inspector sends neither values nor their checksums by default', async () => {
  const { client, get } = await inspected();
  await client('shop').set('password', 'hunter2');
  const { checksum } = await client('shop').get('password');
  for (const query of ['', '&key=password', '&key=password&from=1&to=1']) {
    const { text } = await get(`keys.json?namespace=shop${query}`);
    expect(text).toContain('"key":"password"');
    expect(text).not.toMatch(RegExp(`hunter2|${checksum}`));
  }
});

test('showValues: false also hides the values of conflicts', async () => {
  const seen = await stream((await inspected({ conflicts, showValues: false })).url, '/events');
  await until(() => expect(seen.text).toContain('contested'));
  expect(seen.text).not.toContain('hunter2');
});

test('a visitor with a list of namespaces sees no other keys, locks or conflicts', async () => {
  const namespaces = ({ headers }) => (headers.cookie ? undefined : ['shop']);
  const { acquire, client, get, url, view } = await inspected({ namespaces, conflicts });
  for (const namespace of ['shop', 'shopping']) {
    await client(namespace).set('a/b', 1);
    await acquire(`${namespace}/job`, 'me');
  }
  expect((await view('keys.json')).items).toEqual([{ name: 'shop', keys: 1 }]);
  expect((await view('locks.json')).items).toMatchObject([{ name: 'shop/job' }]);
  for (const query of ['shopping', 'shopping&key=a/b', 'shopping/a&key=b']) {
    expect((await get(`keys.json?namespace=${query}`)).status).toBe(403);
  }
  const [restricted, admin] = [
    await stream(url, '/events'),
    await stream(url, '/events', { headers: { cookie: 'any' } }),
  ];
  await until(() => expect(admin.text).toContain('contested'));
  expect(restricted.text).toMatch(/event: hello/);
  expect(restricted.text).not.toMatch(/event: report/);
});

test('internal namespaces are hidden, and keys need the token of the inspector', async () => {
  const { client, get, view } = await inspected();
  await client('.tables').set('orders/1', 1);
  expect((await view('keys.json')).items).toEqual([]);
  for (const namespace of ['.tables', '.tables/orders']) {
    expect((await get(`keys.json?namespace=${namespace}`)).status).toBe(403);
  }
  const guarded = await inspected({ access: { token: 'x'.repeat(16) } });
  for (const path of ['keys.json', 'locks.json', 'jobs.json']) {
    expect((await guarded.get(path)).status).toBe(401);
  }
});

test('the pages of namespaces and of keys list each name once, in order', async () => {
  const { leader, view } = await inspected();
  const names = Array.from({ length: 300 }, (_, at) => `n${(at * 7) % 300}`);
  const content = Buffer.from('1');
  const writes = names.flatMap((name) => [
    { namespace: name, key: 'k', content },
    { namespace: 'all', key: name, content },
  ]);
  await proposeWrites(leader, { writes });
  for (const path of ['keys.json?prefix=n', 'keys.json?namespace=all']) {
    const pages = [await view(path)];
    while (pages.at(-1).next) pages.push(await view(`${path}&after=${pages.at(-1).next}`));
    expect(pages).toHaveLength(6);
    const found = pages.flatMap(({ items }) => items.map((one) => one.name ?? one.key));
    expect(found).toEqual(names.toSorted());
  }
});

test('namespaces are counted again after a snapshot was restored', async () => {
  const { client, keys } = await inspected();
  await client('shop').set('a', 1);
  const restored = await KvMachine.create();
  await restored.restore(keys.snapshot());
  const { view } = await inspected({ keys: () => restored });
  expect((await view('keys.json')).items).toEqual([{ name: 'shop', keys: 1 }]);
});

test('a long value is cut between characters, and bytes are not sent as text', async () => {
  const { leader, view } = await inspected({ showValues: true });
  for (const content of [Buffer.from('€'.repeat(30_000)), Buffer.of(0xff)]) {
    await proposeWrites(leader, { writes: [{ namespace: 'a', key: 'k', content }] });
  }
  const { from, to } = await view('keys.json?namespace=a&key=k');
  expect(from).toMatchObject({ text: '€'.repeat(21_845), isTruncated: true, bytes: 90_000 });
  expect([to.bytes, to.text]).toEqual([1, undefined]);
});

test('a lock shows its holder and its first waiters, and counts the others', async () => {
  const { acquire, view } = await inspected();
  await Promise.all(Array.from({ length: 14 }, (_, at) => acquire('job', `worker ${at}`)));
  const [{ holders, waiters }] = (await view('locks.json')).items;
  expect(holders.shown).toMatchObject([{ about: 'worker 0', token: expect.any(Number) }]);
  expect([waiters.shown[0].about, waiters.shown.length, waiters.more]).toEqual(['worker 1', 10, 3]);
});

test.each([{ keys: {} }, { keys: null }, { showValues: 'false' }, { namespaces: ['shop'] }])(
  'createInspector refuses %j',
  (options) => {
    expect(() => createInspector({ nodes: () => [], ...options })).toThrow(Object.keys(options)[0]);
  },
);

test('the changes and the search show only the namespaces that the visitor may see', async () => {
  const { client, get, view } = await inspected({ namespaces: () => ['shop'] });
  await client('shop').set('a', 1);
  await client('workshop').set('b', 1);
  expect((await view('changes.json')).changes).toMatchObject([{ namespace: 'shop', keys: ['a'] }]);
  expect((await get('changes.json?namespace=workshop')).status).toBe(403);
  expect((await view('keys.json?search=HOP')).items).toEqual([{ name: 'shop', keys: 1 }]);
});
