// A site whose address leads to several members.
import { once } from 'node:events';
import { createServer } from 'node:net';
import { CoxswainError } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { HttpCarrier } from '../../../src/carriers/index.ts';
import { RequestTuning } from '../../../src/sync/connection/request-tuning.ts';
import { SiteConnection } from '../../../src/sync/connection/site-connection.ts';
import { listen } from '../../support/http/served.ts';

const SECRET = 'the-current-secret-of-both';
const REQUEST = {
  encode: () => Uint8Array.of(1),
  decode: () => 'answered',
  signal: new AbortController().signal,
};

async function carrierOf(site, secrets, answer = async () => Uint8Array.of(2)) {
  const carrier = new HttpCarrier({ secrets });
  await carrier.open(site, answer);
  onTestFinished(() => carrier.close());
  return carrier;
}

async function connectionTo(...addresses) {
  const carrier = await carrierOf('us', { eu: SECRET });
  const failureDetector = { failed() {}, recordContact() {} };
  return new SiteConnection({
    addresses,
    carrier,
    clock: new ManualClock(),
    failureDetector,
    site: 'eu',
  });
}

/** Like a TCP load balancer, it chooses a member for each connection. */
async function balancing(first, count) {
  const current = await carrierOf('eu', { us: SECRET });
  const sockets = new Set();
  const { url } = await listen((request, response) => {
    (sockets.add(request.socket).size <= count ? first : current).handler(request, response);
  });
  return url;
}

async function refusing(count) {
  return balancing(await carrierOf('eu', { us: 'the-earlier-secret-of-both' }), count);
}

test.each(['request', 'requestBatch'])(
  '%s fails only at the twelfth refusal of its secret',
  async (method) => {
    const request = { ...REQUEST, tuning: new RequestTuning(1), size: 1, waitMs: 0 };
    const send = async (count) => (await connectionTo(await refusing(count)))[method](request);
    expect(await send(11)).toBe('answered');
    await expect(send(12)).rejects.toMatchObject({ code: 'ERR_PEER_REFUSED' });
  },
);

test('a site leaves the connection to a member that has no leader', async () => {
  const cutOff = await carrierOf('eu', { us: SECRET }, async () => {
    throw new CoxswainError('ERR_NO_LEADER', 'no leader is known', { retryable: true });
  });
  const connection = await connectionTo(await balancing(cutOff, 1));
  await expect(connection.request(REQUEST)).rejects.toMatchObject({ retryable: true });
  expect(await connection.request(REQUEST)).toBe('answered');
});

test('a member that is down does not hide that the secret is wrong', async () => {
  const down = await listen((request) => request.destroy());
  const connection = await connectionTo(await refusing(Infinity), down.url);
  const codes = [];
  while (codes.length < 12) codes.push(await connection.request(REQUEST).catch(({ code }) => code));
  expect(codes.at(-1)).toBe('ERR_PEER_REFUSED');
});

test('the timeout of a request includes the TLS handshake', async () => {
  const server = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const connection = await connectionTo(`https://127.0.0.1:${server.address().port}`);
  await expect(connection.request(REQUEST, 50)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' });
});
