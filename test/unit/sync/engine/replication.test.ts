// Sites that replicate to each other without faults: which keys arrive, and what it costs.
import { proposeWrites } from 'coxswain/kv';
import { PullStrategy } from 'coxswain/sync';
import { afterEach, expect, test } from 'vitest';
import { HOLDS_EARLY_VERSIONS, SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

async function start(mode) {
  world = new SyncWorld(mode);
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

/** Writes one transaction, with a key for each letter. */
function writeAll({ proposer }, letters: string, value: number) {
  const content = Buffer.from(String(value));
  const writes = [...letters].map((key) => ({ namespace: 'shop', key, content }));
  return proposeWrites(proposer, { writes });
}

test('a site that catches up in small batches shows only states that its peer had', async () => {
  world = new SyncWorld();
  const eu = await world.site('eu', { peers: [{ site: 'us' }] });
  const peer = { site: 'eu', addresses: ['eu'], strategies: [new PullStrategy({ batchSize: 3 })] };
  const us = await world.site('us', { peers: [peer] });
  await world.agree();
  us.engine.pause();
  const stateOf = (site) => [...'abcdefg'].map((key) => site.get(key)).join();
  const [had, shown] = [[stateOf(eu)], new Set()];
  for (const [at, letters] of ['gf', 'e', 'gd', 'cb', 'fa', 'b', 'ge', 'dca'].entries()) {
    await writeAll(eu, letters, at);
    had.push(stateOf(eu));
  }
  const apply = us.machine.apply.bind(us.machine);
  us.machine.apply = (...given) => {
    const result = apply(...given);
    shown.add(stateOf(us));
    return result;
  };
  us.engine.resume();
  await world.agree();
  expect([...shown]).toEqual(had.filter((state) => shown.has(state)));
  expect(shown.size).toBeGreaterThan(3);
});

test('a later write overtakes a transaction that waits as dead letters', async () => {
  const { eu, us } = await start(HOLDS_EARLY_VERSIONS);
  await world.agree();
  eu.skewMs = 120_000;
  await writeAll(eu, 'ab', 1);
  eu.skewMs = 0;
  await writeAll(eu, 'c', 2);
  await world.clock.until(() => us.get('c') === 2);
  expect([us.get('a'), us.get('b')]).toEqual([undefined, undefined]);
  await world.agree();
});

test('replication resumes after ten minutes, although the missed changes are gone', async () => {
  world = new SyncWorld();
  const settings = { keepRevisions: 5, keepVersions: 1 };
  const eu = await world.site('eu', { peers: ['us'], settings });
  const us = await world.site('us', { peers: ['eu'], settings });
  await writeAll(eu, 'ab', 0);
  await world.agree();
  world.lines.cut('us');
  await eu.keys().delete('a');
  for (let value = 1; value <= 10; value++) await writeAll(eu, 'bc', value);
  await writeAll(us, 'd', 1);
  await world.clock.advance(600_000);
  world.lines.heal();
  await world.clock.advance(120_000);
  for (const site of [eu, us])
    expect([...'abcd'].map((key) => site.get(key))).toEqual([undefined, 10, 10, 1]);
});
