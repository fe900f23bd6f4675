// A batch is only applied at the checkpoint that it was built for.
import { SyncEngine } from 'coxswain/sync';
import { expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

test('a batch that follows another checkpoint is ignored, and the checkpoint stays', async () => {
  const world = new SyncWorld();
  const eu = await world.site('eu', { peers: ['us'], namespaces: ['shop'] });
  const us = await world.site('us', { peers: ['eu'], namespaces: ['shop'] });
  const { applier, peer, site } = SyncEngine.checkedLink(us.engine, 'test', 'eu');
  const checkpointAfter = async (value: number) => {
    await eu.keys('shop').set('a', value);
    await world.clock.until(() => us.get('a') === value);
    return site.checkpointIn(peer).checkpoint;
  };
  const [first, second, third] = [
    await checkpointAfter(1),
    await checkpointAfter(2),
    await checkpointAfter(3),
  ];
  const stale = { after: first, next: second, versions: [], isMore: false, floor: 0 };
  expect(await world.value(applier.apply(peer, stale))).toBe(false);
  expect(site.checkpointIn(peer).checkpoint).toEqual(third);
  await world.close();
});
