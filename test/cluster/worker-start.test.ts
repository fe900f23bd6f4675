// A worker's watches begin at the revision that it knows, so it learns the revision as it opens.
import { expect, onTestFinished, test } from 'vitest';
import { checkWorkerOptions } from '../../src/cluster/options/check-options.ts';
import { WorkerBackend } from '../../src/cluster/worker/worker-backend.ts';
import { silentLogger as logger } from '../../src/host/index.ts';
import { KvClient } from '../../src/kv/index.ts';
import { ManualClock } from '../../src/testkit/index.ts';
import { OWN_TOKEN as token } from '../support/http/own-token.ts';
import { listen, served, until } from '../support/http/served.ts';
import { freeAddress } from '../support/open-cluster/members.ts';

const silent = async () => (await listen(() => undefined)).url;
const down = async () => `http://${await freeAddress()}`;
const write = (proposer) => new KvClient({ proposer, namespace: 'flags' }).set('beta', true);

/** The first request reaches a member that is restarting. */
async function balanced({ handler }) {
  let count = 0;
  const balance = (request, response) =>
    count++ === 0 ? response.writeHead(502).end() : handler(request, response);
  return (await listen(balance)).url;
}

/** The revision of a worker that has just opened. Only `ms` pass for its connection. */
async function revisionAtStart(urls, ms = 0) {
  const clock = new ManualClock();
  const settings = checkWorkerOptions({ urls, token, logger }, {});
  const opened = WorkerBackend.open(settings, { clock });
  await clock.advance(ms);
  const worker = await opened;
  onTestFinished(() => worker.close());
  return worker.feed.revision;
}

test.each([
  ['one member', async ({ url }) => [url], 0],
  ['two members that are down', async ({ url }) => [await down(), await down(), url], 0],
  ['a silent member', async ({ url }) => [await silent(), url], 200],
  ['a load balancer', async (member) => [await balanced(member)], 0],
])('a worker knows the revision, with %s', async (_, urlsOf, ms) => {
  const { cluster, leader, members } = await served();
  await write(leader);
  expect(await revisionAtStart(await urlsOf(members[cluster.ids[0]]), ms)).toBe(1);
});

test('a worker asks the next member if the first is cut off', async () => {
  const { cluster, leader, members } = await served({ size: 3 });
  const cutOff = cluster.ids.find((id) => id !== leader.status().id);
  const others = cluster.ids.filter((id) => id !== cutOff);
  cluster.network.isolate(cutOff);
  await until(() => expect(cluster.node(cutOff).status().leader).toBeUndefined());
  await write(cluster.node(others[0]));
  await until(() => expect(others.map((id) => cluster.machine(id).revision)).toEqual([1, 1]));
  const urls = [cutOff, ...others].map((id) => members[id].url);
  expect(await revisionAtStart(urls)).toBe(1);
});

test('a worker opens at once if no member listens', async () => {
  expect(await revisionAtStart([await down(), await down()])).toBe(0);
});

test('a worker opens after a second if its member is silent', async () => {
  expect(await revisionAtStart([await silent()], 1000)).toBe(0);
});
