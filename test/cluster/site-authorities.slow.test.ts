// The authorities that a member trusts for other sites.
import { once } from 'node:events';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HttpCarrier } from '../../src/carriers/index.ts';
import { checkClusterOptions, checkWorkerOptions } from '../../src/cluster/internal.ts';
import { stop, until } from '../support/http/served.ts';
import { open, recordingLogger } from '../support/open-cluster/members.ts';
import { Authority } from '../support/tcp/authority.ts';

const [own, extra, stranger] = [new Authority(), new Authority(), new Authority()];
const { ca } = own.issue(['localhost']);
const SHARED = { data: ':memory:', replicate: 'app', peerSecret: 'the-secret-of-all-sites' };

test('a member trusts ca and NODE_EXTRA_CA_CERTS, and no other authority', async () => {
  vi.stubEnv('NODE_EXTRA_CA_CERTS', join(extra.folder, 'ca.pem'));
  onTestFinished(() => void vi.unstubAllEnvs());
  const peers = [];
  for (const [site, authority] of Object.entries({ own, extra, stranger })) {
    const peer = await open({ ...SHARED, site, peers: [{ site: 'main' }] });
    await peer.keys('app').set(site, 1);
    const server = createServer(authority.issue(['localhost']), peer.handler);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => stop(server));
    peers.push({ site, addresses: [`https://localhost:${server.address().port}`] });
  }
  const main = await open({ ...SHARED, peers, ca });
  await until(async () => {
    for (const key of ['own', 'extra']) expect(await main.keys('app').get(key)).toBeDefined();
    expect(main.sync.peers().find(({ site }) => site === 'stranger').reason).toMatch(/certificate/);
  });
});

test('a member reads COXSWAIN_CA_FILE', () => {
  const env = { COXSWAIN_CA_FILE: join(own.folder, 'ca.pem') };
  expect(checkClusterOptions({ data: 'data' }, env).ca).toBe(String(ca).trim());
});

test.each(['missing.pem', '0.ext'])('a member only warns of %s as COXSWAIN_CA_FILE', (name) => {
  const { lines, logger } = recordingLogger();
  const env = { COXSWAIN_DATA: 'data', COXSWAIN_CA_FILE: join(own.folder, name) };
  expect(checkWorkerOptions({ logger }, env)).toBeUndefined();
  expect(checkClusterOptions({ logger }, env).ca).toBeUndefined();
  expect(lines).toEqual([expect.stringContaining('COXSWAIN_CA_FILE')]);
});

test('a worker refuses a missing file, and a carrier refuses ca beside fetch', () => {
  const env = { COXSWAIN_CA_FILE: join(own.folder, 'missing.pem') };
  expect(() => checkWorkerOptions({ urls: 'https://localhost' }, env)).toThrow('cannot be read');
  expect(() => new HttpCarrier({ secrets: {}, ca, fetch })).toThrow('none beside fetch');
});
