// Members that write their snapshots in parts: when a chain goes on, and who never sees a part.
import { PassThrough } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { CoxswainError, MemoryStorage, type SnapshotMeta, type SnapshotSettings } from 'coxswain';
import { backup, recover, stat, verify } from 'coxswain/maintenance';
import { afterEach, expect, test } from 'vitest';
import { backupHeadBytes, chainOf, decodeBackupHead } from '../../src/formats/index.ts';
import { Fleet } from '../support/cluster/fleet.ts';
import { Replica } from '../support/cluster/replica.ts';

class Appending extends Replica {
  declines = false;
  /** The number of commands at the last snapshot. */
  #saved = 0;

  override snapshot() {
    this.#saved = this.applied.length;
    return super.snapshot();
  }

  changesSince(): Uint8Array | undefined {
    if (this.declines) return undefined;
    const added = this.applied.slice(this.#saved);
    this.#saved = this.applied.length;
    return Buffer.from(JSON.stringify(added));
  }

  async restoreChanges(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    this.applied = [...this.applied, ...JSON.parse(await text(chunks))];
    this.restores.push(meta);
  }

  digest(): string {
    return this.query().join();
  }
}

let fleet: Fleet;
afterEach(() => fleet.world.close());

/** `a` leads, and has a state that is much longer than a part. */
async function start(ids: string, more: Partial<SnapshotSettings> = {}) {
  fleet = new Fleet({
    ids,
    options: { snapshot: { maxParts: 4, keepEntries: 0, ...more }, verifyEveryEntries: 5 },
    machine: (_, { world }) => new Appending({ clock: world.clock }),
  });
  await fleet.startAll();
  await fleet.world.elect('a');
  await fleet.propose(1, 'x'.repeat(5000));
}

async function chainAt(id = 'a') {
  const { snapshots } = fleet.disks.get(id);
  return chainOf(await snapshots.latest());
}

/** Proposes a command and takes a snapshot, `count` times. Returns the lengths of the chains. */
async function snapshots(count: number, id = 'a'): Promise<number[]> {
  const lengths: number[] = [];
  for (let at = 0; at < count; at++) {
    await fleet.propose(1);
    await fleet.inStep();
    await fleet.world.value(fleet.world.node(id).takeSnapshot());
    lengths.push((await chainAt(id)).length);
  }
  return lengths;
}

const commandsOf = (id: string) => fleet.replica(id).query();

/** Resolves with the commands after a restart, and rejects with the fault that prevents it. */
async function restart(id = 'a', more = {}): Promise<readonly string[]> {
  const read = async () => (await fleet.start(id, more)).read(undefined);
  return fleet.world.value(read());
}

test('a chain grows to maxParts, and a new one removes all its parts', async () => {
  await start('a');
  expect(await snapshots(4)).toEqual([1, 2, 3, 4]);
  const old = await chainAt();
  expect(old[3].bytes).toBeLessThan(old[0].bytes / 10);
  expect(await snapshots(2)).toEqual([1, 2]);
  for (const { id } of old) {
    const read = buffer(fleet.disks.get('a').snapshots.read(id));
    await expect(read).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
  }
});

test('a chain ends when its changes are as long as its base', async () => {
  await start('a');
  await snapshots(1);
  await fleet.propose(2, 'x'.repeat(5000));
  expect(await snapshots(2)).toEqual([2, 1]);
});

test('a part is due after its share of the log that a whole snapshot waits for', async () => {
  await start('a', { everyEntries: 1, expansionFactor: 4 });
  await snapshots(1);
  const { bytes, index } = fleet.world.node('a').status().snapshot;
  const [base] = await chainAt();
  await fleet.propose(1, 'x'.repeat(base.bytes / 2));
  await fleet.world.clock.advance(10);
  expect(fleet.world.node('a').status().snapshot).toMatchObject({ bytes, index });
  await fleet.propose(1, 'x'.repeat(base.bytes / 2));
  await fleet.world.clock.advance(10);
  expect(fleet.world.node('a').status().snapshot.index).toBeGreaterThan(index);
});

test('a restart restores all parts in order, and its next snapshot is whole', async () => {
  await start('a');
  await snapshots(3);
  const [commands, chain] = [commandsOf('a'), await chainAt()];
  await fleet.stop('a');
  expect(await restart()).toEqual(commands);
  const restores = fleet.replica('a').restores.map(({ hasMore, index }) => [index, hasMore]);
  expect(restores).toEqual(chain.map(({ index }, at) => [index, at < 2 || undefined]));
  expect(await snapshots(2)).toEqual([1, 2]);
});

test.each([0, 1, 2])('a member and verify refuse a chain without its part %i', async (missing) => {
  await start('a');
  await snapshots(3);
  const ids = (await chainAt()).map(({ id }) => id);
  const disk = fleet.disks.get('a');
  await disk.snapshots.prune(ids.toSpliced(missing, 1));
  await fleet.stop('a');
  expect((await verify(async () => disk)).findings[0]).toMatchObject({ code: 'ERR_STORE_CORRUPT' });
  await expect(restart()).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT' });
});

test('a machine without restoreChanges is refused a chain, and maxParts above 1', async () => {
  await start('a');
  await snapshots(2);
  await fleet.stop('a');
  const plain = () => ({ stateMachine: new Replica({ clock: fleet.world.clock }) });
  await expect(restart('a', plain())).rejects.toThrow(/snapshot.maxParts is 4.*changesSince/);
  const refused = { code: 'ERR_STORE_FORMAT', message: expect.stringMatching(/restoreChanges/) };
  await expect(restart('a', { ...plain(), snapshot: {} })).rejects.toMatchObject(refused);
});

test.each([
  ['no part, if it has stored the last one', 2, 0],
  ['all parts, if it has stored only the first ones', 1, 3],
])('a machine with lastApplied gets %s', async (_, part, restores) => {
  await start('a');
  await snapshots(3);
  const [{ applied }, commands] = [fleet.replica('a'), commandsOf('a')];
  const { index, term } = (await chainAt())[part];
  await fleet.stop('a');
  const stateMachine = Object.assign(new Appending({ clock: fleet.world.clock }), {
    applied: applied.filter((entry) => entry.index <= index),
    lastApplied: () => ({ index, term }),
  });
  expect(await restart('a', { stateMachine })).toEqual(commands);
  expect(stateMachine.restores).toHaveLength(restores);
});

test('lowering maxParts to 1 replaces a chain by a whole snapshot at once', async () => {
  await start('a');
  await snapshots(3);
  fleet.world.node('a').configure({ snapshot: { maxParts: 1 } });
  await fleet.world.clock.advance(10);
  expect(await chainAt()).toHaveLength(1);
});

test('the snapshot after one that found no room is whole, and loses no change', async () => {
  await start('a');
  await snapshots(2);
  const store = fleet.disks.get('a').snapshots;
  store.save = async () => {
    Reflect.deleteProperty(store, 'save');
    throw new CoxswainError('ERR_DISK_FULL', 'no space left');
  };
  expect(await snapshots(2)).toEqual([1, 2]);
  const commands = commandsOf('a');
  await fleet.stop('a');
  expect(await restart()).toEqual(commands);
});

test('a machine that declines to give its changes gets a whole snapshot', async () => {
  await start('a');
  await snapshots(2);
  fleet.machines.get('a').declines = true;
  expect(await snapshots(1)).toEqual([1]);
});

test('a machine that declines is not written whole as often as parts are due', async () => {
  await start('a', { everyEntries: 1, expansionFactor: 4 });
  await snapshots(1);
  const machine = fleet.machines.get('a');
  const isTakenAfter = async (bases: number) => {
    const before = await chainAt();
    await fleet.propose(1, 'x'.repeat(bases * before[0].bytes));
    await fleet.world.clock.advance(10);
    return (await chainAt()).at(-1).id !== before.at(-1).id;
  };
  machine.declines = true;
  expect([await isTakenAfter(1), await isTakenAfter(3)]).toEqual([true, false]);
  machine.declines = false;
  expect([await isTakenAfter(1), (await chainAt()).length]).toEqual([true, 2]);
  expect(await isTakenAfter(1)).toBe(true);
});

test('a leader takes no whole snapshots for a member that is down', async () => {
  await start('abc', { maxParts: 100 });
  await fleet.stop('c');
  // A new leader probes, so the entry that it would send next soon leaves its log.
  await fleet.world.value(fleet.world.node('a').transferLeadership('b'));
  const lengths: number[] = [];
  for (let round = 0; round < 4; round++) {
    await fleet.world.clock.advance(30_000);
    await snapshots(1, 'b');
    await fleet.world.clock.advance(10);
    lengths.push((await chainAt('b')).length);
  }
  expect(lengths).toEqual([1, 2, 3, 4]);
  await restart('c');
  await fleet.inStep();
  expect(commandsOf('c')).toEqual(commandsOf('a'));
});

test('a chain does not go on across a change of members', async () => {
  await start('abc');
  await snapshots(2);
  await fleet.world.value(fleet.world.node('a').changeMembers({ remove: ['c'] }));
  await fleet.stop('c');
  expect(await snapshots(2)).toEqual([1, 2]);
});

test.each([
  ['is idle', 0],
  ['takes a part after every command', 20],
])('a follower is sent a whole snapshot by a leader that %s', async (_, commands) => {
  await start('abc', { maxParts: 100 });
  await fleet.stop('c');
  fleet.world.node('a').configure({ snapshot: { everyEntries: 1, expansionFactor: 0 } });
  expect((await snapshots(3)).at(-1)).toBeGreaterThan(1);
  // This machine cannot restore changes, like that of an older release.
  const stateMachine = new Replica({ clock: fleet.world.clock });
  await fleet.world.value(fleet.start('c', { stateMachine, snapshot: {} }));
  for (let at = 0; at < commands; at++) {
    await fleet.propose(1);
    await fleet.world.clock.advance(10);
  }
  if (commands === 0) await fleet.inStep();
  expect(fleet.world.node('c').metrics().counters.snapshotsReceived).toBe(1);
  await fleet.inStep();
  expect(stateMachine.query()).toEqual(commandsOf('a'));
});

test('a diverged member is repaired, and builds nothing on its wrong parts', async () => {
  await start('abc');
  await snapshots(2);
  await snapshots(2, 'c');
  fleet.replica('c').applied[0] = { command: 'wrong', index: 0 };
  await fleet.propose(15);
  await fleet.world.clock.until(() => fleet.replica('c').restores.length > 0);
  expect(await snapshots(2, 'c')).toEqual([1, 2]);
  await fleet.stop('c');
  expect(await restart('c')).toEqual(commandsOf('a'));
});

test('the last part of an old chain is removed before the parts on which it builds', async () => {
  await start('a');
  await snapshots(4);
  const [ids, store] = [(await chainAt()).map(({ id }) => id), fleet.disks.get('a').snapshots];
  const [prune, kept] = [store.prune.bind(store), []];
  store.prune = (keep) => {
    kept.push(ids.filter((id) => keep.includes(id)));
    return prune(keep);
  };
  await snapshots(1);
  await fleet.world.clock.advance(10);
  expect(kept).toEqual([ids.slice(0, 3), []]);
});

test('a backup of a running member is a whole snapshot of all that is applied', async () => {
  await start('a');
  await snapshots(3);
  const [node, stream] = [fleet.world.node('a'), new PassThrough()];
  const [bytes] = await fleet.world.value(Promise.all([buffer(stream), node.backup(stream)]));
  const { snapshot } = await decodeBackupHead(bytes.subarray(0, backupHeadBytes(bytes)));
  expect(snapshot.index).toBe(node.status().applied);
  expect(chainOf({ ...snapshot, bytes: 0 })).toHaveLength(1);
});

test('backup and recover copy every part of a stopped member', async () => {
  await start('abc');
  await snapshots(3);
  const [commands, chain] = [commandsOf('a'), await chainAt()];
  const [disk, copy, recovered] = [fleet.disks.get('a'), new MemoryStorage(), new MemoryStorage()];
  for (const id of 'abc') await fleet.stop(id);
  await backup(
    async () => disk,
    async () => copy,
  );
  const bytes = chain.reduce((sum, part) => sum + part.bytes, 0);
  expect(await verify(async () => copy)).toMatchObject({ findings: [], snapshotBytes: bytes });
  expect((await stat(async () => copy)).snapshot).toMatchObject({ parts: 3, bytes });
  const member = { id: 'a', address: 'a' };
  await recover(
    async () => copy,
    async () => recovered,
    { cluster: 'new', ...member },
  );
  fleet.disks.set('a', recovered);
  expect(await restart('a', { cluster: 'new', bootstrap: [member] })).toEqual(commands);
});
