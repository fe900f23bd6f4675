// A request that is slow to arrive is not taken for a silent member.
import { once } from 'node:events';
import { request } from 'node:http';
import { systemClock } from 'coxswain';
import { expect, onTestFinished, test } from 'vitest';
import { MemberEndpoint } from '../../../src/client/endpoint.ts';
import { CALLS_TYPE, DIRECT_CONNECTION } from '../../../src/http/protocol/index.ts';
import { SIGNED } from '../../support/http/own-token.ts';
import { encodeCalls, listen, served } from '../../support/http/served.ts';

test.each([
  ['a direct client', {}, [102], '102'],
  ['no proxy', { connection: 'keep-alive' }, [], undefined],
])('a member tells %s that a request is still arriving', async (_, more, interim, header) => {
  let nowMs = 0;
  const clock = { ...systemClock, now: () => (nowMs += 250) };
  const { url } = await served({ handler: { clock } });
  const headers = { 'content-type': CALLS_TYPE, connection: DIRECT_CONNECTION, ...SIGNED, ...more };
  const statuses = new Set();
  const sent = request(`${url}/v1/calls`, { method: 'POST', headers, agent: false });
  sent.on('information', ({ statusCode }) => statuses.add(statusCode)).end(encodeCalls([]));
  const [response] = await once(sent, 'response');
  expect([...statuses, response.resume().statusCode]).toEqual([...interim, 200]);
  expect(response.headers['coxswain-progress']).toBe(header);
});

test.each([
  ['a long request gets more time from a server that reports no progress', {}, 70_000, 565],
  ['a short request gets no more time', {}, 60_000, 5],
  [
    'a silent member that would report progress is left as soon as ever',
    { 'coxswain-progress': '102' },
    70_000,
    5,
  ],
])('%s', async (_, headers, bytes, limitMs) => {
  let requests = 0;
  const { url } = await listen((incoming, response) => {
    incoming.resume();
    if (requests++ === 0) response.writeHead(200, { 'content-type': CALLS_TYPE, ...headers }).end();
  });
  const endpoint = new MemberEndpoint(new URL(url), {});
  onTestFinished(() => endpoint.close());
  await endpoint.post(Buffer.of(), 20_000).body;
  await expect(endpoint.post(Buffer.alloc(bytes), 5).body).rejects.toThrow(
    `silent for ${limitMs} ms`,
  );
});
