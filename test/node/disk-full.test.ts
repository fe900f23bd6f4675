// Members whose disks have little room left, or none, among others that have enough.
import { Readable } from 'node:stream';
import { CoxswainError, MemoryStorage } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { LevelStorage } from 'coxswain/level';
import { SimulatedDisk } from 'coxswain/testkit';
import { afterEach, describe, expect, test } from 'vitest';
import { storageWith, World } from '../support/cluster/nodes.ts';
import { Recorder } from '../support/cluster/recorder.ts';

const MIN_FREE_BYTES = 64 * 1024 * 1024;
const refused = { code: 'ERR_DISK_FULL', outcome: 'not-applied', retryable: true };

let world: World;
afterEach(() => world.close());

/** Member `a` leads; how much room each has is in the test's hands. */
async function start() {
  world = new World('abc');
  const free = new Map([...'abc'].map((id) => [id, MIN_FREE_BYTES]));
  for (const id of 'abc') {
    const health = () => ({ freeBytes: free.get(id) ?? 0, lastSyncMs: 3 });
    const machine = new Recorder();
    const storage = storageWith(new MemoryStorage(), { health });
    await world.open(id, { storage, stateMachine: machine });
  }
  const leader = await world.elect('a');
  await world.value(leader.propose('first'));
  return { free, leader };
}

function healthOf(id: string) {
  const { gauges, health } = world.node(id).metrics();
  return [health.reasons, gauges.freeBytes, gauges.lastSyncMs];
}

test('busy followers soon notice that another program has taken the room', async () => {
  const { free, leader } = await start();
  for (const id of 'abc') free.set(id, 1024 ** 4);
  await world.clock.advance(400);
  for (const id of 'bc') free.set(id, MIN_FREE_BYTES - 1);
  await world.settled(leader.propose('x'.repeat(200_000)));
  await world.clock.advance(400);
  await expect(world.value(leader.propose('x'))).rejects.toMatchObject(refused);
});

describe('a leader whose disk is almost full, like those of its followers,', () => {
  test('refuses commands of all members, and accepts them when there is room again', async () => {
    const { free, leader } = await start();
    const other = world.node('b');
    const session = await world.value(other.openSession());
    const { last } = leader.status();
    for (const id of 'bc') free.set(id, 0);
    await world.clock.advance(400);
    free.set('a', MIN_FREE_BYTES - 1);
    await world.clock.advance(1000);
    const message = expect.stringMatching(
      /^67108863 bytes .* leader, a; .* minFreeBytes is 67108864$/,
    );
    const begunMs = world.clock.now();
    const calls = [leader.propose('x'), other.propose('x'), session.propose('x')];
    const results = await Promise.all(calls.map((call) => world.settled<unknown>(call)));
    for (const result of results) expect(result).toMatchObject({ reason: { ...refused, message } });
    // At once: nobody tries until time runs out.
    expect(world.clock.now() - begunMs).toBeLessThan(100);
    expect(leader.status()).toMatchObject({ last, waiting: 0 });
    expect(healthOf('a')).toEqual([['disk-low'], MIN_FREE_BYTES - 1, 3]);
    free.set('a', MIN_FREE_BYTES);
    expect(healthOf('a')).toEqual([[], MIN_FREE_BYTES, 3]);
    await expect(world.value(leader.propose('x'))).rejects.toThrow('b, c have less free space');
    free.set('b', MIN_FREE_BYTES);
    await world.clock.advance(400);
    await world.value(leader.propose('own'));
    await world.value(other.propose('forwarded'));
    await world.value(session.propose('numbered'));
    const commands = await world.value(leader.read(undefined));
    expect(commands).toEqual(['first', 'own', 'forwarded', 'numbered']);
  });

  test('still answers reads, decides unknown outcomes, and changes members', async () => {
    const { free, leader } = await start();
    const session = await world.value(leader.openSession());
    world.network.isolate('a');
    const lost = await world.settled(session.propose('lost', { timeoutMs: 20 }));
    expect(lost).toMatchObject({ reason: { outcome: 'unknown', sequence: 1 } });
    for (const id of 'abc') free.set(id, 0);
    world.network.heal();
    await world.elect('a');
    expect(await world.value(session.outcome(1))).toMatchObject({ applied: expect.any(Boolean) });
    await world.value(session.close());
    await world.join('d');
    await world.value(leader.replaceMember('c', { id: 'd', address: 'd' }));
    expect(leader.members().effective.voters.map(({ id }) => id)).toEqual(['a', 'b', 'd']);
    expect(await world.value(leader.read(undefined))).toContain('first');
  });

  test('follows the configured minFreeBytes', async () => {
    const { free, leader } = await start();
    for (const id of 'bc') free.set(id, 0);
    await world.clock.advance(400);
    free.set('a', 1000);
    leader.configure({ minFreeBytes: 1001 });
    expect(await world.settled(leader.propose('x'))).toMatchObject({ reason: refused });
    leader.configure({ minFreeBytes: 1000 });
    world.node('b').configure({ minFreeBytes: 0 });
    await world.clock.advance(400);
    await world.value(leader.propose('x'));
  });
});

test('a follower whose disk is almost full accepts everything from its leader', async () => {
  const { free, leader } = await start();
  free.set('b', 0);
  await world.clock.advance(400);
  await world.value(world.node('b').propose('x'));
  expect(healthOf('b')).toEqual([['disk-low'], 0, 3]);
  expect(leader.metrics().health.node).toBe('ok');
});

test('a leader on disk notices free space without writing anything', async () => {
  world = new World('a');
  const disk = new SimulatedDisk({ clock: world.clock });
  const storage = await world.value(LevelStorage.open('/data/a', { system: disk.system }));
  await world.value(world.open('a', { storage }));
  const leader = await world.elect('a');
  await world.value(leader.propose('first'));
  disk.freeBytes = MIN_FREE_BYTES - 1;
  // To ask makes it look; who asks next is told what it saw.
  await world.clock.advance(1000);
  leader.metrics();
  await world.clock.settle();
  expect(await world.settled(leader.propose('refused'))).toMatchObject({ reason: refused });
  disk.freeBytes = 2 * MIN_FREE_BYTES;
  await world.clock.advance(1000);
  await world.value(leader.propose('second'));
  expect(await world.value(leader.read(undefined))).toEqual(['first', 'second']);
});

test('a write that finds the disk full stops the node, and the error names the disk', async () => {
  world = new World('a');
  const storage = new MemoryStorage();
  let isFull = false;
  const full = new CoxswainError('ERR_DISK_FULL', 'could not write: no space left');
  const write = storageWith(storage, {
    write: (batch) => (isFull ? Promise.reject(full) : storage.log.write(batch)),
  });
  await world.open('a', { storage: write });
  const leader = await world.elect('a');
  isFull = true;
  expect(await world.settled(leader.propose('x'))).toMatchObject({
    reason: { code: 'ERR_DISK_FULL', outcome: 'unknown', retryable: false },
  });
  expect(world.faults).toEqual([full]);
  const { counters, health } = leader.metrics();
  expect([health.reasons, counters.storeFailures]).toEqual([['ERR_DISK_FULL'], 1]);
});

test('a disk without room for a snapshot does not stop the node', async () => {
  world = new World('a');
  const storage = new MemoryStorage();
  const { save } = storage.snapshots;
  const full = new CoxswainError('ERR_DISK_FULL', 'could not write: no space left');
  storage.snapshots.save = () => Promise.reject(full);
  await world.open('a', { storage, snapshot: { everyEntries: 5, keepEntries: 0 } });
  const leader = await world.elect('a');
  for (let count = 0; count < 10; count++) await world.value(leader.propose(`${count}`));
  expect([leader.status().snapshot, world.faults]).toEqual([undefined, []]);
  storage.snapshots.save = save;
  await world.clock.advance(10_000);
  await world.value(leader.propose('last'));
  expect(leader.status().snapshot?.index).toBeGreaterThan(10);
});

test('a snapshot store on disk stops before the reserve, and leaves nothing behind', async () => {
  world = new World('a');
  const disk = new SimulatedDisk({ clock: world.clock });
  const storage = await world.value(FileStorage.open('/data/a', { system: disk.system }));
  const save = (id: string, reserveBytes?: number) => {
    const chunks = Readable.from([new Uint8Array(3 * 2 ** 20)]);
    const info = { id, index: 1, term: 1, header: new Uint8Array(1) };
    return storage.snapshots.save(info, chunks, new AbortController().signal, reserveBytes);
  };
  const freeBytes = MIN_FREE_BYTES + 2 * 2 ** 20;
  disk.freeBytes = freeBytes;
  const full = { reason: { code: 'ERR_DISK_FULL' } };
  expect(await world.settled(save('copy', MIN_FREE_BYTES))).toMatchObject(full);
  expect(disk.freeBytes).toBe(freeBytes);
  await world.value(save('snapshot'));
  await world.value(storage.close());
});
