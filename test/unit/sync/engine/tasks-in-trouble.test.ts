// Tasks and waits must not say that something has arrived which has not, whatever happened to the
// other site, and listeners may call the engine again.
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const manual = { site: 'eu', addresses: ['eu'], strategies: [] };
const drawing = (number: number) => ({ engine: { random: () => number } });

let world: SyncWorld;
beforeEach(() => {
  world = new SyncWorld();
});
afterEach(() => world.close());

async function start() {
  const eu = await world.site('eu', { peers: [{ site: 'us' }], ...drawing(0.3) });
  const us = await world.site('us', { peers: [manual], ...drawing(0.4) });
  return { eu, us, tasks: us.engine.tasks };
}

test('a task pulls the keys of a site that has replaced another one', async () => {
  const { eu, tasks, us } = await start();
  for (let at = 0; at < 20; at++) await eu.keys().set(`key ${at}`, at);
  await world.value(tasks.done(tasks.start('eu').id));
  await world.value(eu.engine.close());
  const other = await world.site('eu', { peers: [{ site: 'us' }], ...drawing(0.7) });
  await other.keys().set('new', 1);
  await world.value(tasks.done(tasks.start('eu').id));
  expect(us.get('new')).toBe(1);
});

test('a task sends what a site has written since its disk was restored', async () => {
  const { eu, tasks, us } = await start();
  await us.keys().set('first', 1);
  const machine = await us.image();
  for (let at = 0; at < 20; at++) await us.keys().set('key', at);
  await world.value(tasks.done(tasks.start('eu', { direction: 'push' }).id));
  await world.value(us.engine.close());
  const back = await world.site('us', { peers: [manual], machine, ...drawing(0.6) });
  await back.keys().set('new', 1);
  const { id } = back.engine.tasks.start('eu', { direction: 'push' });
  await world.value(back.engine.tasks.done(id));
  expect(eu.get('new')).toBe(1);
});

test('no site is reported to have a write that was never made', async () => {
  const { us } = await start();
  const early = us.engine.waitFor('eu', { sent: 10_000 }, { timeoutMs: 1000 });
  await expect(world.value(early)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' });
});

test('a site without an address for its peer learns at once that a write has arrived', async () => {
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const us = await world.site('us', { peers: ['eu'] });
  await world.clock.advance(5000);
  await eu.keys().set('a', 1);
  const beganMs = world.clock.now();
  await world.value(eu.engine.waitFor('us'));
  expect(us.get('a')).toBe(1);
  expect(world.clock.now() - beganMs, 'in virtual time').toBeLessThan(1000);
});

test('a listener can retry a task that has failed', async () => {
  const { eu, tasks, us } = await start();
  await eu.keys().set('a', 1);
  world.lines.cut('eu');
  us.engine.on('task', ({ id, state }) => {
    if (state !== 'failed') return;
    world.lines.heal();
    tasks.retry(id);
  });
  tasks.start('eu', { maxRetries: 1 });
  await world.clock.until(() => us.get('a') === 1);
});

test('a listener that starts the next task does not keep an engine from closing', async () => {
  const { tasks, us } = await start();
  world.lines.cut('eu');
  let started = 0;
  us.engine.on('task', ({ site, state }) => {
    if (state === 'cancelled' && ++started < 100) tasks.start(site);
  });
  tasks.start('eu');
  await world.value(us.engine.close());
  expect(started).toBe(1);
});

test('a call that waits for a peer ends when the peer is removed', async () => {
  const { us } = await start();
  const waiting = us.engine.waitFor('eu', { taken: 100 });
  us.engine.removePeer('eu');
  await expect(waiting).rejects.toMatchObject({ code: 'ERR_ABORTED' });
});

test('the first dry run shows the keys of the first copy', async () => {
  const { eu, us } = await start();
  for (const key of ['a', 'b', 'c']) await eu.keys().set(key, 1);
  const { changes } = await world.value(us.engine.dryRun('eu'));
  expect(changes.map(({ key, outcome }) => `${key} ${outcome}`)).toEqual([
    'a taken',
    'b taken',
    'c taken',
  ]);
  expect([us.text(), eu.status().sent]).toEqual(['', 0]);
});

test('a task that is paused before its first request is not completed by that', async () => {
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const us = await world.site('us', { peers: [{ ...manual, maxBytesPerSec: 1000 }] });
  const { tasks } = us.engine;
  await world.value(tasks.done(tasks.start('eu').id));
  await eu.keys().set('a', 1);
  // The bytes of the first task are not paid for yet, so this one waits.
  const { id } = tasks.start('eu');
  tasks.pause(id);
  await world.clock.settle();
  tasks.resume(id);
  await world.value(tasks.done(id));
  expect(us.get('a')).toBe(1);
});

test('a request that a pause has aborted is not a failure of the task or of the peer', async () => {
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const { engine } = await world.site('us', { peers: ['eu'] });
  await eu.keys().set('a', 1);
  await world.agree();
  const { id } = engine.tasks.start('eu');
  engine.tasks.pause(id);
  engine.pause();
  await world.clock.settle();
  expect(engine.peers()).toMatchObject([{ state: 'paused', reason: undefined }]);
  engine.tasks.resume(id);
  expect(await world.value(engine.tasks.done(id))).toMatchObject({ failures: 0 });
});

test('a task is completed although its peer was restored to before the target', async () => {
  const { eu, tasks, us } = await start();
  await eu.keys().set('kept', 1);
  await world.value(tasks.done(tasks.start('eu').id));
  const machine = await eu.image();
  for (let at = 0; at < 50; at++) await eu.keys().set(`key ${at}`, at);
  const { id } = tasks.start('eu', { batchSize: 1 });
  await world.clock.until(() => us.get('key 0') === 0, 1000, 1);
  await world.value(eu.engine.close());
  const back = await world.site('eu', { peers: [{ site: 'us' }], machine, ...drawing(0.6) });
  await back.keys().set('new', 1);
  await world.value(tasks.done(id));
  expect(us.get('new')).toBe(1);
});
