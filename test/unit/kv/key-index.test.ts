import { openCluster } from 'coxswain/cluster';
import { KeyIndex, KvClient } from 'coxswain/kv';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createPrng, nextFloat } from '../../../src/lib/prng.ts';
import { connected, served } from '../../support/http/served.ts';
import { proposerOf, setUp } from '../../support/kv/proposer.ts';

const terms = (value) => value;

async function indexed(options = {}, settings = {}) {
  const { client, kv } = await setUp(settings);
  await client.set('ann', 'Oslo');
  return { client, kv, index: await KeyIndex.open(client, { terms, ...options }) };
}

test('an index has the present keys, and each write as soon as it is acknowledged', async () => {
  const { client, index } = await indexed();
  await client.set('bob', ['Oslo', 'Oslo', null]);
  expect(await index.find('Oslo')).toEqual(['ann', 'bob']);
  await client.set('ann', ['Rome', 'Oslo']);
  await client.set('bob', null);
  expect(await index.find('Oslo')).toEqual(['ann']);
  await client.delete('ann');
  expect(await index.range()).toEqual([]);
});

test('a query does not wait for writes to other namespaces, also after compaction', async () => {
  const { index, kv } = await indexed();
  const other = new KvClient({ proposer: proposerOf(kv), namespace: 'other' });
  for (const value of [1, 2, 3]) await other.set('k', value);
  kv.apply({ type: 'compact', revision: kv.machine.revision });
  expect(await index.find('Oslo', { timeoutMs: 5000 })).toEqual(['ann']);
});

test('an index whose next changes were compacted is built again', async () => {
  const { index, kv } = await indexed();
  kv.write([{ key: 'ann', delete: true }]);
  for (const city of ['"Rome"', '"Oslo"']) kv.set('bob', city);
  kv.apply({ type: 'compact', revision: kv.machine.revision });
  expect(await index.range()).toEqual([{ term: 'Oslo', key: 'bob' }]);
});

test('a value that cannot be indexed is reported, and loses its old terms', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const { client, index, kv } = await indexed({ terms: (value) => value.valueOf() });
  await client.set('ann', 5);
  await client.set('bob', null);
  kv.set('cat', 'not JSON');
  await client.set('dan', 'Oslo');
  expect(await index.find('Oslo')).toEqual(['dan']);
  expect([...index.skipped.keys()]).toEqual(['ann', 'bob', 'cat']);
  expect(index.skipped.get('ann')?.message).toMatch(/terms is 5; accepted: a string/);
  expect(warn).toHaveBeenCalledOnce();
  await client.set('ann', 'Oslo');
  await client.delete('bob');
  expect(await index.find('Oslo')).toEqual(['ann', 'dan']);
  expect([...index.skipped.keys()]).toEqual(['cat']);
});

test('random writes of odd terms give the ranges and pages of a sorted list', async () => {
  const { client, index } = await indexed({ prefix: 'k' });
  const prng = createPrng(7);
  const pick = (list) => list[Math.floor(nextFloat(prng) * list.length)];
  const TERMS = ['', 'a', 'a\0', 'a\0\0b', 'a\x01', 'ab', 'b', '__proto__', '😀'];
  const model = new Map<string, string[]>();
  const compare = (a, b) => Number(a > b) - Number(a < b);
  for (let step = 0; step < 300; step++) {
    const key = pick(['k', 'ka', 'kb', 'kc', 'k/d']);
    model.set(key, [pick(TERMS), pick(TERMS), pick(TERMS)].slice(pick([0, 1, 2, 3])));
    await client.set(key, model.get(key));
    const all = [...model].flatMap(([key, own]) =>
      [...new Set(own)].map((term) => ({ term, key })),
    );
    all.sort((a, b) => compare(a.term, b.term) || compare(a.key, b.key));
    const [prefix, from, before] = [pick(['', '', 'a']), pick(TERMS), pick([undefined, 'ab'])];
    const pages: unknown[] = [];
    for (let size = -1; size < pages.length;) {
      size = pages.length;
      pages.push(
        ...(await index.range({
          prefix,
          from,
          ...(before && { before }),
          after: pages.at(-1),
          limit: 2,
        })),
      );
    }
    const fits = (term) => term.startsWith(prefix) && term >= from && !(term >= before);
    expect(pages).toEqual(all.filter(({ term }) => fits(term)));
    const keys = all.filter(({ key, term }) => term === from && key > 'ka').map(({ key }) => key);
    expect(await index.find(from, { after: 'ka' })).toEqual(keys);
  }
});

test('on a client, an index includes the writes of others, whatever else is written', async () => {
  const { leader, url } = await served();
  const proposer = await connected({ urls: url });
  const remote = new KvClient({ proposer, machine: proposer.feed, namespace: 'users' });
  const index = await KeyIndex.open(remote, { terms });
  for (const key of ['a', 'b', 'c']) {
    await new KvClient({ proposer: leader, namespace: 'users' }).set(key, key);
    expect(await index.find(key)).toEqual([key]);
    await new KvClient({ proposer: leader, namespace: 'other' }).set(key, key);
    // An idle poll would report the revision only after four seconds.
    expect(await index.find(key, { timeoutMs: 3000 })).toEqual([key]);
  }
});

test('queries reject once the index or its cluster is closed', async () => {
  const cluster = await openCluster({ data: ':memory:' });
  const first = await KeyIndex.open(cluster.keys('users'), { terms });
  const second = await KeyIndex.open(cluster.keys('users'), { terms });
  first.close();
  await expect(first.find('a')).rejects.toThrow('the index was closed');
  expect(await second.find('a')).toEqual([]);
  await cluster.close();
  await expect(second.range()).rejects.toMatchObject({ code: 'ERR_CLOSED' });
});

test('wrong arguments of an index are refused by name', async () => {
  const { client, index, kv } = await indexed();
  const blind = new KvClient({ proposer: proposerOf(kv), namespace: 'n' });
  await expect(KeyIndex.open(blind, { terms })).rejects.toThrow(/give 'machine'/);
  await expect(KeyIndex.open('users', { terms })).rejects.toThrow(/accepted: a KvClient/);
  await expect(KeyIndex.open(client, {})).rejects.toThrow(/terms is undefined/);
  await expect(index.find(5)).rejects.toThrow(/term is 5/);
  await expect(index.range({ after: 'ann' })).rejects.toThrow(/{ term, key }/);
});

test('a query of an index does not scan the deleted keys of its namespace', async () => {
  const { client, index } = await indexed();
  const read = vi.spyOn(client.proposer, 'read');
  await index.find('a');
  // A list walks over deleted keys until it finds a present one, even with the limit 0.
  expect(read.mock.calls.map(([query]) => query.type)).toEqual(['get']);
});
