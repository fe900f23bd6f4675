// A worker learns from its member at which site it runs jobs.
import { expect, test } from 'vitest';
import {
  freeAddress,
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
} from '../support/open-cluster/members.ts';

const token = 'a-token-for-this-test-only';

test.each([
  ['no site', {}],
  ['a wrong site', { site: 'us' }],
])('a worker with %s runs jobs as its member does', async (_, names) => {
  const http = await freeAddress();
  const sites = { site: 'eu', peers: 'us', replicate: 'orders', peerSecret: `${token}-too` };
  const member = await open({ ...(await listOf('a'))('a'), ...sites, http, token });
  const { lines, logger } = recordingLogger();
  const worker = await open({ urls: `http://${http}`, token, logger, ...names });
  const ran = new Set<string>();
  const add = (name: string, options = {}) => worker.every(name, 100, () => ran.add(name), options);
  const stopped = [add('unsaid'), add('misspelt', { site: 'EU' }), add('there', { site: 'us' })];
  add('here', { site: 'eu' });
  add('each', { inEachSite: true });
  await expect.poll(() => [...ran].sort(), PATIENTLY).toEqual(['each', 'here']);
  expect(stopped.map(({ next }) => next)).toEqual(Array(3).fill(undefined));
  expect((await member.jobs()).map(({ name }) => name)).toEqual(['each', 'here']);
  expect(lines).toEqual([
    expect.stringMatching(/^a job is refused.*pass \{ site: 'eu' \}/),
    expect.stringMatching(/^a job is refused.*this site or a peer: eu, us/),
  ]);
  expect(() => add('later')).toThrow("pass { site: 'eu' }");
});

test('a worker with its own peers refuses a job without a site at once', async () => {
  const urls = `http://${await freeAddress()}`;
  const worker = await open({ urls, token, site: 'eu', peers: 'us' });
  expect(() => worker.every('report', 100, () => undefined)).toThrow("pass { site: 'eu' }");
});
