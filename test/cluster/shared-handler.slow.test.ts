// `cluster.handler` in a process that shares its folder, and does not run the member.
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { KvClient } from 'coxswain/kv';
import express from 'express';
import { expect, onTestFinished, test } from 'vitest';
import { SIGNED } from '../support/http/own-token.ts';
import { connected } from '../support/http/served.ts';
import { totalWith } from '../support/open-cluster/hand-written.ts';
import { freeAddress, listOf, open, PATIENTLY } from '../support/open-cluster/members.ts';
import { answerOf, holders, mounted, sharedFolder } from '../support/open-cluster/shared.ts';

const [ADMIN, READER] = ['a-token-for-this-test', 'a-token-that-only-reads'];
const TOKENS = { token: ADMIN, tokens: [{ name: 'reader', token: READER, may: 'read' }] };
const JSON_BODY = { 'content-type': 'application/json' };
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const put = (headers = {}, body = '1') => ({
  method: 'PUT',
  headers: { ...JSON_BODY, ...headers },
  body,
});

/** The same app in front of a member, and of a process that only shares a folder. */
async function pair(options, app = (handler) => handler) {
  const member = await open({ ...(await listOf('a'))('a'), ...options });
  const { join } = await sharedFolder(options);
  const [, other] = [await join(), await join()];
  await Promise.all([member.ready(), other.ready()]);
  const urls = [await mounted(app(member.handler)), await mounted(app(other.handler))];
  return async (path: string, init = {}) => {
    const [expected, found] = await Promise.all(urls.map((url) => answerOf(url + path, init)));
    const shape = (answer: string) => answer.replace(/"\w{16}"|\b\d{13}\b|\d{4}-[\d\-T:.]+Z/g, '_');
    expect(shape(found), path).toBe(shape(expected));
    return found;
  };
}

test('a caller has the same rights in every process as at a member with tokens', async () => {
  const ask = await pair({ ...TOKENS, machines: { total: totalWith() } });
  expect(await ask('/v1/keys/app/key', put())).toMatch(/^401/);
  expect(await ask('/v1/keys/app/key', put(bearer(READER)))).toMatch(/^403/);
  expect(await ask('/v1/keys/app/key', put(bearer(ADMIN)))).toMatch(/^200/);
  expect(await ask('/v1/history/app/key', { headers: bearer(READER) })).toMatch(/^200.*admin/);
  expect(await ask('/v1/keys/app/key', { headers: bearer(READER) })).toMatch(/^200/);
  expect(await ask('/v1/keys/app/key', { method: 'HEAD', headers: bearer(READER) })).toBe('200 ');
  expect(await ask('/v1/keys/.cluster/key', put(bearer(ADMIN)))).toMatch(/^403/);
  const call = { ...put(bearer(ADMIN)), method: 'POST' };
  expect(await ask('/v1/machines/total/propose', call)).toMatch(/^403/);
  expect(await ask('/v1/calls', { method: 'POST' })).toMatch(/^401/);
  expect(await ask('/metrics')).toMatch(/^401/);
  expect(await ask('/inspector/events', { headers: bearer(READER) })).toMatch(/^40/);
  for (const path of ['/live', '/ready', '/state', '/relayed', '/v1/other', '/sync/pull']) {
    await ask(path);
  }
});

test('a request from another machine stays one, also when it names another origin', async () => {
  const fromAfar = (handler) => (request, response) => {
    Object.defineProperty(request.socket, 'remoteAddress', { value: '192.0.2.7' });
    handler(request, response);
  };
  const local = { url: '/v1/status', headers: {}, connection: { remoteAddress: '127.0.0.1' } };
  const headers = { 'coxswain-request': btoa(JSON.stringify(local)) };
  const guarded = await pair(TOKENS, fromAfar);
  expect(await guarded('/v1/status', { headers: { ...headers, ...bearer(ADMIN) } })).toMatch(
    /^403.*without TLS/,
  );
});

test("a host's routes, mount path and body parsers work as with a member", async () => {
  const ask = await pair({}, (handler) =>
    express()
      .use('/raw', express.raw({ type: '*/*' }), handler)
      .use('/parsed', express.json(), handler)
      .use('/ops', handler)
      .use(handler)
      .use(async (request, response) => response.send(`host ${await text(request)}`)),
  );
  expect(await ask('/v1/keys-of-mine', put())).toBe('200 host 1');
  expect(await ask('/raw/v1/keys/app/key', put())).toMatch(/^20/);
  expect(await ask('/parsed/v1/keys/app/key', put({}, '{}'))).toMatch(/^500.*body parser/);
  expect(await ask('/ops/inspector', { redirect: 'manual' })).toMatch(/^30/);
  expect(await ask('/v1/keys/app/key', { headers: { authorization: '' } })).toMatch(/^401/);
  expect(await ask('/v1/keys/app/key', put({}, '1'.repeat(9_000_000)))).toMatch(/^413/);
  expect(await ask('/ready')).toBe('200 ready\n');
});

test('the handler works on an HTTP/2 server', async () => {
  const { join } = await sharedFolder();
  const [, other] = [await join(), await join()];
  await other.ready();
  const server = createHttp2Server(other.handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const session = connectHttp2(`http://127.0.0.1:${server.address().port}`);
  onTestFinished(() => {
    session.destroy();
    server.close();
  });
  await text(
    session
      .request({ ':method': 'PUT', ':path': '/v1/keys/app/key', ...JSON_BODY, ...SIGNED })
      .end('7'),
  );
  expect((await other.keys('app').get('key'))?.content).toBe(7);
});

test('an upload that its caller gives up writes nothing', async () => {
  const { join } = await sharedFolder();
  const [, other] = [await join(), await join()];
  await other.ready();
  let closed: Promise<unknown> | undefined;
  const url = await mounted((request, response) => {
    request.once('data', () => setImmediate(() => socket.destroy())).pause();
    closed = once(response, 'close');
    other.handler(request, response);
  });
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  const head = 'host: localhost\r\ncontent-type: application/json\r\ntransfer-encoding: chunked';
  socket.write(`PUT /v1/keys/app/key HTTP/1.1\r\n${head}\r\n\r\n2\r\n12\r\n`);
  await once(socket, 'close');
  await closed;
  await other.keys('app').set('later', 1);
  expect(await other.keys('app').get('key')).toBeUndefined();
});

test('requests and clients at a mounted handler notice nothing of a takeover', async () => {
  const { join } = await sharedFolder({ token: ADMIN });
  const [holder, front, next] = [await join(), await join(), await join()];
  await front.ready();
  const url = await mounted(front.handler);
  const client = await connected({ urls: url, token: ADMIN });
  const keys = new KvClient({ proposer: client, namespace: 'app' });
  const statuses: string[] = [];
  const ask = async (call: () => Promise<string>) => {
    for (let left = 3; left > 0; left -= Number(next.node !== undefined)) {
      statuses.push((await call()).slice(0, 2));
    }
  };
  const asking = Promise.all([
    ask(() => answerOf(`${url}/v1/keys/app/key`, put(bearer(ADMIN)))),
    ask(() => answerOf(`${url}/ready`)),
    ask(() => keys.set('other', 1).then(() => '200')),
  ]);
  await expect.poll(() => statuses.length, PATIENTLY).toBeGreaterThan(9);
  await holder.close();
  await asking;
  expect(new Set(statuses)).toEqual(new Set(['20']));
});

test('a closing process is not ready and ends its streams, while the others go on', async () => {
  const http = await freeAddress();
  const { join } = await sharedFolder({ http });
  const [holder, other] = [await join(), await join()];
  await Promise.all([holder.ready(), other.ready()]);
  const [own, others] = [await mounted(holder.handler), await mounted(other.handler)];
  const [stream] = await once(
    request(`${own}/v1/watch/app`, { headers: SIGNED }).end(),
    'response',
  );
  expect(stream.statusCode).toBe(200);
  await holder.close(async () => {
    await text(stream);
    expect(await answerOf(`${own}/ready`)).toBe('503 not ready: this process is closing\n');
    expect(await answerOf(`${own}/live`)).toBe('200 live\n');
    expect(await answerOf(`${own}/v1/status`)).toMatch(/^503/);
    await holder.keys('app').set('key', 1);
    for (const url of [others, `http://${http}`]) {
      expect(await answerOf(`${url}/ready`)).toBe('200 ready\n');
    }
  });
  expect(await answerOf(`${others}/metrics`)).toMatch(/^200 # /);
  expect(holders(other)).toEqual([true]);
  const notReady = () =>
    expect.poll(() => answerOf(`http://${http}/ready`), PATIENTLY).toMatch(/^503/);
  await other.close(notReady);
});

test('a site replicates through a takeover, and does not delay a closing server', async () => {
  const sites = { peerSecret: 'a-secret-for-this-test', replicate: 'app' };
  const { join } = await sharedFolder({ ...sites, site: 'eu', peers: 'us' });
  const [holder, front] = [await join(), await join()];
  const server = createServer(front.handler).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const peers = `eu=http://127.0.0.1:${server.address().port}`;
  const us = await open({ ...(await listOf('a'))('a'), ...sites, site: 'us', peers });
  expect([holder.sync, front.sync].map(Boolean)).toEqual([true, false]);
  const arrives = async (key: string) => {
    await front.keys('app').set(key, 1);
    await expect.poll(() => us.keys('app').get(key), PATIENTLY).toBeDefined();
  };
  await arrives('before');
  await holder.close();
  await arrives('after');
  expect(front.sync).toBeDefined();
  await front.close(() => new Promise((resolve) => server.close(resolve)));
});
