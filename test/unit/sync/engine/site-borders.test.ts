// The guarantees in docs/guide/sites.md that end at the border of a site.
import { expect, onTestFinished, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

async function apart() {
  const world = new SyncWorld();
  onTestFinished(async () => void (await world.close()));
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'] });
  await world.agree();
  world.lines.cut('us');
  // The open long polls end.
  await world.clock.advance(30_000);
  const meet = () => {
    world.lines.heal();
    return world.agree();
  };
  return { eu, meet, us };
}

test('two sites both create a key on the condition that it is new, and conflict', async () => {
  const { eu, meet, us } = await apart();
  for (const site of [eu, us]) await site.keys().set('seat', site.name, { ifRevision: 0 });
  await meet();
  const losers = [];
  for (const { receivers } of [eu, us]) {
    for await (const { conflict } of receivers[0].conflicts.list())
      losers.push([conflict.source.content, conflict.target.content].sort());
  }
  expect(losers).toContainEqual(['eu', 'us']);
});

test('only the latest of the versions that wait travels', async () => {
  const { eu, meet, us } = await apart();
  for (const value of [1, 2, 3]) await eu.keys().set('price', value);
  await meet();
  expect(await us.keys().history('price')).toMatchObject([{ content: 3 }]);
});
