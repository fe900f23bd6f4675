// Undos, imports and purges of temporary and deleted keys, through `openCluster`.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { openCluster, purge } from 'coxswain/cluster';
import { importKeys } from 'coxswain/config';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { filesWith } from '../support/disk/files-with.ts';
import { stop, until } from '../support/http/served.ts';
import { allReady, listOf, open, recordingLogger } from '../support/open-cluster/members.ts';

async function timed(settings = {}) {
  const clock = new ManualClock(Date.parse('2030-01-31T00:00:00Z'));
  const { logger } = recordingLogger();
  const cluster = await openCluster({ data: ':memory:', clock, logger, settings });
  onTestFinished(() => clock.run(cluster.close()));
  return { clock, cluster, keys: cluster.keys('shop'), run: (work) => clock.run(work) };
}

test('a plan and its undo leave out what has expired while the cluster was idle', async () => {
  const { clock, keys, run } = await timed();
  for (const key of ['gone', 'promoted']) await run(keys.set(key, 1, { ttlMs: 1000 }));
  const { revision } = await run(keys.set('permanent', 1));
  await run(keys.deletePrefix(''));
  await run(keys.set('promoted', 1));
  await clock.advance(2000);
  const changes = [
    { key: 'permanent', action: 'create' },
    { key: 'promoted', action: 'delete' },
  ];
  for (const dryRun of [true, false]) {
    const result = await run(keys.rollbackPrefix('', revision, { dryRun }));
    expect(result).toMatchObject({ created: 1, changed: 0, deleted: 1, expired: 1, changes });
  }
  expect(await run(keys.rollback('gone', 1))).toMatchObject({ version: 0, expired: true });
});

test('update and a transaction keep the deadline with keepTtl, and only then', async () => {
  const { clock, cluster, keys, run } = await timed();
  const names = ['updated', 'transacted', 'plain', 'recreated'];
  for (const key of names) await run(keys.set(key, 1, { ttlMs: 5000 }));
  const { expiresAt } = await run(keys.get('updated'));
  await clock.advance(3000);
  await run(keys.update('updated', 2, { keepTtl: true }));
  const work = (tx) => {
    tx.delete(keys, 'recreated');
    for (const key of names.slice(1)) tx.set(keys, key, 2, { keepTtl: key !== 'plain' });
  };
  await run(cluster.transaction(work));
  expect(await run(keys.get('updated'))).toMatchObject({ content: 2, expiresAt });
  await clock.advance(2500);
  const left = await run(Promise.all(names.map((key) => keys.get(key))));
  expect(left.map((version) => version?.content)).toEqual([undefined, undefined, 2, 2]);
  await expect(keys.set('a', 1, { keepTtl: true, ttlMs: 1 })).rejects.toThrow('keepTtl');
});

test('an import makes a temporary key with the same value permanent', async () => {
  const { cluster, keys, run } = await timed();
  // The clock runs on while the import loads its parser.
  await run(keys.set('a', 1, { ttlMs: 3_600_000 }));
  const file = {
    proposer: cluster.proposer,
    namespace: 'shop',
    format: 'json',
    content: '{"a":1}',
  };
  expect((await run(importKeys(file))).kept).toEqual(['a']);
  expect((await run(importKeys({ ...file, overwrite: true }))).changed).toEqual(['a']);
  expect((await run(keys.get('a'))).expiresAt).toBeUndefined();
});

test('an undo of several transactions works after others have filled the change log', async () => {
  const { cluster, keys, run } = await timed({ keepRevisions: 3500 });
  const fill = (client, count) =>
    run(Promise.all(Array.from({ length: count }, (_, at) => client.set(`k${at}`, 1))));
  await fill(keys, 1100);
  const { undoRevision } = await run(keys.deletePrefix(''));
  for (let round = 0; round < 4; round++) await fill(cluster.keys('other'), 1000);
  const result = await run(keys.rollbackPrefix('', undoRevision));
  expect(result).toMatchObject({ atomic: false, created: 1100 });
});

test("an undo restores another site's permanent key after a local lease has ended", async () => {
  const shared = { data: ':memory:', replicate: 'shop', peerSecret: 'the-secret-of-all-sites' };
  const eu = await open({ ...shared, site: 'eu', peers: [{ site: 'us' }] });
  const server = createServer(eu.handler);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => stop(server));
  const addresses = [`http://127.0.0.1:${server.address().port}`];
  const shop = (await open({ ...shared, site: 'us', peers: [{ site: 'eu', addresses }] })).keys(
    'shop',
  );
  await eu.keys('shop').set('limit', 100);
  await until(async () => expect(await shop.get('limit')).toBeDefined());
  const { revision } = await shop.get('limit');
  const lease = await shop.grant(60_000);
  await shop.set('limit', 5, { lease });
  await shop.revoke(lease);
  await shop.rollbackPrefix('', revision);
  expect((await shop.get('limit')).content).toBe(100);
});

test('a purge erases a deleted value at once, and its name when the peer has synced', async () => {
  const shared = { data: ':memory:', replicate: 'users', peerSecret: 'the-secret-of-all-sites' };
  const eu = await open({ ...shared, site: 'eu', peers: [{ site: 'us' }] });
  const server = createServer(eu.handler);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => stop(server));
  const addresses = [`http://127.0.0.1:${server.address().port}`];
  const us = await open({ ...shared, site: 'us', peers: [{ site: 'eu', addresses }] });
  const [users, flags] = [eu.keys('users'), eu.keys('flags')];
  const { revision } = await flags.set('beta', 1);
  await flags.set('beta', 2);
  await users.set('ann', '12 Elm Street');
  await until(async () => expect(await us.keys('users').get('ann')).toBeDefined());
  await stop(server);
  await users.delete('ann');

  const waiting = { tombstones: 1, waitsFor: ['us'] };
  expect(await purge(eu, { dryRun: true })).toMatchObject(waiting);
  expect(await purge(eu)).toMatchObject(waiting);
  expect(await users.history('ann')).toMatchObject([{ deleted: true }]);
  expect((await flags.rollbackPrefix('', revision)).changed).toBe(1);

  await once(server.listen(new URL(addresses[0]).port, '127.0.0.1'), 'listening');
  await until(async () => expect((await purge(eu, { dryRun: true })).waitsFor).toEqual([]));
  expect(await us.keys('users').get('ann')).toBeUndefined();
  expect(await purge(eu)).toMatchObject({ tombstones: 0, waitsFor: [] });
  expect(await users.history('ann')).toEqual([]);
});

test('a removed peer no longer holds a name in the files of any member', async () => {
  const listed = await listOf('abc');
  const site = { site: 'eu', replicate: 'users', peerSecret: 'the-secret-of-all-sites' };
  const optionsOf = (id) => ({ ...listed(id), ...site, peers: [{ site: 'us' }] });
  const all = await Promise.all([...'abc'].map((id) => open(optionsOf(id))));
  await allReady(all);
  const follower = all.find(({ node }) => node.status().role !== 'leader');
  const left = (text) => [...'abc'].flatMap((id) => filesWith(text, listed(id).data));
  await follower.keys('users').set('ann-elm', '12 Elm Street');
  await follower.keys('users').delete('ann-elm');
  expect(await purge(follower)).toMatchObject({ tombstones: 1, waitsFor: ['us'] });
  expect(left('12 Elm Street')).toEqual([]);
  expect(left('ann-elm')).not.toEqual([]);

  for (const { sync } of all) sync.removePeer('us');
  expect(await purge(follower)).toMatchObject({ tombstones: 0, waitsFor: [] });
  expect(left('ann-elm')).toEqual([]);
});
