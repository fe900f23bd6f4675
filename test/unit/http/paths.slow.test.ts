import { once } from 'node:events';
import { connect, createServer } from 'node:http2';
import { createHandler } from 'coxswain/http';
import { KvClient } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import express from 'express';
import fastify from 'fastify';
import { expect, onTestFinished, test } from 'vitest';
import { SIGNED } from '../../support/http/own-token.ts';
import { ask, connected, listen, served, stream, until } from '../../support/http/served.ts';

const put = (url, key, body, headers) => ask(url, `PUT /v1/keys/app/${key}`, { body, headers });

test('a key comes from the raw path, is decoded once, and may have any characters', async () => {
  const { leader, url } = await served();
  const keys = new KvClient({ proposer: leader, namespace: 'app' });
  for (const [path, key] of [
    ['a//b', 'a//b'],
    ['/a/', '/a/'],
    ['%252F', '%2F'],
    ['a%2F..%2Fb', 'a/../b'],
    ['a+b%20%C3%A9', 'a+b é'],
  ]) {
    expect((await put(url, path, '1')).status).toBe(200);
    expect((await keys.get(key)).content).toBe(1);
    expect((await ask(url, `GET /v1/keys/app/${path}?meta`)).json().key).toBe(key);
  }
  for (const path of ['a/%2e%2e/%2e%2e/secret/k', '../k', '.', '100%', '', 'k?resaon=x']) {
    expect((await put(url, path, '1')).status, path).toBe(400);
  }
  expect((await ask(url, 'GET /v1/keys/.sync%2Fa/b')).status).toBe(400);
});

test('a DELETE without a key is refused, and deletes nothing', async () => {
  const { url } = await served();
  await ask(url, 'PUT /v1/keys/app/k', { body: '1' });
  expect((await ask(url, 'DELETE /v1/keys/app/')).status).toBe(400);
  expect((await ask(url, 'GET /v1/keys/app/k')).status).toBe(200);
});

test('a long number keeps its digits in a read, a list, the history and a watch', async () => {
  const { url } = await served();
  await put(url, 'k', '\ufeff{\r\n"id": 1795292668348461057\n}\n');
  for (const path of ['keys/app/k', 'keys/app/', 'history/app/k']) {
    expect((await ask(url, `GET /v1/${path}`)).text).toContain('1795292668348461057');
  }
  const watch = await stream(url, '/v1/watch/app?after=0');
  await until(() => expect(watch.text).toMatch(/data: .*1795292668348461057.*\}\]\}\n/));
});

test('contents that are not JSON need a type, and come back as they were', async () => {
  const { url } = await served();
  expect((await put(url, 'k', 'hello')).status).toBe(400);
  await put(url, 'bytes', Buffer.of(255, 0), { 'content-type': 'image/png' });
  await put(url, 'empty', '', { 'content-type': 'text/html' });
  expect((await ask(url, 'GET /v1/keys/app/bytes')).bytes).toEqual(Buffer.of(255, 0));
  expect(await ask(url, 'GET /v1/keys/app/empty')).toMatchObject({
    status: 200,
    text: '',
    headers: { 'content-security-policy': expect.stringContaining('sandbox') },
  });
  expect((await ask(url, 'GET /v1/keys/app')).json().keys).toMatchObject([
    { base64: '/wA=' },
    { text: '' },
  ]);
});

test('preconditions hold or fail with 412, and one that cannot be read is refused', async () => {
  const { url } = await served();
  const { etag } = (await put(url, 'k', '1', { 'if-none-match': '*' })).headers;
  expect(
    (await ask(url, 'GET /v1/keys/app/k', { headers: { 'if-none-match': etag } })).status,
  ).toBe(304);
  expect((await put(url, 'k', '2', { 'if-none-match': '*' })).status).toBe(412);
  expect((await put(url, 'k', '2', { 'if-match': '' })).status).toBe(400);
  expect((await put(url, 'k', '2', { 'if-match': etag })).status).toBe(200);
  expect((await put(url, 'k', '3', { 'if-match': etag })).json().error).toMatchObject({
    code: 'ERR_CONDITION',
    outcome: 'not-applied',
    retryable: false,
  });
  expect((await ask(url, 'DELETE /v1/keys/app/missing')).status).toBe(404);
});

test('a stream resumes by id, resets a lost position, and has a comment every 15 s', async () => {
  const clock = new ManualClock();
  const { leader, members, url } = await served({ handler: { clock } });
  for (const value of '123') await put(url, 'k', value);
  await leader.propose({ type: 'compact', revision: 2 });
  const from = (id) => stream(url, '/v1/watch/app?after=0', { headers: { 'last-event-id': id } });
  const resumed = await from(`${leader.status().cluster}:2`);
  await until(() =>
    expect(resumed.events()).toMatchObject([{ event: 'ready' }, { keys: [{ value: 3 }] }]),
  );
  for (const id of ['1', '99', '0123456789abcdef:2']) {
    const lost = await from(id);
    await until(() => expect(lost.events().at(-1)).toMatchObject({ event: 'reset', revision: 3 }));
  }
  await clock.advance(15_000);
  await until(() => expect(resumed.text).toContain(': alive'));
  members.a.handler.close();
  await until(() => expect(resumed.response.complete).toBe(true));
});

test('a stream that is not read queues nothing, and later gets every change', async () => {
  const { leader, members, url } = await served();
  const connection = once(members.a.server, 'connection');
  const watch = await stream(url, '/v1/watch/app');
  const [socket] = await connection;
  watch.response.pause();
  const keys = new KvClient({ proposer: leader, namespace: 'app' });
  for (let at = 0; at < 40; at++) await keys.set(`k${at}`, 'x'.repeat(500_000));
  expect(socket.writableLength).toBeLessThan(1_500_000);
  watch.response.resume();
  await until(() => expect(watch.text.length).toBeGreaterThan(40 * 500_000));
});

test('bodies and watchers are limited, and a watcher that leaves makes room', async () => {
  const token = '0123456789abcdef';
  const { url } = await served({ handler: { token, maxWatchers: 2 } });
  const headers = { 'content-length': 5e9, 'content-type': 'application/vnd.coxswain.calls' };
  for (const line of ['PUT /v1/keys/app/k', 'POST /v1/calls']) {
    expect((await ask(url, line, { token, headers })).status).toBe(413);
  }
  const statusOfWatch = async () =>
    (await stream(url, '/v1/watch/app', { token })).response.statusCode;
  const first = await stream(url, '/v1/watch/app', { token });
  expect(await statusOfWatch()).toBe(429);
  first.response.destroy();
  await until(async () => expect(await statusOfWatch()).toBe(200));
});

test('operators move leadership and change members, and followers name the leader', async () => {
  const { cluster, leader, members } = await served({ size: 3 });
  const to = cluster.ids.find((id) => id !== leader.id);
  const body = JSON.stringify({ to });
  await cluster.node(to).waitFor('leader');
  expect((await ask(members[to].url, 'POST /v1/leader', { body })).json().error).toMatchObject({
    code: 'ERR_NOT_LEADER',
    leader: leader.id,
  });
  expect((await ask(members[leader.id].url, 'POST /v1/leader', { body })).status).toBe(200);
  const change = { body: JSON.stringify({ demote: [leader.id] }) };
  await until(async () =>
    expect((await ask(members[to].url, 'POST /v1/members', change)).status).toBe(200),
  );
  expect(cluster.node(to).status().learners).toEqual([leader.id]);
});

test('the handler mounts into Express, Fastify and node:http2', async () => {
  const { cluster, leader } = await served();
  const handler = createHandler({ node: leader, machine: cluster.machine('a') });
  const app = express()
    .use('/config', handler)
    .use('/v1', handler)
    .use('/late', express.json(), handler);
  const { url } = await listen(app);
  const other = fastify({ forceCloseConnections: true }).addHook(
    'onRequest',
    (request, reply, done) => handler(request.raw, reply.raw, done),
  );
  onTestFinished(() => other.close());
  for (const urls of [`${url}/config`, url, await other.listen({ host: '127.0.0.1', port: 0 })]) {
    await new KvClient({ proposer: await connected({ urls }), namespace: 'app' }).set('k', 1);
  }
  const late = await ask(url, 'PUT /late/v1/keys/app/k', {
    body: '{}',
    headers: { 'content-type': 'application/json' },
  });
  expect(late.text).toContain('mount the handler before it');
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const session = connect(`http://127.0.0.1:${server.address().port}`);
  const events = session.request({ ':path': '/v1/watch/app?after=2', ...SIGNED });
  let text = '';
  events.on('data', (chunk) => {
    text += chunk;
  });
  await until(() => expect(text).toContain('"version":3'));
  session.destroy();
  server.close();
});
