// A host closes its server, and only then the engine. A peer's long polling must not prevent that.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { afterEach, expect, test, vi } from 'vitest';
import { systemClock } from '../../../src/host/index.ts';
import { askUs, listen, openCarrier, SECRET } from '../../support/carriers/sites.ts';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test('a request that waits is ended within a second when its server closes', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const us = await openCarrier('us', () => new Promise(() => undefined));
  const server = createServer(us.handler);
  const asked = askUs(await openCarrier('eu'), await listen(server)).catch((error) => error);
  await once(server, 'request');
  const closed = new Promise((resolve) => server.close(resolve));
  await vi.advanceTimersByTimeAsync(1000);
  expect(await asked).toMatchObject({ code: 'ERR_CLOSED', retryable: true });
  await closed;
});

test('a busy caller cannot go on using its connection after the server was closed', async () => {
  const us = await openCarrier('us', async () => {
    server.close();
    return Buffer.from('the last answer');
  });
  const server = createServer(us.handler);
  const [eu, address] = [await openCarrier('eu'), await listen(server)];
  expect(await askUs(eu, address)).toBe('the last answer');
  await expect(askUs(eu, address)).rejects.toThrow('ECONNREFUSED');
});

test('carrier.fetch, which cannot see its server, ends a connection every 10 s', async () => {
  let nowMs = 0;
  vi.spyOn(systemClock, 'now').mockImplementation(() => nowMs);
  const us = await openCarrier('us', async () => {
    nowMs += 4000;
    return Buffer.from('answer');
  });
  const headers = { authorization: `Bearer ${SECRET}` };
  const seen: unknown[] = [];
  for (let count = 0; count < 4; count++) {
    const response = await us.fetch(new Request('http://us/sync', { headers }));
    seen.push(response.headers.get('connection'));
  }
  expect(seen).toEqual([null, null, 'close', null]);
});
