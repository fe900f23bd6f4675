// A process that has just started knows only an old revision. Its watches must neither replay the
// history nor miss what is written while the process waits for a leader.
import { systemClock } from 'coxswain';
import { compactHistory, KvClient } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { ReplayedKeys } from '../../src/machines/hosting/core/replayed-keys.ts';
import { OWN_TOKEN as token } from '../support/http/own-token.ts';
import { listen, served, until } from '../support/http/served.ts';
import { backedWorld } from '../support/open-cluster/backends.ts';
import { allReady, listOf, open } from '../support/open-cluster/members.ts';

const ALL = { prefix: '' };
const nextKey = async (watch) => (await watch.next()).value.versions[0].key;

/** A follower that is cut off has the key `first`, lacks `second`, and opens its `Cluster`. */
async function lagging(aheadMs = 0) {
  const world = await backedWorld({ epochMs: 1_000_000 });
  const { clock, clusterOn, follower, leader, members, settled } = world;
  const writer = clusterOn(leader).keys('app');
  const write = async (key) => {
    await settled(writer.set(key, true));
    await clock.advance(61_000);
  };
  await write('first');
  members.network.isolate(follower);
  await write('second');
  const cluster = clusterOn(follower, { isCaughtUp: false }, { ms: aheadMs });
  const heal = () => members.network.heal();
  return { ...world, cluster, heal, keys: cluster.keys('app'), write };
}

test.each([false, true])('a restarted member skips its log, shared: %s', async (shared) => {
  const options = { ...(await listOf('a'))('a'), shared };
  const before = await open(options);
  await before.keys('app').set('old', true);
  await before.close();
  const keys = (await open(options)).keys('app');
  const watch = keys.watch(ALL);
  await keys.set('new', true);
  expect(await nextKey(watch)).toBe('new');
});

test('a member that restarts before its peers skips the compacted history', async () => {
  const optionsOf = await listOf('abc');
  const before = await Promise.all([...'abc'].map((id) => open(optionsOf(id))));
  await allReady(before);
  await before[0].keys('app').set('old', true);
  await compactHistory(before[0].proposer);
  await Promise.all(before.map((cluster) => cluster.close()));
  const first = await open(optionsOf('a'));
  const key = nextKey(first.keys('app').watch(ALL));
  await allReady([first, await open(optionsOf('b'))]);
  await first.keys('app').set('new', true);
  expect(await key).toBe('new');
});

test('a worker that opens in an outage reports what was written since, and no more', async () => {
  let behindMs = 100_000;
  const clock = { ...systemClock, wallMs: () => Date.now() - behindMs };
  const { cluster, leader, members } = await served({ clock });
  const writer = new KvClient({ proposer: leader, namespace: 'app' });
  let isUp = false;
  const { handler } = members[cluster.ids[0]];
  const { url } = await listen((request, response) =>
    isUp ? handler(request, response) : response.writeHead(502).end(),
  );
  await writer.set('old', true);
  behindMs = 0;
  await until(async () => {
    await new KvClient({ proposer: leader, namespace: 'clock' }).set('now', true);
    const { createdAt } = await new KvClient({ proposer: leader, namespace: 'clock' }).get('now');
    expect(createdAt).toBeGreaterThan(Date.now() - 500);
  });
  const worker = await open({ urls: [url], token });
  const key = nextKey(worker.keys('app').watch(ALL));
  await writer.set('meanwhile', true);
  isUp = true;
  expect(await key).toBe('meanwhile');
});

test.each([0, 60_000])('a watch outlasts timeouts and misses no write, %i ms ahead', async (ms) => {
  const { clock, heal, keys, settled, write } = await lagging(ms);
  const key = nextKey(keys.watch(ALL));
  await write('meanwhile');
  await clock.advance(35_000);
  heal();
  expect(await settled(key)).toBe('meanwhile');
});

test.each([
  ['get', (keys, read) => keys.get('second', read)],
  ['list', (keys, read) => Array.fromAsync(keys.list('', read))],
  ['history', (keys, read) => keys.history('second', read)],
])('a watch continues from the state of an early local %s', async (_, readOf) => {
  const { heal, keys, settled } = await lagging();
  const key = nextKey(keys.watch(ALL));
  await settled(readOf(keys, { consistency: 'local' }));
  heal();
  expect(await settled(key)).toBe('second');
});

test('a watch fails if writes since the opening were compacted', async () => {
  const { heal, keys, leader, members, settled, write } = await lagging();
  const failure = nextKey(keys.watch(ALL)).catch(({ code }) => code);
  await write('meanwhile');
  await settled(compactHistory(members.node(leader)));
  heal();
  expect(await settled(failure)).toBe('ERR_COMPACTED');
});

test('a watch that waits for a leader ends with its signal, and with the cluster', async () => {
  const { cluster, keys, settled } = await lagging();
  const stop = new AbortController();
  const [aborted, closed] = [keys.watch(ALL, { signal: stop.signal }), keys.watch(ALL)].map(
    (watch) => watch.next(),
  );
  stop.abort();
  expect(await aborted).toEqual({ done: true, value: undefined });
  await settled(cluster.close());
  expect(await settled(closed)).toEqual({ done: true, value: undefined });
});

test('a watch misses no write that its member applies between two attempts', async () => {
  const { clusterOn, leader, members, settled } = await backedWorld();
  const node = members.node(leader);
  const failure = Promise.withResolvers();
  let reads = 0;
  const proposer = {
    propose: (command) => node.propose(command),
    read: (query) => (reads++ === 0 ? failure.promise : node.read(query)),
  };
  const keys = clusterOn(leader, { proposer, isCaughtUp: false }).keys('app');
  const key = nextKey(keys.watch(ALL));
  await settled(keys.set('first', true));
  failure.reject({ code: 'ERR_TIMEOUT' });
  await settled(keys.set('second', true));
  expect(await settled(key)).toBe('first');
});

test('a watch begins at the known revision if the member refuses the query', async () => {
  const { clusterOn, leader, members, settled } = await backedWorld();
  const node = members.node(leader);
  const proposer = {
    propose: (command) => node.propose(command),
    read: (query) => node.read({ ...query, type: 'unknown' }),
  };
  const keys = clusterOn(leader, { proposer, isCaughtUp: false }).keys('app');
  const key = nextKey(keys.watch(ALL));
  await settled(keys.set('new', true));
  expect(await settled(key)).toBe('new');
});

test('a replay ends before the first entry or snapshot that was not stored', () => {
  const keys = { revision: 5 };
  const [early, late] = [new ReplayedKeys(keys), new ReplayedKeys(keys)];
  early.follow(10, 12);
  late.follow(13, 12);
  for (const index of [11, 12, 13, 14]) {
    for (const replayed of [early, late]) replayed.before(index);
    keys.revision++;
  }
  expect([early.revision, late.revision]).toEqual([7, 0]);
});
