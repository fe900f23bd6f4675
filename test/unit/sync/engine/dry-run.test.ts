// Previews of the next batch from a peer.
import { afterEach, expect, test } from 'vitest';
import { HOLDS_EARLY_VERSIONS, SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

async function start(mode) {
  world = new SyncWorld(mode);
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const us = await world.site('us', { peers: ['eu'] });
  await eu.keys().set('both', 0);
  await eu.keys().set('gone', 0);
  await world.agree();
  us.engine.pause();
  await world.clock.settle();
  await eu.keys().set('both', 'eu');
  await us.keys().set('both', 'us');
  await eu.keys().set('new', 1);
  await eu.keys().delete('gone');
  return { eu, us };
}

test('a dry run shows every change with what would become of it, and changes nothing', async () => {
  const { eu, us } = await start();
  const before = [eu.machine.revision, us.machine.revision, us.text(), us.status().taken];
  const { changes, isMore } = await world.value(us.engine.dryRun('eu'));
  const outcomes = changes.map(({ deleted, key, outcome }) => [key, outcome, deleted]);
  expect(outcomes).toEqual([
    ['both', 'resolved', false],
    ['new', 'taken', false],
    ['gone', 'taken', true],
  ]);
  expect(isMore).toBe(false);
  const after = [eu.machine.revision, us.machine.revision, us.text(), us.status().taken];
  expect(after).toEqual(before);
  us.engine.resume();
  await world.agree();
  expect([us.get('new'), us.latest('gone')?.deleted]).toEqual([1, true]);
  expect((await world.value(us.engine.dryRun('eu'))).changes).toEqual([]);
});

test('a dry run does not make the peer believe that its changes have arrived', async () => {
  const { eu, us } = await start();
  const { sent } = eu.status();
  await world.value(us.engine.dryRun('eu', { batchSize: 1 }));
  expect(eu.status().sent).toBe(sent);
});

test('a dry run of a peer without an address is refused', async () => {
  const { eu } = await start();
  await expect(eu.engine.dryRun('us')).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
});

test('a dry run shows a version that would become a dead letter, and stores none', async () => {
  const { eu, us } = await start(HOLDS_EARLY_VERSIONS);
  eu.skewMs = 100_000;
  await eu.keys().set('early', 1);
  const { changes } = await world.value(us.engine.dryRun('eu'));
  expect(changes.filter(({ outcome }) => outcome === 'refused')).toMatchObject([{ key: 'early' }]);
  expect(us.status().deadLetters).toBe(0);
});
