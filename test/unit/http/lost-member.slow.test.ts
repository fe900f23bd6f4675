// Real connections to a member that is cut off, stuck or frozen.
import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { isTimeout, MemberEndpoint } from '../../../src/client/endpoint.ts';
import { backgroundClock } from '../../../src/host/index.ts';
import { CALLS_TYPE, decodeResponse, QUERY } from '../../../src/http/protocol/index.ts';
import { ask, encodeCalls, listen, sendCalls, served, until } from '../../support/http/served.ts';

test('a member in a long outage shortens the wait of a call that needs a leader', async () => {
  const { cluster, members } = await served({ size: 3 });
  const node = cluster.node('a');
  const read = vi.spyOn(node, 'read');
  const waitOf = async (consistency, waitMs) => {
    const query = { type: 'get', namespace: 'shop', key: 'tea' };
    read.mockClear();
    await sendCalls(members.a.url, [[QUERY, 0, [query, consistency]]], { waitMs });
    return read.mock.calls[0][1].timeoutMs;
  };
  expect(await waitOf('linearizable', 8000)).toBe(8000);
  cluster.network.isolate('a');
  await until(() => expect(node.relay.isLongOutage()).toBe(true));
  expect(await waitOf('linearizable', 8000)).toBe(100);
  expect(await waitOf('local', 8000)).toBe(8000);
  expect(await waitOf('linearizable', 300), "a caller's last attempt").toBe(300);
});

test.each([true, false])(
  'a member whose readiness is %s tells a client that asks',
  async (isReady) => {
    const { url } = await served({ handler: { isReady: () => isReady } });
    const sent = {
      body: encodeCalls([], { asksReady: true }),
      headers: { 'content-type': CALLS_TYPE },
    };
    const { bytes } = await ask(url, 'POST /v1/calls', sent);
    expect(decodeResponse(bytes, 0).isUnready).toBe(isReady ? undefined : true);
  },
);

test("a request's own timer ends a TLS handshake that hangs", async () => {
  const server = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const after = vi.spyOn(backgroundClock, 'after');
  onTestFinished(() => void [server.close(), after.mockRestore()]);
  const endpoint = new MemberEndpoint(new URL(`https://127.0.0.1:${server.address().port}`), {});
  const { body } = endpoint.post(new Uint8Array(1), 3_600_000);
  await once(server, 'connection');
  after.mock.calls.find(([ms]) => ms === 3_600_000)[1]();
  await expect(body).rejects.toSatisfy(isTimeout);
});

test('a long upload and a response that is arriving do not count as stuck', async () => {
  const responses = [];
  const { url } = await listen((_, response) => responses.push(response));
  const endpoint = new MemberEndpoint(new URL(url), {});
  onTestFinished(() => endpoint.close());
  const [short, long] = [0, 1].map((more) => endpoint.post(new Uint8Array(16_384 + more), 60_000));
  for (const { body } of [short, long]) body.catch(() => undefined);
  await until(() => expect(responses).toHaveLength(2));
  expect(long.isStuck).toBeUndefined();
  expect(short.isStuck()).toBe(true);
  for (const response of responses)
    response.writeHead(200, { 'content-type': CALLS_TYPE }).write('x');
  await until(() => expect(short.isStuck()).toBe(false));
});
