// A namespace such as `*` is a name, and replicates nothing else.
import { expect, onTestFinished, test } from 'vitest';
import { SyncWorld } from '../../support/sync/sync-world.ts';

test('an engine warns of each empty namespace that looks like a pattern', async () => {
  const world = new SyncWorld();
  onTestFinished(async () => void (await world.close()));
  const warnings: string[] = [];
  const logger = { debug() {}, info() {}, warn: (_, text) => warnings.push(text), error() {} };
  const namespaces = ['*', 'shop-*', 'all', 'shop', '100%'];
  const eu = await world.unstarted('eu', { namespaces, engine: { logger } });
  await eu.keys('100%').set('key', 1);
  await world.value(eu.engine.start());
  const named = warnings.map((text) => /"(.*)".*not a pattern/.exec(text)?.[1]);
  expect(named).toEqual(['*', 'all', 'shop-*']);
});
