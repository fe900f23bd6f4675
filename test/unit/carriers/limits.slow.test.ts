// What callers can make a carrier hold, and what it stops reading.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { brotliCompressSync, constants } from 'node:zlib';
import { HttpCarrier } from 'coxswain/carriers';
import { afterEach, expect, test, vi } from 'vitest';
import { Reassembler } from '../../../src/carriers/frames.ts';
import { RequestBudget } from '../../../src/http/common/budget.ts';
import { askUs, curl, listen, openCarrier, SECRET, serve } from '../../support/carriers/sites.ts';

const MIB = 1024 * 1024;
const ASIA = 'the-secret-of-asia';
const secrets = { eu: SECRET, asia: ASIA };
const never = () => new Promise<never>(() => undefined);

afterEach(() => void vi.useRealTimers());

function post(body, headers = {}): Request {
  const all = { authorization: `Bearer ${SECRET}`, ...headers };
  return new Request('http://us/sync', { method: 'POST', headers: all, body, duplex: 'half' });
}

/** Sends so many MiB, and then nothing. `stalled` resolves when they were all read. */
function unfinished(mebibytes: number) {
  const chunk = new Uint8Array(MIB);
  let [sent, stall] = [0, (): void => undefined];
  const stalled = new Promise<void>((resolve) => {
    stall = resolve;
  });
  const pull = (stream) => {
    if (sent++ < mebibytes) return stream.enqueue(chunk);
    stall();
    return never();
  };
  return { request: post(new ReadableStream({ pull }, { highWaterMark: 0 })), stalled };
}

test('unfinished bodies of one name are limited, keep no other out, and end in time', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const us = await openCarrier('us', undefined, { secrets });
  const held = Array.from({ length: 4 }, () => unfinished(7));
  const replies = held.map(({ request }) => us.fetch(request));
  await Promise.all(held.map(({ stalled }) => stalled));
  const refused = await us.fetch(unfinished(7).request);
  expect([refused.status, refused.headers.get('retry-after')]).toEqual([429, '1']);
  const ofAsia = post(Buffer.alloc(5 * MIB, 'x'), { authorization: `Bearer ${ASIA}` });
  expect((await us.fetch(ofAsia)).status).toBe(200);
  await vi.advanceTimersByTimeAsync(60_000);
  expect((await Promise.all(replies)).map(({ status }) => status)).toEqual([408, 408, 408, 408]);
  expect((await us.fetch(post(Buffer.alloc(5 * MIB, 'x')))).status).toBe(200);
});

test('small compressed requests that wait count with their decompressed length', async () => {
  let waiting = 0;
  const us = await openCarrier('us', () => {
    waiting++;
    return never();
  });
  const params = { [constants.BROTLI_PARAM_QUALITY]: 2 };
  const bomb = brotliCompressSync(Buffer.alloc(7 * MIB), { params });
  const replies = Array.from({ length: 6 }, () =>
    us.fetch(post(bomb, { 'content-encoding': 'br' })),
  );
  expect((await replies[5])?.status).toBe(429);
  expect(waiting).toBe(4);
});

test('all names together are limited, but each keeps some room', () => {
  const budget = new RequestBudget();
  const shares = ['a', 'b', 'c', 'd', 'e'].map((name) => budget.open(name));
  for (const share of shares.slice(1)) share.add(31.9 * MIB);
  shares[0]?.add(MIB);
  expect(() => shares[0]?.add(4 * MIB)).toThrow("too many requests from 'a'");
  shares[1]?.release();
  shares[0]?.add(4 * MIB);
});

test('unread responses block further requests until their connection ends', async () => {
  let answered = 0;
  const long = Buffer.alloc(8 * MIB);
  const us = await openCarrier('us', async () => (answered++ < 20 ? long : Buffer.from('x')));
  const replies: Promise<unknown>[] = [];
  const server = createServer((request, response) => {
    const end = response.end.bind(response);
    const replied = (resolve) => {
      response.end = (body) => resolve(end(body));
    };
    replies.push(new Promise(replied));
    us.handler(request, response);
  });
  const address = await listen(server);
  const socket = connect(Number(new URL(address).port), '127.0.0.1').pause();
  socket.write(
    `GET /sync HTTP/1.1\r\nhost: us\r\nauthorization: Bearer ${SECRET}\r\n\r\n`.repeat(20),
  );
  const [{ socket: accepted }] = await once(server, 'request');
  await Promise.all(replies);
  expect([replies.length, answered < 8]).toEqual([20, true]);
  socket.destroy();
  await new Promise((resolve) => accepted.once('close', resolve));
  answered = 20;
  expect((await curl(`${address}/sync`)).status).toBe(200);
});

test.concurrent.for([
  ['is too long', SECRET, 413],
  ['has a wrong secret', ASIA, 401],
])(
  'the body of a request that %s is not read to its end',
  async ([, secret, status], { expect }) => {
    const us = await openOwn();
    const server = createServer(us.handler).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const socket = connect(server.address().port, '127.0.0.1').on('error', () => undefined);
    const head = `POST /sync HTTP/1.1\r\nhost: us\r\nauthorization: Bearer ${secret}\r\n`;
    socket.write(`${head}content-length: ${1000 * MIB}\r\n\r\n`);
    const piece = Buffer.alloc(MIB);
    const more = () => socket.write(piece, (error) => error ?? more());
    more();
    const [[accepted], [answer]] = await Promise.all([
      once(server, 'connection'),
      once(socket, 'data'),
    ]);
    await new Promise((resolve) => server.close(resolve));
    expect(`${answer}`).toContain(`HTTP/1.1 ${status} `);
    expect(accepted.bytesRead).toBeLessThan(20 * MIB);
    socket.destroy();
  },
);

async function openOwn(): Promise<HttpCarrier> {
  const carrier = new HttpCarrier({ secrets: { eu: SECRET } });
  await carrier.open('us', never);
  return carrier;
}

test('a caller that is still sending a long body learns why it is refused', async () => {
  const eu = await openCarrier('eu', undefined, { secrets: { us: ASIA } });
  const address = await serve((await openCarrier('us')).handler);
  const message = randomBytes(7 * MIB);
  await expect(askUs(eu, address, message)).rejects.toMatchObject({ code: 'ERR_PEER_REFUSED' });
});

test('a message between members cannot have endless or overlong fragments', () => {
  const part = { kind: 'answer', number: 1, ms: 0, length: MIB, bytes: new Uint8Array(0) } as const;
  const parts = new Reassembler('response', MIB);
  expect(() => parts.add({ ...part, at: MIB + 1 })).toThrow('do not fit together');
  for (let at = 0; at < 65_536; at++) parts.add({ ...part, at });
  expect(() => parts.add({ ...part, at: 65_536 })).toThrow('do not fit together');
});
