// No request, status or wait reads a backlog again. The tests count the versions that are decoded.
import { PullStrategy, PushStrategy } from 'coxswain/sync';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const BACKLOG = 1000;

async function openPair(strategies?) {
  const world = new SyncWorld();
  onTestFinished(async () => void (await world.close()));
  const hub = await world.site('hub', { peers: [{ site: 'till' }] });
  const till = await world.site('till', {
    peers: [{ site: 'hub', addresses: ['hub'], strategies }],
  });
  for (const { engine } of [hub, till]) engine.on('status', () => undefined);
  await world.clock.advance(3000);
  const writeOffline = async () => {
    world.lines.cut('till');
    await Promise.all(Array.from({ length: BACKLOG }, (_, at) => till.keys().set(`sale-${at}`, 1)));
    world.lines.heal();
  };
  /** Returns how many versions of the log each site has read meanwhile. */
  const decodedBy = async (work) => {
    const spies = [hub, till].map(({ machine }) => vi.spyOn(machine.siteLog, 'after'));
    await work();
    const sum = (spy) =>
      spy.mock.results.reduce((n, { value }) => n + (value?.versions.length ?? 0), 0);
    const counts = spies.map(sum);
    for (const spy of spies) spy.mockRestore();
    return counts;
  };
  return { decodedBy, hub, till, world, writeOffline };
}

test.each([
  ['long polls', undefined],
  ['a pull each hour', [new PushStrategy(), new PullStrategy({ pullIntervalMs: 3_600_000 })]],
])('changes after a backlog do not read that backlog, with %s', async (_, strategies) => {
  const { decodedBy, hub, till, world, writeOffline } = await openPair(strategies);
  await writeOffline();
  const change = async (value) => {
    await till.keys().set('price', value);
    await world.value(till.engine.waitFor('hub'));
    await world.clock.advance(100);
  };
  for (const value of [0, 1]) await change(value);
  const counts = await decodedBy(async () => {
    for (let value = 2; value <= 6; value++) await change(value);
  });
  expect(hub.get('price')).toBe(6);
  expect(Math.max(...counts)).toBeLessThan(BACKLOG / 2);
});

test('the count of unsent changes reads a backlog once, despite many batches', async () => {
  const { decodedBy, till, world } = await openPair([new PushStrategy({ batchSize: 50 })]);
  till.engine.pause();
  for (let at = 0; at < BACKLOG; at++) await till.keys().set(`order-${at}`, 1);
  const seen = new Set();
  till.engine.on('status', ({ unsent }) => seen.add(unsent));
  till.engine.resume();
  const [, decoded] = await decodedBy(() => world.value(till.engine.waitFor('hub')));
  expect([950, 500, 0].filter((count) => !seen.has(count))).toEqual([]);
  expect(decoded).toBeLessThan(4 * BACKLOG);
});

test('a backlog is not counted for an event that nobody listens to', async () => {
  const { decodedBy, till } = await openPair();
  till.engine.pause();
  till.engine.removeAllListeners();
  await Promise.all(Array.from({ length: BACKLOG }, (_, at) => till.keys().set(`sale-${at}`, 1)));
  const [, decoded] = await decodedBy(() => till.engine.close());
  expect(decoded).toBeLessThan(BACKLOG / 10);
  expect(till.status()).toMatchObject({ state: 'stopped', unsent: BACKLOG });
});
