import { once } from 'node:events';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import express from 'express';
import { expect, onTestFinished, test, vi } from 'vitest';
import { fetchSigned, SIGNED } from '../support/http/own-token.ts';
import {
  allReady,
  freeAddress,
  listOf,
  onManualClock,
  open,
  PATIENTLY,
} from '../support/open-cluster/members.ts';

const TOKEN = 'a-token-for-this-test';

async function serve(listener: Parameters<typeof createServer>[1]) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function answerOf(url: string, headers = {}) {
  const response = await fetchSigned(url, { headers: { connection: 'close', ...headers } });
  return `${response.status} ${await response.text()}`;
}

test('a member that starts before its peers lives, and its writes and /ready wait', async () => {
  const [member, http] = [await listOf('abc'), await freeAddress()];
  const a = await open({ ...member('a'), http });
  expect(await answerOf(`http://${http}/live`)).toBe('200 live\n');
  expect(await answerOf(`http://${http}/ready`)).toMatch(/^503 .*b at .* is silent.*c at /);
  expect(await answerOf(`http://${http}/metrics`)).toBe('200 ');
  await expect(a.keys('flags').set('beta', 1, { timeoutMs: 1 })).rejects.toMatchObject({
    code: 'ERR_NO_LEADER',
    outcome: 'not-applied',
    message: expect.stringContaining('is silent'),
  });
  const written = a.keys('flags').set('beta', 2, { timeoutMs: 50_000, reason: 'first' });
  const live = a.live('flags');
  const others = [await open(member('b')), await open(member('c'))];
  await allReady([a, ...others]);
  expect(await written).toMatchObject({ version: 1 });
  expect(await a.keys('flags').get('beta')).toMatchObject({ content: 2, reason: 'first' });
  expect((await live).state.source).toBe('cluster');
  expect(await answerOf(`http://${http}/ready`)).toBe('200 ready\n');

  // The leader hands over before its port closes.
  const leader = [a, ...others].find(({ node }) => node?.status().role === 'leader');
  await leader?.close();
  const roles = [a, ...others].map(({ node }) => node?.status().role);
  expect(roles).toContain('leader');
});

test('closing a member that waits for its peers ends every call', async () => {
  const member = await listOf('abc');
  const a = await open(member('a'));
  a.every('report', 100, () => undefined);
  const calls = [a.keys('flags').get('beta'), a.live('flags'), a.locks.acquire('x'), a.ready()];
  const codes = Promise.all(calls.map((call) => call.catch(({ code }) => code)));
  await a.close();
  expect(await codes).toEqual(Array(4).fill('ERR_CLOSED'));
  // The folder is still empty, so another list is no conflict.
  const alone = await open({ ...member('a'), members: member('a').members.slice(0, 1) });
  await alone.ready();
});

test('closing has an order, and neither a watch nor an inspector page delays it', async () => {
  const http = await freeAddress();
  const cluster = await open({ ...(await listOf('a'))('a'), http });
  const steps: string[] = [];
  const { server, url } = await serve((request, response) =>
    cluster.handler(request, response, async () => {
      response.flushHeaders();
      for await (const _ of cluster.keys('flags').watch({ prefix: '' }));
      response.end();
    }),
  );
  for (const at of [`${url}/watch`, `${url}/inspector/events`, `http://${http}/inspector/events`]) {
    const [response] = await once(get(at, { agent: false, headers: SIGNED }), 'response');
    expect(response.resume().statusCode).toBe(200);
  }
  const held = await cluster.locks.acquire('mailer');
  held.signal.addEventListener('abort', () => steps.push('lock') && void held.release());
  cluster.signal.addEventListener('abort', () => steps.push('signal') && void cluster.close());
  cluster.node?.on('closed', () => steps.push('node'));
  const live = await cluster.live('flags');
  await new Promise<void>((started) => {
    cluster.every('report', 100, async (_, { signal }) => {
      started();
      await once(signal, 'abort');
      steps.push('job');
    });
  });

  await cluster.close(async () => {
    steps.push(await answerOf(`http://${http}/ready`), await answerOf(`http://${http}/live`));
    await new Promise((resolve) => server.close(resolve));
    await cluster.keys('flags').set('last', true, { condition: held.condition });
    await expect.poll(() => live.get('last'), PATIENTLY).toBe(true);
    steps.push('drained');
  });
  expect(steps).toEqual([
    'signal',
    'job',
    '503 not ready: this member is closing\n',
    '200 live\n',
    'drained',
    'lock',
    'node',
  ]);
  await expect(cluster.closed).resolves.toBeUndefined();
  await expect(fetch(`http://${http}/live`)).rejects.toThrow();
});

test('an error of drain is thrown after everything has been closed', async () => {
  const cluster = await open({ data: ':memory:' });
  await expect(cluster.close(() => Promise.reject(new Error('stuck')))).rejects.toThrow('stuck');
  expect(cluster.node?.status().running).toBe(false);
});

test('a job that ignores its signal delays closing only for a while', async () => {
  const { clock, cluster, lines, settled } = await onManualClock();
  const work = vi.fn(() => new Promise(() => undefined));
  cluster.every('stuck', 100, work);
  await clock.until(() => work.mock.calls.length > 0);
  await settled(cluster.close());
  expect(lines.join()).toContain('closing no longer waits for a job');
});

test('a member that stops with a fault says so on stderr, and closed rejects', async () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const cluster = await open({ data: ':memory:' });
  await cluster.ready();
  const { url } = await serve(cluster.handler);
  const watched = cluster.keys('flags').watch({ prefix: '' }).next();
  // A member stops when a machine comes into force that its code lacks.
  const raised = cluster.node.propose({ type: 'raise-machines', versions: [['unknown', 1]] });
  const calls = [cluster.closed, watched, raised];
  const codes = await Promise.all(calls.map((call) => call.catch(({ code }) => code)));
  expect(codes).toEqual(Array(3).fill('ERR_VERSION_UNSUPPORTED'));
  expect(cluster.signal.reason.code).toBe('ERR_VERSION_UNSUPPORTED');
  expect(write.mock.calls.join()).toMatch(
    /coxswain: the member has stopped.*ERR_VERSION_UNSUPPORTED/,
  );
  expect(await answerOf(`${url}/live`)).toBe('503 stopped\n');
});

test('the handler serves metrics and probes under a mount path', async () => {
  const cluster = await open({ data: ':memory:' });
  const { url } = await serve(express().use('/ops', cluster.handler));
  await cluster.ready();
  expect(await answerOf(`${url}/ops/metrics`)).toMatch(/^200 # HELP coxswain_/);
  expect(await answerOf(`${url}/ops/ready?verbose`)).toBe('200 ready\n');
  expect(await answerOf(`${url}/ops/sync`)).toContain('Cannot GET');
});

test('with a token, metrics and the inspector need it, and probes do not', async () => {
  const cluster = await open({ ...(await listOf('ab'))('a'), token: TOKEN });
  const { url } = await serve(cluster.handler);
  expect(await answerOf(`${url}/metrics`)).toMatch(/^401 /);
  expect(await answerOf(`${url}/inspector/events`)).toMatch(/^401 /);
  expect(await answerOf(`${url}/metrics`, { authorization: `Bearer ${TOKEN}` })).toMatch(/^200 /);
  expect(await answerOf(`${url}/ready`)).toBe('503 not ready\n');
});

test('a site that is named later replays the first write of its cluster unchanged', async () => {
  const options = (await listOf('a'))('a');
  const first = await open(options);
  await first.keys('flags').set('beta', true);
  const written = await first.keys('flags').get('beta');
  await first.close();
  const named = await open({ ...options, site: 'eu' });
  expect(await named.keys('flags').get('beta')).toEqual(written);
});

test('two clusters of one that are given a common list both fail /ready', async () => {
  const member = await listOf('ab');
  for (const self of member('a').members) {
    const alone = await open({ ...member(self.id), members: [self] });
    await alone.ready();
    await alone.close();
  }
  for (const cluster of [await open(member('a')), await open(member('b'))]) {
    const { url } = await serve(cluster.handler);
    await expect.poll(() => answerOf(`${url}/ready`), PATIENTLY).toMatch(/^503 .*another cluster/);
  }
});

test('members need a common secret to meet, and later start alone from their disks', async () => {
  const [member, secret] = [await listOf('ab'), 'the secret of this cluster'];
  const a = await open({ ...member('a'), secret });
  const wrong = await open({ ...member('b'), secret: 'the secret of another cluster' });
  const why = () => a.ready({ timeoutMs: 1 }).catch(String);
  await expect.poll(why, PATIENTLY).toMatch(/b at .* is silent \(.*secret/);
  await wrong.close();
  const b = await open({ ...member('b'), secret: [secret, 'the next secret of this cluster'] });
  await allReady([a, b]);
  await a.keys('flags').set('beta', true);
  await a.keys('flags').get('beta');
  await Promise.all([a.close(), b.close()]);

  // Without a majority, a member starts from its disk.
  const live = await (await open({ ...member('a'), secret })).live('flags');
  expect(live.state.source).toBe('disk');
  expect(live.get('beta')).toBe(true);
});
