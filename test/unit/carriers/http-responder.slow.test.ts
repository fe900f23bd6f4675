// The responses of HttpCarrier to all kinds of requests from people, proxies and other languages.
import { EventEmitter, once } from 'node:events';
import { connect } from 'node:net';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { HttpCarrier } from 'coxswain/carriers';
import { expect, test } from 'vitest';
import { curl, openCarrier, SECRET, serve } from '../../support/carriers/sites.ts';

const MIB = 1024 * 1024;
const post = (body, headers = {}) => ({ method: 'POST', body, headers });
const json = { 'content-type': 'application/json' };

async function serveUs(answer = undefined, options = {}) {
  return serve((await openCarrier('us', answer, options)).handler);
}

test.each([
  ['/sync', '{"type":"meet"}'],
  ['/sync/', '{"type":"meet"}'],
  ['/sync/pull?after=0', '{"type":"pull","after":0,"limit":1000,"wait":0}'],
  ['/sync/pull?after=3&mark=77', '{"type":"pull","after":3,"limit":1000,"wait":0,"mark":77}'],
  ['/sync/pull?keys=shop', '{"type":"list","namespace":"shop","behind":"","limit":1000}'],
  [
    '/sync/pull?keys=a%2Fb&behind=x%26y%20%C3%BC&limit=5',
    '{"type":"list","namespace":"a/b","behind":"x&y ü","limit":5}',
  ],
  ['/sync/pull?wait=25&limit=10&after=7', '{"type":"pull","after":7,"limit":10,"wait":25}'],
])('GET %s is parsed as %s', async (path, message) => {
  const { body, headers, status } = await curl(`${await serveUs()}${path}`);
  expect({ status, body: JSON.parse(body) }).toEqual({
    status: 200,
    body: { from: 'eu', message },
  });
  expect(headers).toMatchObject({
    'content-type': 'application/json',
    'coxswain-site': 'us',
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
  });
});

test.each([
  ['/sync?after=1', 'there is no parameter "after"; accepted: no parameters here'],
  ['/sync/pull', 'after is missing; accepted: a whole number from 0'],
  ['/sync/pull?keys=a&keys=b', 'keys and behind may be given once'],
  ['/sync/pull?keys=a&after=1', 'no parameter "after"; accepted: limit, keys, behind'],
  ['/sync/pull?after=', 'after is ""; accepted: a whole number from 0'],
  ['/sync/pull?after=-1', 'after is "-1"; accepted: a whole number from 0'],
  ['/sync/pull?after=1e3', 'after is "1e3"; accepted: a whole number from 0'],
  ['/sync/pull?after=9007199254740993', 'after is "9007199254740993"; accepted: a whole number fr'],
  ['/sync/pull?after=1&after=2', 'after is "1","2"; accepted: a whole number from 0'],
  ['/sync/pull?after=0&limit=0', 'limit is "0"; accepted: a whole number from 1 to 10000'],
  ['/sync/pull?after=0&limit=10001', 'limit is "10001"; accepted: a whole number from 1 to 10000'],
  ['/sync/pull?after=0&wait=26', 'wait is "26"; accepted: a whole number from 0 to 25'],
  ['/sync/pull?after=0&toString=1', 'no parameter "toString"; accepted: after, limit, wait'],
  ['/sync/pull?after=0&%0d%0a%3Cb%3E=1', 'no parameter "\\r\\n<b>"; accepted: after, limit, wait'],
])('GET %s has status 400, and the error says what is accepted', async (path, message) => {
  const { body, headers, status } = await curl(`${await serveUs()}${path}`);
  expect(status).toBe(400);
  expect(JSON.parse(body).error.message).toContain(message);
  expect(headers).toMatchObject({ ...json, 'x-content-type-options': 'nosniff' });
});

test('bytes and JSON reach the site as they were sent, at each path', async () => {
  const us = await serveUs(async (_from, message) => message);
  for (const path of ['/sync', '/sync/pull', '/sync/push']) {
    expect((await curl(us + path, post('\u0001bytes'))).body).toBe('\u0001bytes');
    const spaced = '{ "type": "push" }';
    const { body, headers } = await curl(us + path, post(`\uFEFF\n ${spaced}`, json));
    expect(body).toBe(spaced);
    expect(headers['content-type']).toBe('application/json');
  }
});

test.each([
  ['of an unknown type', post('x=1', { 'content-type': 'application/x-www-form-urlencoded' }), 415],
  ['with an unknown encoding', post('x', { 'content-encoding': 'gzip' }), 415],
  ['with damaged Brotli', post('x', { 'content-encoding': 'br' }), 400],
  ['without a body', post(''), 400],
  ['that is a list', post('[1]', json), 400],
  ['by PUT', { method: 'PUT' }, 405],
])('a request %s is refused', async (_title, sent, status) => {
  const received = await curl(`${await serveUs()}/sync`, sent);
  expect(received.status).toBe(status);
  expect(JSON.parse(received.body).error.message).toMatch(/accept|empty|damaged|not a JSON/);
});

test.each([
  ['no secret', { authorization: '' }, 401],
  ['a longer secret', { authorization: `Bearer ${SECRET}x` }, 401],
  ['a shorter secret', { authorization: `Bearer ${SECRET.slice(1)}` }, 401],
  ['another scheme', { authorization: `Basic ${SECRET}` }, 401],
  ['the name of another site', { 'coxswain-site': 'asia' }, 403],
  ['the name of this site', { 'coxswain-site': 'us' }, 403],
])('a request with %s is rejected', async (_title, headers, status) => {
  let asked = 0;
  const us = await serveUs(async () => Buffer.from(`${asked++}`), {
    secrets: { eu: SECRET, asia: 'the-secret-of-asia' },
  });
  const received = await curl(`${us}/sync`, { headers });
  expect(received.status).toBe(status);
  expect(received.headers['www-authenticate']).toBe(status === 401 ? 'Bearer' : undefined);
  expect(JSON.parse(received.body).error.code).toBe('ERR_PEER_REFUSED');
  expect(asked).toBe(0);
});

test('sites that share a secret must name themselves', async () => {
  const us = await serveUs(undefined, { secrets: { eu: SECRET, asia: SECRET } });
  expect((await curl(`${us}/sync`)).status).toBe(403);
  const { body } = await curl(`${us}/sync`, { headers: { 'coxswain-site': 'asia' } });
  expect(JSON.parse(body).from).toBe('asia');
});

test('a small request that decompresses to more than the limit is refused', async () => {
  const bomb = brotliCompressSync(Buffer.alloc(64 * MIB));
  const sent = post(bomb, { 'content-encoding': 'br' });
  expect((await curl(`${await serveUs()}/sync`, sent)).status).toBe(413);
});

test.each(['content-length: 99999999999', 'transfer-encoding: chunked'])(
  'a question that is too long is refused while it is still being sent (%s)',
  async (length) => {
    const { port } = new URL(await serveUs());
    const socket = connect(Number(port), '127.0.0.1');
    const head = ['POST /sync HTTP/1.1', 'host: us', `authorization: Bearer ${SECRET}`, length];
    socket.write(`${head.join('\r\n')}\r\n\r\n`);
    const piece = Buffer.alloc(MIB, 'x');
    const chunk = Buffer.concat([Buffer.from('100000\r\n'), piece, Buffer.from('\r\n')]);
    const more = () => socket.write(length.startsWith('t') ? chunk : piece, (e) => e ?? more());
    more();
    const [answer] = await new Promise<string[]>((resolve) => {
      socket.once('data', (bytes) => resolve([`${bytes}`]));
    });
    socket.on('error', () => undefined).destroy();
    expect(answer).toMatch(/^HTTP\/1\.1 413 /);
  },
);

test('long responses are compressed only for clients that accept Brotli', async () => {
  const long = `{${' '.repeat(5000)}}`;
  const us = await serveUs(async () => Buffer.from(long));
  for (const accepted of ['br', 'gzip, BR;q=0.5', 'gzip,br']) {
    const carrier = await openCarrier('us', async () => Buffer.from(long));
    const request = new Request('http://us/sync', {
      headers: { authorization: `Bearer ${SECRET}`, 'accept-encoding': accepted },
    });
    const response = await carrier.fetch(request);
    expect(response.headers.get('content-encoding')).toBe('br');
    expect(`${brotliDecompressSync(await response.arrayBuffer())}`).toBe(long);
  }
  for (const accepted of ['', 'gzip', 'br;q=0', 'br; q=0.0, gzip', 'brotli', '*;q=0']) {
    const { body, headers } = await curl(`${us}/sync`, {
      headers: { 'accept-encoding': accepted },
    });
    expect(headers['content-encoding']).toBeUndefined();
    expect(body).toBe(long);
  }
});

test('the handler is aborted when the client disconnects', async () => {
  const [caller, heard] = [new AbortController(), new EventEmitter()];
  const us = await serveUs((_from, _question, signal) => {
    signal.addEventListener('abort', () => heard.emit('left'));
    caller.abort();
    return new Promise(() => undefined);
  });
  const left = once(heard, 'left');
  const headers = { authorization: `Bearer ${SECRET}` };
  await expect(fetch(`${us}/sync`, { headers, signal: caller.signal })).rejects.toThrow();
  await left;
});

test('an incomplete request is dropped when its client disconnects', async () => {
  let asked = 0;
  const carrier = await openCarrier('us', async () => Buffer.from(`${asked++}`));
  const left = new EventEmitter();
  const us = await serve((request, response) => {
    response.once('close', () => setImmediate(() => left.emit('left')));
    carrier.handler(request, response);
    request.once('data', () => request.socket.destroy());
  });
  const closed = once(left, 'left');
  const socket = connect(Number(new URL(us).port), '127.0.0.1').on('error', () => undefined);
  const head = ['POST /sync HTTP/1.1', 'host: us', `authorization: Bearer ${SECRET}`];
  socket.write(`${head.join('\r\n')}\r\ncontent-length: 100\r\n\r\nhalf`);
  await closed;
  expect(asked).toBe(0);
});

test('a site that has not started yet responds with a retryable error', async () => {
  const us = await serve(new HttpCarrier({ secrets: { eu: SECRET } }).handler);
  const { body, status } = await curl(`${us}/sync`);
  expect(status).toBe(503);
  expect(JSON.parse(body).error).toMatchObject({ code: 'ERR_CLOSED', retryable: true });
});
