// What probes, workers and HTTP callers see of a member below version 17 of the keys.
import { expect, test } from 'vitest';
import { withKeysVersion } from '../support/cluster/earlier-keys.ts';
import { fetchSigned } from '../support/http/own-token.ts';
import { allReady, freeAddress, listOf, open, PATIENTLY } from '../support/open-cluster/members.ts';

const STEP = 'Stop all members, and start the new release';

test('beside an older member, /ready, workers and HTTP callers get the step', async () => {
  const optionsOf = await listOf('ab');
  const openOld = (id) => withKeysVersion(16, () => open(optionsOf(id)));
  const [a, b] = [await openOld('a'), await openOld('b')];
  await allReady([a, b]);
  await b.close();
  const http = await freeAddress();
  await open({ ...optionsOf('b'), http });
  const answerOf = async (path, init) => {
    const response = await fetchSigned(`http://${http}${path}`, init);
    return `${response.status} ${await response.text()}`;
  };
  await expect.poll(() => answerOf('/ready'), PATIENTLY).toMatch(new RegExp(`^503 .*${STEP}`));
  expect(await answerOf('/live')).toBe('200 live\n');
  expect(await answerOf('/v1/keys/app/k', { method: 'PUT', body: '1' })).toContain(STEP);
  const keys = (await open({ urls: `http://${http}` })).keys('app');
  // A worker keeps trying, because another member may serve.
  await expect(keys.set('k', 1, { timeoutMs: 1000 })).rejects.toMatchObject({
    outcome: 'not-applied',
    message: expect.stringContaining(STEP),
  });

  await a.close();
  await open(optionsOf('a'));
  await expect.poll(() => answerOf('/ready'), PATIENTLY).toBe('200 ready\n');
  expect((await keys.set('k', 1)).version).toBe(1);
});
