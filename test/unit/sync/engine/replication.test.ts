// Sites that replicate to each other without faults: which keys arrive, and what it costs.
import { afterEach, expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

async function start() {
  world = new SyncWorld();
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'] });
  return { eu, us };
}

test('a write and a deletion arrive at the other site', async () => {
  const { eu, us } = await start();
  await eu.keys().set('a', 1);
  await us.keys().set('b', 2);
  await world.agree();
  expect([us.get('a'), eu.get('b')]).toEqual([1, 2]);
  await us.keys().delete('a');
  await world.agree();
  expect(eu.latest('a')).toMatchObject({ deleted: true });
});

test('two sites that are current write nothing more, however long they run', async () => {
  const { eu, us } = await start();
  for (let at = 0; at < 5; at++) await (at % 2 === 0 ? eu : us).keys().set(`key ${at % 3}`, at);
  await world.agree();
  // Each site still stores the confirmation of its last write.
  await world.clock.advance(3 * 60_000);
  const before = [eu.machine.revision, us.machine.revision];
  await world.clock.advance(10 * 60_000);
  expect([eu.machine.revision, us.machine.revision]).toEqual(before);
});

test('one address is enough: the site that has it pushes and pulls', async () => {
  world = new SyncWorld();
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const us = await world.site('us', { peers: ['eu'] });
  await eu.keys().set('a', 1);
  await us.keys().set('b', 2);
  await world.clock.until(() => us.get('a') === 1 && eu.get('b') === 2);
  expect(world.lines.asked.map(({ from }) => from)).not.toContain('eu');
});

test('a listener that throws does not stop the engine, and its error is logged', async () => {
  world = new SyncWorld();
  const errors: unknown[] = [];
  const quiet = () => undefined;
  const error = ({ err }: { readonly err?: Error }) => void errors.push(err?.message);
  const logger = { debug: quiet, info: quiet, warn: quiet, error };
  const eu = await world.site('eu', { peers: ['us'] });
  const us = await world.site('us', { peers: ['eu'], engine: { logger } });
  us.engine.on('peer', () => {
    throw new Error('a mistake of the host');
  });
  us.engine.pause();
  us.engine.resume();
  await eu.keys().set('a', 1);
  await world.clock.until(() => us.get('a') === 1);
  expect(errors).toContain('a mistake of the host');
});
