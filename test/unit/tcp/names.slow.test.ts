// Members, workers and sites with names that are slow to look up, or that lead to loopback.
import dns from 'node:dns';
import { compressed, TcpTransport } from 'coxswain/tcp';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NodeHttpClient } from '../../../src/carriers/node-client.ts';
import { MemberEndpoint } from '../../../src/client/endpoint.ts';
import { reasonOf } from '../../../src/lib/error-helpers.ts';
import { until } from '../../support/http/served.ts';
import { freeAddress, recordingLogger } from '../../support/open-cluster/members.ts';

/** `slow.test` gets no answer until the test ends. Every other name is 127.0.0.1. */
function mockDns() {
  const waiting = [];
  const spy = vi.spyOn(dns, 'lookup').mockImplementation((host, options, done = options) => {
    const all = [{ address: '127.0.0.1', family: 4 }];
    if (host === 'slow.test') waiting.push(done);
    else setImmediate(done, null, options.all ? all : '127.0.0.1', 4);
  });
  onTestFinished(() => {
    spy.mockRestore();
    for (const done of waiting) done(new Error('the test has ended'));
  });
  return waiting;
}

async function opened(transport, id: string, address: string, arriving?) {
  onTestFinished(() => transport.close());
  const self = { clusterId: '00112233445566ff', id, address };
  await transport.open(self, () => undefined, undefined, arriving);
  return transport;
}

test('a member, a worker and a site share one lookup, and their timeouts name it', async () => {
  const waiting = mockDns();
  const note = 'the DNS lookup of slow.test has not ended';
  const url = new URL('http://slow.test:1/v1/calls');
  const member = await opened(
    new TcpTransport({ insecure: true, handshakeTimeoutMs: 5 }),
    'a',
    await freeAddress(),
  );
  member.setPeers([{ id: 'b', address: url.host }]);
  await until(() => expect(member.peers()[0].fault).toContain(note));
  const [worker, site] = [new MemberEndpoint(url, {}), new NodeHttpClient()];
  await expect(worker.post(Buffer.of(), 5).body).rejects.toThrow(note);
  await expect(site.post(url, {}, Buffer.of(), AbortSignal.timeout(5))).rejects.toThrow();
  expect(waiting).toHaveLength(1);
});

test.each([
  ['shop-1.test', false, 1],
  ['shop-1.test', true, 0],
  ['localhost', false, 0],
])('a member at %s on loopback (listen: %s) logs %i warnings', async (host, hasListen, count) => {
  mockDns();
  const { lines, logger } = recordingLogger();
  const address = (await freeAddress()).replace('127.0.0.1', host);
  await opened(
    new TcpTransport({ insecure: true, logger, ...(hasListen && { listen: address }) }),
    'a',
    address,
  );
  expect(lines.filter((line) => line.includes('COXSWAIN_LISTEN'))).toHaveLength(count);
});

test('an IPv6 address in a reason has brackets', () => {
  const error = { message: 'connect ECONNREFUSED fd00::2:7400', address: 'fd00::2', port: 7400 };
  expect(reasonOf(error)).toBe('connect ECONNREFUSED [fd00::2]:7400');
});

test('a long frame is reported with the name of its sender, also under compression', async () => {
  const clock = new ManualClock();
  let nowMs = 0;
  // Each read from the socket seems to take long.
  clock.now = () => (nowMs += 50);
  const [address, arriving] = [await freeAddress(), vi.fn()];
  await opened(compressed(new TcpTransport({ clock })), 'b', address, arriving);
  const sender = await opened(new TcpTransport(), 'a', await freeAddress());
  sender.setPeers([{ id: 'b', address }]);
  await until(() => expect(sender.send('b', [Buffer.alloc(500_000)], 'entries')).toBe(true));
  await until(() => expect(arriving).toHaveBeenCalledWith('a'));
});
