// Resolved conflicts give way to new ones, however a version arrives. Open ones never do.
import { resolvers } from 'coxswain/conflicts';
import { afterEach, expect, test, vi } from 'vitest';
import {
  type EngineSite,
  HOLDS_EARLY_VERSIONS,
  SyncWorld,
} from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
let eu: EngineSite;
let us: EngineSite;
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

/** `us` has room for three conflicts. Versions only move when a task pulls them. */
async function start(resolver = resolvers.acceptSource()) {
  world = new SyncWorld(HOLDS_EARLY_VERSIONS);
  const peer = (site: string) => ({ site, addresses: [site], strategies: [] });
  eu = await world.site('eu', { peers: [peer('us')] });
  us = await world.site('us', { peers: [peer('eu')], receiver: { maxConflicts: 3, resolver } });
  await send();
}

function send(direction = 'pull') {
  const [{ engine }, peer] = direction === 'pull' ? [us, 'eu'] : [eu, 'us'];
  const { id } = engine.tasks.start(peer, { direction, maxRetries: 5 });
  return world.value(engine.tasks.done(id));
}

async function diverge(keys: string) {
  for (const key of keys) for (const site of [us, eu]) await site.keys().set(key, site.name);
}

/** Fills the store. The next conflict, about `z`, waits in a dead letter. */
async function fillAndPark() {
  await diverge('abc');
  await send();
  eu.skewMs = 120_000;
  await diverge('z');
  await send();
  const [letter] = us.engine.deadLetters.list();
  return letter.id;
}

test('a dead letter is applied when it is due', async () => {
  await start();
  await fillAndPark();
  await world.clock.advance(180_000);
  expect([us.get('z'), us.status().deadLetters]).toEqual(['eu', 0]);
  expect(await us.receivers[0].conflicts.about('z')).toHaveLength(1);
});

test('a dead letter that is retried manually is applied', async () => {
  await start();
  const id = await fillAndPark();
  us.skewMs = 120_000;
  expect(await us.engine.deadLetters.retry(id)).toMatchObject({ type: 'resolved' });
});

test('a dead letter stays while all conflicts are open', async () => {
  await start(resolvers.manual());
  const id = await fillAndPark();
  us.skewMs = 120_000;
  await expect(us.engine.deadLetters.retry(id)).rejects.toMatchObject({ code: 'ERR_QUEUE_FULL' });
  expect(us.status().deadLetters).toBe(1);
  for (const key of 'abc') expect(await us.receivers[0].conflicts.about(key)).toHaveLength(1);
});

test('a due dead letter without room is tried once a minute, until there is room', async () => {
  await start(resolvers.manual());
  await fillAndPark();
  await world.clock.advance(180_000);
  const propose = vi.spyOn(us.proposer, 'propose');
  await world.clock.advance(180_000);
  expect(propose.mock.calls.filter(([{ type }]) => type === 'write').length).toBe(3);
  const { conflicts } = us.receivers[0];
  await conflicts.resolve((await conflicts.about('a'))[0], { type: 'source', by: 'ada' });
  await world.clock.advance(61_000);
  expect(await conflicts.about('z')).toHaveLength(1);
});

test.each(['pull', 'push'])('a %s of more conflicts than the store holds arrives', async (way) => {
  await start();
  await diverge('abcdefghij');
  await send(way);
  expect([...'abcdefghij'].map((key) => us.get(key))).toEqual(Array(10).fill('eu'));
});

test('a stream stops at the first conflict that has no room beside the open ones', async () => {
  await start(resolvers.manual());
  await diverge('abcde');
  await expect(send()).rejects.toMatchObject({ code: 'ERR_QUEUE_FULL' });
  const records = await Promise.all(
    [...'abcde'].map((key) => us.receivers[0].conflicts.about(key)),
  );
  expect(records.map(({ length }) => length)).toEqual([1, 1, 1, 0, 0]);
});
