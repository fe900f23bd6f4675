// Machines with `syncApplied`: snapshots without a copy of the state, the copies that followers and
// backups get, and databases that are missing or too old.
import { Writable } from 'node:stream';
import { CoxswainError, type LogPosition, MemoryStorage, type StateMachine } from 'coxswain';
import { backup, recover, stat, verify } from 'coxswain/maintenance';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { headOf } from '../../src/formats/index.ts';
import { Fleet, type FleetOptions } from '../support/cluster/fleet.ts';
import {
  EMPTY,
  StoredReplica,
  SyncedReplica,
  TestDatabase,
} from '../support/cluster/stored-replica.ts';

let fleet: Fleet;
afterEach(() => fleet.world.close());

/** `a` leads, and all members have two commands. */
async function start(ids: string, more: Partial<FleetOptions> = {}) {
  const databases = { a: new TestDatabase(), b: new TestDatabase(), c: new TestDatabase() };
  fleet = new Fleet({
    ids,
    options: { snapshot: { keepEntries: 0 } },
    machine: (id) => new SyncedReplica(databases[id as 'a']),
    ...more,
  });
  await fleet.startAll();
  await fleet.world.elect('a');
  await fleet.propose(2);
  await fleet.inStep();
  return databases;
}

const node = (id: string) => fleet.world.node(id);
const snapshot = (id: string) => fleet.world.value(node(id).takeSnapshot());
const open = (id: string, stateMachine?: StateMachine<string, number, void, readonly string[]>) =>
  fleet.world.value(fleet.start(id, stateMachine && { stateMachine }));
const diskOf = (id: string) => fleet.disks.get(id) as MemoryStorage;
const storeOf = (id: string) => async () => diskOf(id);

async function isShallow(id: string): Promise<boolean> {
  const latest = await diskOf(id).snapshots.latest();
  return latest !== undefined && headOf(latest).isShallow === true;
}

/** Returns a function that lists the snapshots which the store of this member has kept. */
function watchKept(id: string): () => readonly string[] | undefined {
  const prune = vi.spyOn(diskOf(id).snapshots, 'prune');
  return () => prune.mock.lastCall?.[0];
}

describe('shallow snapshots', () => {
  test('the log is compacted without a copy, and a power cut loses nothing', async () => {
    const { a } = await start('a');
    await fleet.world.value(node('a').openSession());
    const { index } = await snapshot('a');
    expect(node('a').status().base).toBe(index);
    await fleet.propose(1, 'unsynced');
    await fleet.crash('a');
    a.cutPower();
    await open('a');
    await fleet.inStep();
    expect(a).toMatchObject({ copies: 0, restores: 0 });
    expect(a.written.commands).toEqual(['c0', 'c1', 'unsynced0']);
    expect(node('a').status().sessions).toBe(1);
  });

  test('no snapshot is stored before the sync of the machine has ended', async () => {
    class Slow extends SyncedReplica {
      override syncApplied(): Promise<void> {
        return new Promise((resolve) => void fleet.world.clock.after(1000, resolve));
      }
    }
    await start('a', { machine: () => new Slow(new TestDatabase()) });
    const taken = node('a').takeSnapshot();
    await fleet.world.clock.advance(500);
    expect(node('a').status().snapshot).toBeUndefined();
    await fleet.world.value(taken);
  });

  test('a start after a close reads no command from the log', async () => {
    await start('a');
    const { last } = node('a').status();
    await fleet.stop('a');
    const read = vi.spyOn(diskOf('a').log, 'read');
    await open('a');
    await fleet.inStep();
    expect(read.mock.calls.filter(([from]) => from <= last)).toEqual([]);
  });

  test('a machine whose position lags after its sync stops, and keeps its log', async () => {
    class Lagging extends SyncedReplica {
      override lastApplied(): LogPosition {
        return EMPTY.position;
      }
    }
    await start('a', { machine: () => new Lagging(new TestDatabase()) });
    const message = expect.stringContaining('Store the position with every command');
    await expect(snapshot('a')).rejects.toMatchObject({ code: 'ERR_STATE_MACHINE', message });
    await fleet.stop('a');
    expect(await stat(storeOf('a'))).toMatchObject({ snapshot: undefined, base: { index: 0 } });
  });

  test('syncApplied needs lastApplied, and excludes incremental snapshots', async () => {
    await start('a');
    await fleet.stop('a');
    const machine = new SyncedReplica(new TestDatabase());
    const without = Object.assign(Object.create(machine), { lastApplied: undefined });
    await expect(open('a', without)).rejects.toThrow(/lastApplied/);
    const parts = fleet.start('a', { snapshot: { maxParts: 2 } });
    await expect(parts).rejects.toThrow(/maxParts.*syncApplied/);
  });
});

describe('whole copies of a machine with shallow snapshots', () => {
  async function leaveBehind() {
    const databases = await start('abc');
    await fleet.crash('c');
    await fleet.world.clock.advance(5000);
    await fleet.propose(2, 'missed');
    await snapshot('a');
    return databases;
  }

  test('a follower gets one copy, which both members remove afterwards', async () => {
    const { a, c } = await leaveBehind();
    await fleet.world.clock.advance(5000);
    expect(a.copies).toBe(0);
    const kept = ['a', 'c'].map(watchKept);
    await open('c');
    await fleet.inStep();
    await fleet.world.clock.advance(200);
    expect(a.copies).toBe(1);
    expect(c).toMatchObject({ restores: 1, synced: { commands: a.written.commands } });
    expect([await isShallow('a'), await isShallow('c')]).toEqual([true, true]);
    expect(kept.map((list) => list()?.length)).toEqual([1, 1]);
  });

  test('a copy leaves minFreeBytes free, and a shallow snapshot may use them', async () => {
    await start('a', { options: { minFreeBytes: 1234 } });
    const save = vi.spyOn(diskOf('a').snapshots, 'save');
    await snapshot('a');
    await fleet.world.value(node('a').backup(new Writable({ write: (_, __, done) => done() })));
    expect(save.mock.calls.slice(0, 2).map((args) => args.at(3))).toEqual([undefined, 1234]);
  });

  test('the log is still compacted while the disk has no room for a copy', async () => {
    const { a, c } = await leaveBehind();
    const { snapshots } = diskOf('a');
    const save = snapshots.save.bind(snapshots);
    const full = vi.spyOn(snapshots, 'save').mockImplementation(async (info, ...rest) => {
      if (headOf({ ...info, bytes: 0 }).isShallow) return save(info, ...rest);
      throw new CoxswainError('ERR_DISK_FULL', 'no space left on device');
    });
    await open('c');
    await fleet.world.clock.until(() => a.copies > 0);
    await fleet.propose(1, 'later');
    await snapshot('a');
    expect(c.restores).toBe(0);
    full.mockRestore();
    await fleet.inStep();
    expect(c.written.commands).toEqual(a.written.commands);
  });

  test('a backup has the whole state, although newer snapshots replace its own', async () => {
    const { a } = await start('a');
    await snapshot('a');
    const kept = watchKept('a');
    const chunks: Buffer[] = [];
    const waiting: (() => void)[] = [];
    const to = new Writable({
      highWaterMark: 1,
      write: (chunk, _, done) => void (chunks.push(chunk) === 1 ? waiting.push(done) : done()),
    });
    const done = node('a').backup(to);
    await fleet.world.clock.until(() => waiting.length > 0);
    await fleet.propose(1, 'later');
    await snapshot('a');
    expect(kept()).toHaveLength(2);
    waiting[0]?.();
    await fleet.world.value(done);
    await fleet.world.clock.advance(50);
    expect(String(Buffer.concat(chunks))).toContain('["c0","c1"]');
    expect([a.copies, kept()?.length]).toEqual([1, 1]);
  });

  test('a backup that the close of its node interrupts rejects with ERR_CLOSED', async () => {
    await start('a');
    const { snapshots } = diskOf('a');
    let fail: (() => void) | undefined;
    vi.spyOn(snapshots, 'read').mockImplementation(async function* () {
      yield await new Promise<never>((_, reject) => {
        fail = () => reject(new CoxswainError('ERR_STORE_FAILED', 'the snapshot store is closed'));
      });
    });
    const done = node('a').backup(new Writable({ write: (_chunk, _, next) => next() }));
    await fleet.world.clock.until(() => fail !== undefined);
    await fleet.stop('a');
    fail?.();
    await expect(done).rejects.toMatchObject({ code: 'ERR_CLOSED' });
  });
});

describe('a database that is older than its shallow snapshot', () => {
  test.each(['missing', 'older'])('one that is %s is fetched in an idle cluster', async (kind) => {
    const { a, c } = await start('abc');
    const older = c.written;
    await fleet.propose(1, 'lost');
    await fleet.inStep();
    await fleet.stop('c');
    c.replace(kind === 'older' ? older : EMPTY);
    await open('c');
    const early = fleet.world.value(node('c').read(undefined, { consistency: 'local' }));
    await expect(early).rejects.toMatchObject({ code: 'ERR_DIVERGED', retryable: true });
    await fleet.world.clock.until(() => c.restores === 1);
    await fleet.world.clock.advance(50);
    expect(await fleet.world.value(node('c').read())).toEqual(a.written.commands);
  });

  test('it gets no command before it is fetched, so a restart still finds the gap', async () => {
    const { a, c } = await start('abc');
    await snapshot('c');
    await fleet.propose(2, 'later');
    await fleet.inStep();
    await fleet.crash('c');
    c.replace(EMPTY);
    fleet.world.network.isolate('c');
    await open('c');
    await fleet.world.clock.advance(1000);
    await fleet.stop('c');
    expect(c.written).toEqual(EMPTY);
    fleet.world.network.heal();
    await open('c');
    await fleet.world.clock.until(() => c.restores === 1);
    await fleet.inStep();
    expect(c.written.commands).toEqual(a.written.commands);
  });

  test('a repaired machine stays repaired, whenever the power is cut', async () => {
    const options = { snapshot: { keepEntries: 0 }, verifyEveryEntries: 3 };
    const { a, c } = await start('abc', { options });
    await snapshot('c');
    c.replace({ ...c.written, commands: ['wrong'] });
    const repaired = new Promise<void>((resolve) => {
      node('c').on('divergence', (event) => event.repaired && resolve(c.cutPower()));
    });
    await fleet.propose(8, 'later');
    await fleet.world.value(repaired);
    expect(c.written.commands.slice(0, 2)).toEqual(['c0', 'c1']);
    await fleet.inStep();
    expect(c.written.commands).toEqual(a.written.commands);
  });

  test('the right database is used as it is once it is back', async () => {
    const { c } = await start('abc');
    await fleet.stop('c');
    const right = c.written;
    c.replace(EMPTY);
    fleet.world.network.isolate('c');
    await open('c');
    await fleet.stop('c');
    c.replace(right);
    await open('c');
    const read = node('c').read(undefined, { consistency: 'local' });
    expect(await fleet.world.value(read)).toEqual(['c0', 'c1']);
  });

  test('a member that is alone refuses it, and names the entry that it needs', async () => {
    const { a } = await start('a');
    await fleet.stop('a');
    const { position } = a.written;
    a.replace(EMPTY);
    const message = expect.stringMatching(`own data is missing .* up to entry ${position.index},`);
    await expect(open('a')).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT', message });
    a.replace({ position: { ...position, term: 99 }, commands: [] });
    await expect(open('a')).rejects.toThrow(/belongs to another data directory/);
  });
});

describe('a database whose folder is lost', () => {
  test('the refused start leaves the new folder empty, so the member can still join', async () => {
    const { c } = await start('abc');
    await fleet.stop('c');
    const storage = new MemoryStorage();
    const refused = fleet.start('c', { storage });
    await expect(refused).rejects.toThrow(/belongs to another data directory/);
    c.replace(EMPTY);
    await fleet.world.value(fleet.start('c', { storage, bootstrap: undefined, join: true }));
    expect(node('c').status()).toMatchObject({ waitsToBeAdded: true, voters: [] });
  });
});

describe('offline tools and shallow snapshots', () => {
  const first = { cluster: 'again', id: 'a', address: 'a' };

  test('backup, recover and verify refuse the store, and say what to do', async () => {
    const { a } = await start('a');
    await fleet.stop('a');
    const target = async () => new MemoryStorage();
    const refusal = /lacks the state up to entry .* node\.backup\(\)/;
    await expect(backup(storeOf('a'), target)).rejects.toThrow(refusal);
    await expect(recover(storeOf('a'), target, first)).rejects.toThrow(refusal);
    const advice = expect.stringContaining('syncApplied');
    expect((await verify(storeOf('a'))).findings).toMatchObject([{ advice }]);
    expect((await stat(storeOf('a'))).snapshot?.synced).toEqual(a.synced.position);
  });

  test('a start without syncApplied completes the store, even without a majority', async () => {
    const { b } = await start('abc');
    await snapshot('b');
    await fleet.propose(2, 'later');
    await fleet.inStep();
    for (const id of 'bac') await fleet.crash(id);
    await open('b', new StoredReplica(b));
    await snapshot('b');
    await fleet.stop('b');
    const storage = new MemoryStorage();
    await recover(storeOf('b'), async () => storage, first);
    const stateMachine = new SyncedReplica(new TestDatabase());
    const bootstrap = [{ id: 'a', address: 'a' }];
    const again = fleet.start('a', { ...first, bootstrap, storage, stateMachine });
    const read = (await fleet.world.value(again)).read();
    expect(await fleet.world.value(read)).toEqual(['c0', 'c1', 'later0', 'later1']);
  });
});
