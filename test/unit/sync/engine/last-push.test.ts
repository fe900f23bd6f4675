// No empty push follows the last one, so that push must not announce more.
import { expect, test } from 'vitest';
import { openHub } from '../../../support/sync/open-hub.ts';

test('the hub is current after a last push that exceeds the size of a batch', async () => {
  const { hub, openTill, pass } = await openHub();
  const till = await openTill();
  await pass();
  till.engine.pause();
  await till.keys().set('photo', 'x'.repeat(600_000));
  await till.keys('local').set('draft', 1);
  till.engine.resume();
  await pass(130_000);
  expect(hub.get('photo')).toHaveLength(600_000);
  expect(hub.engine.peers()).toMatchObject([{ site: 'till', state: 'current' }]);
});
