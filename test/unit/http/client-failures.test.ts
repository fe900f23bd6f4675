// What a client does with answers that are not from a member.
import { once } from 'node:events';
import { createServer } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MemberEndpoint } from '../../../src/client/endpoint.ts';
import { systemClock } from '../../../src/host/index.ts';
import { listen } from '../../support/http/served.ts';

function poster(url: string) {
  const endpoint = new MemberEndpoint(new URL(url), {});
  onTestFinished(() => endpoint.close());
  return () => endpoint.post(new Uint8Array(1), 10_000).body.catch((error) => error);
}

test.each([
  [429, '5', 5000],
  [503, 'Thu, 01 Jan 1970 00:00:07 GMT', 7000],
  [503, '86400', 60_000],
])(
  'after a %i with retry-after: %s, a client sends nothing for %i ms',
  async (status, after, ms) => {
    let requests = 0;
    const { url } = await listen((_, response) => {
      requests++;
      response.writeHead(status, { 'retry-after': after, date: new Date(0).toUTCString() }).end();
    });
    const [post, now] = [poster(url), vi.spyOn(systemClock, 'now').mockReturnValue(0)];
    onTestFinished(() => now.mockRestore());
    expect(await post()).toMatchObject({ outcome: 'unknown' });
    now.mockReturnValue(ms - 1);
    expect(await post()).toMatchObject({ outcome: 'not-applied', retryable: true });
    now.mockReturnValue(ms);
    await post();
    expect(requests).toBe(2);
  },
);

test('a client whose URL has the wrong scheme names the other one', async () => {
  const secure = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void secure.close());
  await once(secure, 'listening');
  const toSecure = await poster(`http://127.0.0.1:${secure.address().port}`)();
  expect(toSecure.message).toContain('may expect https:');
  const { url } = await listen(() => undefined);
  expect((await poster(url.replace('http', 'https'))()).message).toContain('may expect http:');
});
