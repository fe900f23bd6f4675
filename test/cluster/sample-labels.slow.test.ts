// Rules and dashboards select samples by the name of their cluster.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { open } from '../support/open-cluster/members.ts';

const token = 'the-token-of-the-admin';

test("every sample of a member has its cluster's labels, also those about sites", async () => {
  const sites = {
    site: 'eu',
    peers: 'us',
    replicate: 'shop',
    peerSecret: 'the-secret-of-the-sites',
  };
  const cluster = await open({ data: ':memory:', name: 'config', token, ...sites });
  await cluster.keys('shop').set('a', 1);
  await cluster.live('shop');
  const server = createServer(cluster.handler).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const headers = { authorization: `Bearer ${token}` };
  const response = await fetch(`http://127.0.0.1:${server.address().port}/metrics`, { headers });
  const samples = (await response.text()).split('\n').filter((line) => /^coxswain_/.test(line));
  expect(samples.some((line) => line.startsWith('coxswain_sync_'))).toBe(true);
  expect(samples.filter((line) => !/cluster_name="config".*member="a"/.test(line))).toEqual([]);
});
