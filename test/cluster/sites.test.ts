// `cluster.sync` of `openCluster`, with real members.
import { RaftNode } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freeAddress, listOf, open } from '../support/open-cluster/members.ts';

const SITES = { peerSecret: 'a-secret-for-this-test', replicate: 'app' };

test('waits for peers work right after openCluster, and no site needs a lease', async () => {
  const whileLeader = vi.spyOn(RaftNode.prototype, 'whileLeader');
  onTestFinished(() => whileLeader.mockRestore());
  const http = await freeAddress();
  await open({ ...(await listOf('a'))('a'), ...SITES, site: 'eu', peers: 'us', http });
  const peers = `eu=http://${http}`;
  const us = await open({ ...(await listOf('a'))('a'), ...SITES, site: 'us', peers });
  const waits = await Promise.all([us.sync?.waitForAll(), us.sync?.waitFor('eu')]);
  expect(waits).toMatchObject([[{ site: 'eu' }], { site: 'eu' }]);
  await us.keys('app').set('k', 1);
  await us.sync?.waitForAll();
  expect(whileLeader).not.toHaveBeenCalled();
});

test('a wait for peers on a member without a majority ends by timeout or close', async () => {
  const list = await listOf('abc');
  const cluster = await open({ ...list('a'), ...SITES, site: 'eu', peers: 'us' });
  await expect(cluster.sync?.waitForAll({}, { timeoutMs: 1 })).rejects.toMatchObject({
    code: 'ERR_TIMEOUT',
    message: expect.stringContaining('did not become ready'),
  });
  await expect(cluster.sync?.waitFor('ap')).rejects.toThrow("there is no peer 'ap'");
  const failure = cluster.sync?.waitForAll().catch((error: unknown) => error);
  await cluster.close();
  expect(await failure).toMatchObject({ code: 'ERR_CLOSED' });
});
