// A resolved conflict keeps the dot of the write that has won, which that writer's vector covers.
import { expect, onTestFinished, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

test('a resolved conflict is unsent until the site whose write has won receives it', async () => {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const { clock, lines } = world;
  const centre = await world.site('centre', { peers: ['early', 'late'] });
  const early = await world.site('early', { peers: ['centre'] });
  const late = await world.site('late', { peers: ['centre'] });
  await world.agree();
  lines.cut('early');
  // The open long polls would still carry the write.
  await clock.advance(30_000);
  await early.keys().set('tea', 'loses');
  await clock.advance(1000);
  await late.keys().set('tea', 'wins');
  await clock.advance(5000);
  expect(centre.status('late').unsent).toBe(0);

  centre.engine.pause('late');
  late.engine.pause();
  await clock.advance(30_000);
  lines.heal();
  centre.engine.resume('early');
  await clock.until(() => centre.latest('tea')?.settled === true, 120_000);
  expect(late.latest('tea')?.settled).toBeUndefined();
  expect(centre.status('late').unsent).toBe(1);

  centre.engine.resume('late');
  late.engine.resume();
  await world.agree();
  expect(late.latest('tea')?.stamp).toEqual(centre.latest('tea')?.stamp);
  expect(centre.status('late').unsent).toBe(0);
});
