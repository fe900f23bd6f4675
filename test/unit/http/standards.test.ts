// What generic HTTP clients and proxies rely on.
import { openCluster } from 'coxswain/cluster';
import { expect, onTestFinished, test } from 'vitest';
import { closeServer, listenForHttp } from '../../../src/cluster/member/ports.ts';
import { refuseUnready } from '../../../src/http/internal.ts';
import { fetchSigned } from '../../support/http/own-token.ts';
import { ask, listen, served, stream } from '../../support/http/served.ts';

const token = '0123456789abcdef';
const EVENTS = { accept: 'text/event-stream' };
/** It has no blank line, which would dispatch an event. */
const RETRY = /^retry: 1000\n: \{"error":.*\}\n$/;

async function mounted(options = {}) {
  const cluster = await openCluster({ data: ':memory:', ...options });
  onTestFinished(() => cluster.close());
  await cluster.ready();
  return { cluster, ...(await listen(cluster.handler)) };
}

test('an EventSource is told to retry while a member is unready, full or closing', async () => {
  const { members, url } = await served({ handler: { token, maxWatchers: 2 } });
  const watch = (at, more = {}) =>
    ask(at, 'GET /v1/watch/app', { token, headers: EVENTS, ...more });
  const expectRetry = async (at, plainStatus) => {
    const { headers, status, text } = await watch(at);
    expect([status, text]).toEqual([200, expect.stringMatching(RETRY)]);
    expect(headers['content-type']).toContain('text/event-stream');
    expect((await watch(at, { headers: {} })).status).toBe(plainStatus);
  };
  await expectRetry((await listen(refuseUnready)).url, 503);
  await stream(url, '/v1/watch/app', { token });
  await expectRetry(url, 429);
  expect((await watch(url, { token: 'another-token-of-16' })).status).toBe(401);
  members.a.handler.close();
  await expectRetry(url, 503);
  expect((await ask(url, 'GET /v1/keys/app/k', { token, headers: EVENTS })).status).toBe(503);
});

test('an EventSource is told to retry while its member has no leader', async () => {
  const { cluster, members } = await served({ size: 3 });
  await cluster.stop('b');
  await cluster.stop('c');
  cluster.node('a').configure({ requestTimeoutMs: 20 });
  const { status, text } = await ask(members.a.url, 'GET /v1/watch/app', { headers: EVENTS });
  expect([status, text]).toEqual([200, expect.stringMatching(RETRY)]);
});

test('a partial upload is refused, and a 304 has no content-length', async () => {
  const { url } = await served();
  await ask(url, 'PUT /v1/keys/app/k', { body: '12345' });
  const part = { body: '45', headers: { 'content-range': 'bytes 3-4/5' } };
  expect((await ask(url, 'PUT /v1/keys/app/k', part)).status).toBe(400);
  const cached = await ask(url, 'GET /v1/keys/app/k', { headers: { 'if-none-match': '"1"' } });
  expect([cached.status, cached.headers['content-length']]).toEqual([304, undefined]);
});

test('every path that takes GET takes HEAD, and a whole URL as its target', async () => {
  const sites = { site: 'eu', peers: 'us', peerSecret: token, replicate: 'app' };
  const { cluster, url } = await mounted({ token, ...sites });
  await cluster.keys('app').set('k', 1);
  const api = ['keys/app/k', 'history/app/k', 'watch/app', 'status', 'members', 'leader', 'locks'];
  const others = ['/v1/backup', '/ready', '/metrics', '/inspector/locks.json', '/sync'];
  const headers = { 'coxswain-site': 'us' };
  for (const path of [...api.map((name) => `/v1/${name}`), ...others]) {
    for (const target of [path, url + path]) {
      const { status, text } = await ask(url, `HEAD ${target}`, { token, headers });
      expect([target, status, text]).toEqual([target, 200, '']);
    }
  }
  expect((await ask(url, 'PUT /v1/status', { token })).headers.allow).toBe('GET, HEAD');
});

test('a string from fetch has its text, and its value too if it is JSON', async () => {
  const { url } = await served();
  const stored = async (body, headers = {}) => {
    await fetchSigned(`${url}/v1/keys/app/k`, { method: 'PUT', body, headers });
    const { text, value } = (await ask(url, 'GET /v1/keys/app/k?meta')).json();
    return { text, value };
  };
  expect(await stored('false')).toEqual({ text: 'false', value: false });
  expect(await stored(' 1.10\n')).toEqual({ text: ' 1.10\n', value: 1.1 });
  expect(await stored('1', { 'content-type': 'application/json' })).toEqual({ value: 1 });
  expect(await stored('Hello')).toEqual({ text: 'Hello' });
  expect(await stored('false', { 'content-type': 'text/plain' })).toEqual({ text: 'false' });
});

test('a body that no command can hold is refused before it is parsed', async () => {
  const { url } = await served({ limits: { maxCommandBytes: 100_000 } });
  // Parsing would find that the first is not JSON.
  expect((await ask(url, 'PUT /v1/keys/app/k', { body: '['.repeat(100_001) })).status).toBe(413);
  const body = JSON.stringify('x'.repeat(99_000));
  expect((await ask(url, 'PUT /v1/keys/app/k', { body })).status).toBe(200);
});

test("a member's port keeps idle connections for longer than a load balancer does", async () => {
  const handler = (_request, response) => response.end();
  const settings = { http: { host: '127.0.0.1', port: 0 }, logger: console };
  const server = await listenForHttp(settings, { handler, upgrade() {} });
  onTestFinished(() => closeServer(server));
  const { headers } = await fetch(`http://127.0.0.1:${server.address().port}`);
  expect(headers.get('keep-alive')).toBe('timeout=75');
});
