// A member that was away is sent the log or a snapshot, whichever is smaller.
import { MemoryStorage, type SnapshotSettings } from 'coxswain';
import { afterEach, expect, test } from 'vitest';
import { Fleet } from '../support/cluster/fleet.ts';
import { storageWith } from '../support/cluster/nodes.ts';
import { Replica } from '../support/cluster/replica.ts';

const STATE_BYTES = 10_000;
const MIN_FREE_BYTES = 1_000_000;
/** An entry with this command counts a little over 1,000 bytes. */
const COMMAND = 'x'.repeat(1000);

/** Its snapshot has the same length, whatever it has applied. */
class FixedSize extends Replica {
  override snapshot(): Uint8Array {
    return Buffer.from('[]'.padEnd(STATE_BYTES));
  }
}

let fleet: Fleet;
let freeBytes: number;
afterEach(() => fleet.world.close());

/** `a` leads and has a snapshot, and `c` has missed the last commands before that snapshot. */
async function start(missed: number, snapshot: Partial<SnapshotSettings>, ids = 'abc') {
  freeBytes = Number.MAX_SAFE_INTEGER;
  fleet = new Fleet({
    ids,
    options: { snapshot, minFreeBytes: MIN_FREE_BYTES },
    machine: (_, { world }) => new FixedSize({ clock: world.clock }),
  });
  for (const id of ids) {
    const storage = storageWith(new MemoryStorage(), { health: () => ({ freeBytes }) });
    await fleet.world.value(fleet.start(id, { storage }));
  }
  const leader = await fleet.world.elect('a');
  await fleet.propose(20, COMMAND);
  await fleet.inStep();
  fleet.world.network.isolate('c');
  await fleet.propose(missed, COMMAND);
  const { index } = await fleet.world.value(leader.takeSnapshot());
  return { leader, kept: () => index - leader.status().base };
}

test.each([
  ['the log, if that is shorter than the snapshot', 9, 1e9, 0],
  ['the snapshot, if that is shorter than the log', 10, 1e9, 1],
  ['the snapshot, if the log is longer than keepBytes', 9, 5000, 1],
])('a member that was away is sent %s', async (_, missed, keepBytes, snapshots) => {
  await start(missed, { keepEntries: 0, keepBytes });
  fleet.world.network.heal();
  await fleet.inStep();
  expect(fleet.world.node('c').metrics().counters.snapshotsReceived).toBe(snapshots);
});

test('keepEntries stay although they are longer than the snapshot', async () => {
  const { kept } = await start(0, { keepEntries: 15, keepBytes: 1e9 });
  expect(kept()).toBe(15);
});

test('a host that sets only keepEntries keeps exactly that many', async () => {
  const { kept } = await start(0, { keepEntries: 2 });
  expect(kept()).toBe(2);
});

test('a cluster of one keeps no log for followers', async () => {
  const { kept } = await start(0, { keepEntries: 2, keepBytes: 1e9 }, 'a');
  expect(kept()).toBe(2);
});

test('the log for followers is removed when the disk has no room for a snapshot', async () => {
  const { kept } = await start(0, { keepEntries: 2, keepBytes: 1e9 });
  freeBytes = MIN_FREE_BYTES + 2 * STATE_BYTES;
  await fleet.world.clock.advance(200);
  expect(kept()).toBe(9);
  freeBytes = MIN_FREE_BYTES + STATE_BYTES / 2;
  await fleet.world.clock.advance(200);
  expect(kept()).toBe(0);
});
