// The outcomes of an HTTP request to another site: its response, its error, or an error that names
// the other server at that address.
import { inspect } from 'node:util';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { askUs, openCarrier, SECRET, serve } from '../../support/carriers/sites.ts';

const MIB = 1024 * 1024;
const page = '<html><h1>502 Bad Gateway</h1></html>';

/** A site `us` that gives this response to every request. */
function fakeUs(status, headers, body = '') {
  return serve((request, response) => {
    request.resume();
    response.writeHead(status, headers).end(body);
  });
}

test('the requesting site is identified by its secret', async () => {
  const eu = await openCarrier('eu');
  const address = await serve((await openCarrier('us')).handler);
  expect(JSON.parse(await askUs(eu, address))).toEqual({ from: 'eu', message: 'question' });
});

test('a response in many small pieces arrives whole', async () => {
  const eu = await openCarrier('eu');
  const address = await serve((request, response) => {
    request.resume();
    response.writeHead(200, { 'coxswain-site': 'us' });
    const write = (left) => {
      if (left === 0) response.end();
      else response.write(`${left % 10}`, () => write(left - 1));
    };
    write(500);
  });
  expect(await askUs(eu, address)).toBe('0987654321'.repeat(50).slice(0, 500));
});

test.each([
  ['an error page', 502, { 'content-type': 'text/html', 'retry-after': '3' }, page, 3000],
  ['a login page', 200, { 'content-type': 'text/html' }, page, undefined],
  ['somebody else who speaks JSON', 500, { 'content-type': 'application/json' }, '{"error":"x"}'],
  ['a page without end', 503, { 'content-type': 'text/html' }, 'x'.repeat(MIB), undefined],
  ['an error without words', 500, {}, '', undefined],
])('%s instead of a response is a transport error', async (...row) => {
  const [, status, headers, body, retryAfterMs] = row;
  const address = await fakeUs(status, headers, body);
  const error = await askUs(await openCarrier('eu'), address).catch((reason) => reason);
  expect(error).toMatchObject({ code: 'ERR_TRANSPORT', retryable: true, retryAfterMs });
  expect(error.message).toContain(`${address}/sync responded with status ${status} `);
});

test('a proxy that refuses a long request is reported as such, so that less is sent', async () => {
  const address = await fakeUs(413, { 'content-type': 'text/html' }, page);
  const refusal = { code: 'ERR_COMMAND_TOO_LARGE', message: expect.stringContaining('a proxy') };
  await expect(askUs(await openCarrier('eu'), address)).rejects.toMatchObject(refusal);
});

test('the time of retry-after may be a date by the clock of the other side', async () => {
  const headers = {
    date: 'Sat, 01 Jan 2000 00:00:00 GMT',
    'retry-after': 'Sat, 01 Jan 2000 00:00:20 GMT',
  };
  const asked = askUs(await openCarrier('eu'), await fakeUs(503, headers));
  await expect(asked).rejects.toMatchObject({ retryAfterMs: 20_000 });
});

test('a response from another site than the requested one is refused', async () => {
  const eu = await openCarrier('eu');
  const asia = await openCarrier('asia', undefined, { secrets: { eu: SECRET } });
  const refusal = { code: 'ERR_PEER_REFUSED', message: expect.stringContaining('"asia", not of') };
  await expect(askUs(eu, await serve(asia.handler))).rejects.toMatchObject(refusal);
});

test('a site that calls its own address by mistake is refused', async () => {
  const secrets = { eu: SECRET, us: SECRET };
  let asked = 0;
  const eu = await openCarrier('eu', async () => Buffer.from(`${asked++}`), { secrets });
  const address = await serve(eu.handler);
  await expect(askUs(eu, address)).rejects.toMatchObject({ code: 'ERR_PEER_REFUSED' });
  expect(asked).toBe(0);
});

test('a wrong secret is refused, and is in no error', async () => {
  const secrets = { us: 'another-secret-of-another-length' };
  const eu = await openCarrier('eu', undefined, { secrets });
  const address = await serve((await openCarrier('us')).handler);
  const error = await askUs(eu, address).catch((reason) => reason);
  expect(error.code).toBe('ERR_PEER_REFUSED');
  expect(inspect([error, eu], { depth: 20, showHidden: true })).not.toContain('another-secret');
});

test.each([
  ['br', brotliCompressSync],
  ['gzip', gzipSync],
])('a refusal that a proxy has compressed with %s keeps its code', async (encoding, compress) => {
  const error = { code: 'ERR_PEER_REFUSED', message: 'the secret is unknown', retryable: false };
  const headers = { 'coxswain-site': 'us', 'content-encoding': encoding };
  const address = await fakeUs(401, headers, compress(JSON.stringify({ error })));
  await expect(askUs(await openCarrier('eu'), address)).rejects.toMatchObject(error);
});

test('a long request in JSON is sent as bytes, which body parsers leave alone', async () => {
  const us = await openCarrier('us');
  const address = await serve((request, response) => {
    if (request.headers['content-type'] === 'application/json') response.writeHead(415).end();
    else us.handler(request, response);
  });
  const message = JSON.stringify({ prefixes: Array.from({ length: 500 }, () => 'flag.') });
  const answer = await askUs(await openCarrier('eu'), address, message);
  expect(JSON.parse(answer)).toEqual({ from: 'eu', message });
});

test('redirects are not followed, because the secret would go with them', async () => {
  let arrived = 0;
  const elsewhere = await serve((_request, response) => {
    arrived++;
    response.end();
  });
  const address = await fakeUs(307, { location: `${elsewhere}/login` });
  for (const options of [{}, { fetch }]) {
    const eu = await openCarrier('eu', undefined, options);
    const refusal = {
      code: 'ERR_TRANSPORT',
      message: expect.stringContaining(`${elsewhere}/login`),
    };
    await expect(askUs(eu, address)).rejects.toMatchObject(refusal);
  }
  expect(arrived).toBe(0);
});

test('a small response that decompresses to more than the limit is refused', async () => {
  const headers = { 'coxswain-site': 'us', 'content-encoding': 'br' };
  const address = await fakeUs(200, headers, brotliCompressSync(Buffer.alloc(9 * MIB)));
  for (const options of [{}, { fetch }]) {
    const eu = await openCarrier('eu', undefined, options);
    await expect(askUs(eu, address)).rejects.toMatchObject({ code: 'ERR_COMMAND_TOO_LARGE' });
  }
});

test('an endless response is refused when it passes the limit', async () => {
  const address = await serve((request, response) => {
    request.resume();
    response.writeHead(200, { 'coxswain-site': 'us' });
    const more = () => response.write(Buffer.alloc(MIB), (error) => error ?? more());
    more();
  });
  const asked = askUs(await openCarrier('eu'), address);
  await expect(asked).rejects.toMatchObject({ code: 'ERR_COMMAND_TOO_LARGE' });
});

test('a damaged response, and one that is cut off, are transport errors', async () => {
  const eu = await openCarrier('eu');
  const headers = { 'coxswain-site': 'us', 'content-encoding': 'br' };
  const damaged = await fakeUs(200, headers, 'this is not Brotli');
  const cut = await serve((request, response) => {
    request.resume();
    response.writeHead(200, { 'coxswain-site': 'us', 'content-length': '100' });
    response.write('half', () => response.destroy());
  });
  for (const address of [damaged, cut]) {
    const loss = { code: 'ERR_TRANSPORT', retryable: true };
    await expect(askUs(eu, address)).rejects.toMatchObject(loss);
  }
});

test('an address that hangs up is named in the error', async () => {
  const address = await serve((request) => void request.socket.destroy());
  for (const options of [{}, { fetch }]) {
    const error = await askUs(await openCarrier('eu', undefined, options), address).catch(
      (reason) => reason,
    );
    expect(error).toMatchObject({ code: 'ERR_TRANSPORT', retryable: true });
    expect(error.message).toMatch(/^no response from http:\/\/127.0.0.1:\d+\/sync: .{5,}/);
  }
});

test('a request that meets a connection just as it is closed is sent again', async () => {
  const us = await openCarrier('us');
  const used = new WeakSet();
  const address = await serve((request, response) => {
    if (used.has(request.socket)) return void request.socket.destroy();
    used.add(request.socket);
    us.handler(request, response);
  });
  const eu = await openCarrier('eu');
  await Promise.all([askUs(eu, address), askUs(eu, address), askUs(eu, address)]);
  for (let times = 0; times < 5; times++) await askUs(eu, address);
});

test('a request over the limit is refused before anything is sent', async () => {
  let calls = 0;
  const eu = await openCarrier('eu', undefined, { fetch: async () => new Response(`${calls++}`) });
  const asked = askUs(eu, 'https://us.example.org', Buffer.alloc(8 * MIB + 1));
  await expect(asked).rejects.toMatchObject({ code: 'ERR_COMMAND_TOO_LARGE' });
  expect(calls).toBe(0);
});

test('a request ends with its time limit, and with the signal of the caller', async () => {
  const address = await serve(() => undefined);
  for (const options of [{}, { fetch }]) {
    const eu = await openCarrier('eu', undefined, options);
    const late = { code: 'ERR_TIMEOUT', retryable: true };
    await expect(askUs(eu, address, 'x', { timeoutMs: 1 })).rejects.toMatchObject(late);
    const caller = new AbortController();
    const asked = askUs(eu, address, 'x', { signal: caller.signal });
    caller.abort();
    await expect(asked).rejects.toMatchObject({ code: 'ERR_ABORTED' });
    const again = askUs(eu, address, 'x', { signal: caller.signal });
    await expect(again).rejects.toMatchObject({ code: 'ERR_ABORTED' });
    await expect(askUs(eu, address, 'x', { timeoutMs: 2 ** 31 })).rejects.toThrow('timeoutMs');
  }
});

test('the fetch of the host carries requests, also straight into another carrier', async () => {
  const us = await openCarrier('us', async () => Buffer.alloc(100_000, 'versions '));
  const direct = (url, init) => us.fetch(new Request(url, init));
  const address = await serve(us.handler);
  for (const [options, to] of [
    [{ fetch }, address],
    [{ fetch: direct }, 'https://us.example.org'],
  ]) {
    const eu = await openCarrier('eu', undefined, options);
    expect(await askUs(eu, to, 'long question '.repeat(1000))).toHaveLength(100_000);
  }
});
