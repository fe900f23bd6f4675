// The memory quota counts all machines of a process, so this test runs alone.
import { KvMachine } from 'coxswain/kv';
import { expect, onTestFinished, test } from 'vitest';
import { createAndDelete } from '../../../support/sync/create-and-delete.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

test('tombstones give way to the memory quota, the oldest first, and never fill it', async () => {
  const world = new SyncWorld();
  onTestFinished(async () => void (await world.close()));
  const settings = { site: 'eu@1', keepRevisions: 1000, keepVersions: 1 };
  const machine = await KvMachine.create(settings, { memoryBytes: 32 * 1024 * 1024 });
  const eu = await world.site('eu', { peers: [{ site: 'us' }], machine });
  const memory = () => machine.quotas().find(({ name }) => name === 'memory');
  let count = 0;
  while (machine.roomForTombstones === Infinity) await createAndDelete(eu, 'shop', 1000 * count++);
  await createAndDelete(eu, 'shop', 1000 * count);
  expect(memory().usedBytes).toBeLessThan(memory().limitBytes);
  await world.clock.advance(61_000);
  expect(machine.roomForTombstones).toBe(Infinity);
  const keys = ['order 0', `order ${1000 * count - 1}`];
  expect(keys.map((key) => eu.latest(key)?.deleted)).toEqual([undefined, true]);
});
