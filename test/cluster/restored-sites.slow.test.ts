// A restored hub, and a site that was restored to a point in time, wait for their operator.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { recover } from 'coxswain/maintenance';
import { expect, test } from 'vitest';
import { start } from '../support/cli.ts';
import { GRANTS, HUB, openTill, untilState } from '../support/open-cluster/hub.ts';
import { freeAddress, open, PATIENTLY, tempFolder } from '../support/open-cluster/members.ts';
import { answerOf, mounted } from '../support/open-cluster/shared.ts';
import { expectAlert, metricsPage } from '../support/scrapes.ts';

/** A site on disk behind one URL, which outlasts its restore. */
async function served(options) {
  const root = tempFolder();
  const address = await freeAddress();
  const warnings = [];
  const logger = { debug() {}, info() {}, error() {}, warn: (_, text) => warnings.push(text) };
  const common = { ...options, members: `a=${address}`, logger };
  const backups = { folder: join(root, 'backups'), everyMs: 86_400_000, keep: 7, logEveryMs: 1000 };
  const now = { site: await open({ ...common, data: join(root, 'first'), backups }) };
  await now.site.ready();
  const url = await mounted((request, response) => now.site.handler(request, response));
  async function reopen() {
    await now.site.close();
    now.site = await open({ ...common, name: 'second', data: join(root, 'second') });
    await now.site.ready();
  }
  async function restore(from, target = {}) {
    await now.site.close();
    const member = { cluster: 'second', id: 'a', address };
    await recover(join(root, from), join(root, 'second'), { ...member, ...target });
    await reopen();
  }
  const run = (line) => start([...line.split(' '), '--url', url]).ended;
  return { now, reopen, restore, root, run, url, warnings };
}

function reasonAt(sync) {
  if (['resting', 'refused'].includes(sync.peers()[0].state)) sync.resume();
  return sync.peers()[0].reason;
}

test('a restored hub serves no device until its operator has seen their list', async () => {
  const { now, reopen, restore, root, run, url, warnings } = await served(HUB);
  const add = async (name) =>
    openTill(url, name, (await now.site.sync.devices.add(name, { grants: GRANTS })).secret);
  const [stolen, till] = [await add('stolen'), await add('till')];
  await untilState(stolen, 'current');
  await now.site.node.backup(join(root, 'file'));
  await till.keys('south.orders').set('lost', 1);
  await till.sync.waitFor('office');
  await now.site.sync.devices.remove('stolen');
  await stolen.keys('south.orders').set('forged', 1);
  await restore('file');
  await reopen();
  now.site.sync.resume();
  for (const { sync } of [stolen, till]) {
    await expect.poll(() => reasonAt(sync), PATIENTLY).toContain('office was restored, and waits');
  }
  expect(till.sync.peers()[0].state).not.toBe('refused');
  expect(warnings.join()).toContain('does not sync until an operator resumes it');
  expect(await answerOf(`${url}/metrics`)).toMatch(/^coxswain_sync_waiting.* 1$/m);
  await expectAlert('sync-waiting', metricsPage(now.site));
  expect((await run('peers')).out).toMatch(/stolen +device +waiting.*revoked devices/s);
  expect((await run('peers resume')).out).toMatch(/stolen +- +south\.\*.*Nothing was changed/s);
  expect(now.site.sync.pendingRestore).toBe('hub');
  await run('devices remove stolen');
  expect(await run('peers resume --yes')).toMatchObject({ code: 0 });
  for (const { sync } of [stolen, till]) sync.resume();
  await untilState(stolen, 'refused');
  const orders = now.site.keys('south.orders');
  await expect.poll(() => orders.get('lost'), PATIENTLY).toBeDefined();
  expect(await orders.get('forged')).toBeUndefined();
  expect(await answerOf(`${url}/metrics`)).toMatch(/^coxswain_sync_waiting.* 0$/m);
  expect(await run('peers resume')).toMatchObject({ code: 1 });
});

test('only an admin sees the peers, or ends the wait', async () => {
  const [token, writer] = ['the-token-of-the-admin', 'the-token-of-the-writer'];
  const tokens = [{ name: 'writer', may: 'write', token: writer }];
  const { url } = await served({ ...HUB, token, tokens });
  const headers = { authorization: `Bearer ${writer}`, 'content-type': 'application/json' };
  for (const init of [{}, { method: 'POST', body: '{"confirmRestore":true}' }])
    expect((await fetch(`${url}/v1/peers`, { headers, ...init })).status).toBe(403);
});

test.each([true, false])('a site waits if it went back to a point in time: %s', async (isPoint) => {
  const sync = { replicate: 'shop', peerSecret: 'the-secret-of-both-regions' };
  const us = { current: undefined };
  const usUrl = await mounted((request, response) =>
    us.current ? us.current.handler(request, response) : request.destroy(),
  );
  const eu = await served({ ...sync, site: 'eu', peers: `us=${usUrl}` });
  us.current = await open({ ...sync, data: ':memory:', site: 'us', peers: `eu=${eu.url}` });
  const read = async (site) => (await site.keys('shop').get('limit'))?.content;
  await eu.now.site.keys('shop').set('limit', 3000);
  await expect
    .poll(() => readdirSync(join(eu.root, 'backups')).join(), PATIENTLY)
    .toMatch(/\.backup/);
  await eu.now.site.node.backup(join(eu.root, 'file'));
  const { index: until } = await eu.now.site.keys('shop').set('limit', 1);
  await eu.now.site.sync.waitFor('us');
  await (isPoint ? eu.restore('backups', { until }) : eu.restore('file'));
  const { site } = eu.now;
  if (!isPoint) {
    await expect.poll(() => read(site), PATIENTLY).toBe(1);
    return expect(site.sync.confirmRestore()).rejects.toMatchObject({ code: 'ERR_CONDITION' });
  }
  await expect.poll(() => reasonAt(us.current.sync), PATIENTLY).toContain('would send back');
  await expect(site.sync.dryRun('us')).rejects.toThrow('waits for its operator');
  expect([await read(site), site.sync.peers()[0].state]).toEqual([3000, 'waiting']);
  const { out } = await eu.run('peers resume --yes');
  await expect.poll(() => read(site), PATIENTLY).toBe(1);
  const [, rollback, revision] = /npx coxswain (rollback shop --revision (\d+))/.exec(out);
  expect(await site.sync.confirmRestore()).toEqual({ revision: Number(revision) });
  expect(await eu.run(rollback)).toMatchObject({ code: 0 });
  await site.sync.waitFor('us');
  expect([await read(site), await read(us.current)]).toEqual([3000, 3000]);
});
