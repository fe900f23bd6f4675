// The log of a member stays short, also if its commands are long or its disk is small.
import { MemoryStorage } from 'coxswain';
import { afterEach, expect, test } from 'vitest';
import { type Options, storageWith, World } from '../support/cluster/nodes.ts';

const MIB = 1024 * 1024;
/** Four of these entries count a little less than 1 MiB. */
const COMMAND = 'x'.repeat(MIB / 4 - 100);

let world: World;
afterEach(() => world.close());

const stateless = () => ({ apply: () => 0, snapshot: () => Buffer.of(), restore() {} });

async function start(ids: string, options: Partial<Options>) {
  world = new World(ids);
  for (const id of ids) await world.open(id, { stateMachine: stateless(), ...options });
  return world.elect('a');
}

async function propose(count: number) {
  for (let at = 0; at < count; at++) await world.value(world.node('a').propose(COMMAND));
}

test.each([
  ['by default', 'ab', {}, 140, 128],
  ['with maxKeptBytes', 'ab', { maxKeptBytes: 2 * MIB }, 12, 8],
  ['in a cluster of one', 'a', {}, 12, 4],
  ['with a raised keepEntries', 'a', { keepEntries: 20_000 }, 12, 14],
])('the entries before a snapshot are limited in bytes %s', async (_, ids, snapshot, all, kept) => {
  const leader = await start(ids, { snapshot });
  await propose(all);
  const { index } = await world.value(leader.takeSnapshot());
  expect(index - leader.status().base).toBe(kept);
});

/** A disk of this size that holds nothing but the log of `a`. */
function onDisk(storage: MemoryStorage, bytes: () => number) {
  const health = () => {
    const { base = 0, last = 0 } = world.nodes.get('a')?.status() ?? {};
    return { freeBytes: bytes() - (last - base) * COMMAND.length };
  };
  return { storage: storageWith(storage, { health }), minFreeBytes: 4 * MIB };
}

test('a member on a small disk frees its log before it has to refuse a command', async () => {
  const leader = await start(
    'a',
    onDisk(new MemoryStorage(), () => 8 * MIB),
  );
  await propose(60);
  const { base, last } = leader.status();
  expect(last - base).toBeLessThan(16);
});

test.each([
  ['without a snapshot', false],
  ['behind a snapshot', true],
])('a log that has filled the disk %s is freed', async (_, hasSnapshot) => {
  let size = Number.MAX_SAFE_INTEGER;
  const snapshot = { keepEntries: 20_000 };
  const leader = await start('a', { ...onDisk(new MemoryStorage(), () => size), snapshot });
  await propose(24);
  if (hasSnapshot) await world.value(leader.takeSnapshot());
  size = 8 * MIB;
  await world.settled(leader.propose('may be refused'));
  await world.clock.advance(100);
  expect(leader.status().base).toBeGreaterThanOrEqual(26);
  await propose(1);
});
