// A site that has reached a quota pauses receiving, and resumes by itself.
import { changeSettings } from 'coxswain/kv';
import { afterEach, expect, test, vi } from 'vitest';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

test.each(['pulls', 'is pushed to'])('a full site that %s waits for room', async (way) => {
  world = new SyncWorld();
  const isPulling = way === 'pulls';
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const eu = await world.site('eu', { peers: [isPulling ? { site: 'us' } : 'us'] });
  const peers = [isPulling ? 'eu' : { site: 'eu' }];
  const us = await world.site('us', { peers, engine: { logger } });
  await eu.keys().set('first', 1);
  await us.keys().set('own', 'x'.repeat(5000));
  await world.agree();
  await changeSettings(us.proposer, { maxBytes: 8000 });
  const { taken } = us.status();
  await eu.keys().set('long', 'x'.repeat(5000));
  await world.clock.until(() => us.status().state === 'full');
  await us.keys().set('sent while full', 1);

  await world.clock.advance(10 * 60_000);
  const reason = expect.stringMatching(/^us is full, and pauses receiving from eu: .*maxBytes/);
  expect(us.status()).toMatchObject({ state: 'full', reason, taken, deadLetters: 0 });
  expect(eu.status()).toMatchObject({ state: 'syncing', isLost: false });
  expect((isPulling ? us : eu).status().reason).toEqual(reason);
  expect(logger.warn.mock.calls).toEqual([[{ peer: 'eu' }, reason]]);
  expect([us.get('long'), eu.get('sent while full')]).toEqual([undefined, 1]);

  await us.keys().delete('own');
  await world.clock.until(() => us.get('long') !== undefined, 6000);
  await world.agree();
  expect(us.status()).toMatchObject({ state: 'current', reason: undefined });
});
