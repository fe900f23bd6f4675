// The watch of a worker that has just opened begins at the cluster's revision, and not at 0.
import { afterEach, expect, test, vi } from 'vitest';
import { openCluster } from '../../src/cluster/index.ts';
import { silentLogger as logger } from '../../src/host/index.ts';
import { listen } from '../support/http/served.ts';
import { freeAddress, open } from '../support/open-cluster/members.ts';

const token = 'a-token-of-more-than-16-characters';

afterEach(() => void vi.useRealTimers());

test.each([0, 2])('the watch reports only later changes, with %i members down', async (down) => {
  const member = await open({ data: ':memory:', token });
  const keys = member.keys('flags');
  await keys.set('beta', 'before');
  const urls = [(await listen(member.handler)).url];
  while (urls.length <= down) urls.unshift(`http://${await freeAddress()}`);
  await using worker = await openCluster({ urls, token, logger });
  await using watch = worker.keys('flags').watch({ key: 'beta' });
  await keys.set('beta', 'after');
  expect((await watch.next()).value.versions).toMatchObject([{ content: 'after' }]);
});

test('a worker opens at once if no member listens', async () => {
  const urls = [`http://${await freeAddress()}`, `http://${await freeAddress()}`];
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const opened = openCluster({ urls, token, logger });
  await expect(opened.then((worker) => worker.close())).resolves.toBeUndefined();
});

test('a worker opens although its member is silent', async () => {
  const { url } = await listen(() => undefined);
  const opened = openCluster({ urls: url, token, logger });
  await expect(opened.then((worker) => worker.close())).resolves.toBeUndefined();
});
