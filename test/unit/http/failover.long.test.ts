import { connect } from 'coxswain/client';
import { KvClient } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { connected, listen, served, stream, until } from '../../support/http/served.ts';

const keysOf = (client) =>
  new KvClient({ proposer: client, machine: client.feed, namespace: 'app' });
const nextValues = async (watch) =>
  (await watch.next()).value.versions.map(({ content }) => content);

test('a watch leaves a member that is cut off, and misses nothing', async () => {
  const { cluster, leader, members, urls } = await served({ size: 3 });
  const keys = keysOf(await connected({ urls: [members[leader.id].url, ...urls] }));
  const next = nextValues(keys.watch({ key: 'k' }));
  const others = cluster.ids.filter((id) => id !== leader.id);
  cluster.network.isolate(leader.id);
  await until(() =>
    new KvClient({ proposer: cluster.node(others[0]), namespace: 'app' }).set('k', 1, {
      timeoutMs: 500,
    }),
  );
  expect(await next).toEqual([1]);
});

test('connect skips a silent member, and says so when no URL leads to a member', async () => {
  const { url } = await served();
  const [silent, other] = [
    await listen(() => undefined),
    await listen((_, response) => response.writeHead(404).end()),
  ];
  await connected({ urls: [silent.url, other.url, url] });
  await expect(connect({ urls: other.url })).rejects.toThrow(
    /status 404; check that this is the URL/,
  );
});

test('a watch on a member that is repaired by a snapshot gets the changes it missed', async () => {
  const { cluster, leader, members } = await served({ size: 3, snapshot: { keepEntries: 0 } });
  const behind = cluster.ids.find((id) => id !== leader.id);
  const watch = await stream(members[behind].url, '/v1/watch/app');
  cluster.network.isolate(behind);
  const keys = new KvClient({ proposer: leader, namespace: 'app' });
  for (const value of [1, 2, 3]) await keys.set('k', value);
  await leader.takeSnapshot();
  // This position is ahead of the member, but not of the cluster.
  const ahead = stream(members[behind].url, '/v1/watch/app?after=2');
  cluster.network.heal();
  const revisionsOf = (seen) => seen.events().map(({ event, revision }) => `${event} ${revision}`);
  await until(() =>
    expect(revisionsOf(watch)).toEqual(['ready 0', 'change 1', 'change 2', 'change 3']),
  );
  await until(async () => expect(revisionsOf(await ahead)).toEqual(['ready 2', 'change 3']));
});
