// A worker serves its probes and metrics at `http`, unless that port is a member's.
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { openCluster } from '../../src/cluster/index.ts';
import { checkWorkerOptions } from '../../src/cluster/options/check-options.ts';
import { silentLogger } from '../../src/host/index.ts';
import { listen } from '../support/http/served.ts';
import { freeAddress, open } from '../support/open-cluster/members.ts';

const token = 'a-token-of-more-than-16-characters';

afterEach(() => void vi.unstubAllEnvs());

async function memberUrl() {
  return (await listen((await open({ data: ':memory:', token })).handler)).url;
}

async function statusOf(address: string, path: string, headers = {}) {
  const response = await fetch(`http://${address}${path}`, { headers });
  await response.arrayBuffer();
  return response.status;
}

test.each(['option', 'variable'])('a worker listens at the %s until it closes', async (how) => {
  const [urls, http] = [await memberUrl(), await freeAddress()];
  if (how === 'variable') vi.stubEnv('COXSWAIN_HTTP', http);
  await using worker = await openCluster({ urls, token, ...(how === 'option' && { http }) });
  expect([await statusOf(http, '/live'), await statusOf(http, '/ready')]).toEqual([200, 200]);
  expect(await statusOf(http, '/metrics', { authorization: `Bearer ${token}` })).toBe(200);
  expect(await statusOf(http, '/metrics')).toBe(401);
  expect(await statusOf(http, '/metrics', { authorization: `Bearer ${token}x` })).toBe(401);
  expect(await statusOf(http, '/v1/status')).toBe(404);
  await worker.close(async () => expect(await statusOf(http, '/ready')).toBe(503));
  await expect(statusOf(http, '/live')).rejects.toThrow();
});

test('a port in use fails the option, and is logged if it is from the variable', async () => {
  const urls = await memberUrl();
  const http = new URL((await listen((_, response) => response.end())).url).host;
  const refused = openCluster({ urls, token, http });
  await expect(refused).rejects.toMatchObject({ code: 'ERR_TRANSPORT' });

  vi.stubEnv('COXSWAIN_HTTP', http);
  const warn = vi.fn();
  const worker = await openCluster({ urls, token, logger: { ...silentLogger, warn } });
  onTestFinished(() => worker.close());
  expect(warn.mock.calls).toEqual([[{ address: http }, expect.stringContaining('COXSWAIN_HTTP')]]);
  await worker.keys('flags').set('beta', true);
});

test.each([
  [undefined, 'http://127.0.0.1:7480', { COXSWAIN_HTTP: '127.0.0.1:7480' }],
  [undefined, 'https://a.test:1, http://localhost:7480', { COXSWAIN_HTTP: '0.0.0.0:7480' }],
  [undefined, 'http://[::1]:7480', { COXSWAIN_HTTP: '[::]:7480' }],
  [undefined, 'https://a.test', { COXSWAIN_HTTP: 'a.test:443' }],
  [undefined, 'https://a.test', { COXSWAIN_HTTP: '[::]:7480', COXSWAIN_DATA: 'data' }],
  [7480, 'https://a.test:7480', { COXSWAIN_HTTP: '0.0.0.0:7480' }],
  [7481, 'http://127.0.0.1:7480', { COXSWAIN_HTTP: '0.0.0.0:7481', COXSWAIN_SHARED: 'true' }],
])('a worker has the port %s with the urls %s and %o', (port, urls, env) => {
  expect(checkWorkerOptions({ urls, token }, env)?.http?.port).toBe(port);
});
