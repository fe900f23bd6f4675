// Machines that keep their state in a database: restarts, long batches, dropped snapshots, and the
// results of sessions.
import { Readable } from 'node:stream';
import { type Committed, CoxswainError, MemoryStorage, type SnapshotSource } from 'coxswain';
import { afterEach, expect, test } from 'vitest';
import { Fleet } from '../support/cluster/fleet.ts';
import { Replica } from '../support/cluster/replica.ts';
import { StoredReplica, TestDatabase } from '../support/cluster/stored-replica.ts';

let fleet: Fleet;
afterEach(() => fleet.world.close());

async function start(ids: string) {
  const databases = { a: new TestDatabase(), b: new TestDatabase(), c: new TestDatabase() };
  fleet = new Fleet({
    ids,
    options: { snapshot: { keepEntries: 0 } },
    machine: (id) => new StoredReplica(databases[id as 'a']),
  });
  await fleet.startAll();
  await fleet.world.elect('a');
  return databases;
}

async function restart(id: string): Promise<void> {
  await fleet.crash(id);
  await fleet.world.value(fleet.start(id));
}

const snapshot = (id: string) => fleet.world.value(fleet.world.node(id).takeSnapshot());

test('a start restores nothing if the snapshot ends after the last command', async () => {
  const { a } = await start('a');
  await fleet.propose(1);
  for (let round = 0; round < 2; round++) {
    await restart('a');
    await fleet.inStep();
    expect((await snapshot('a')).index).toBeGreaterThan(a.written.position.index);
  }
  await restart('a');
  await fleet.propose(1, 'later');
  expect(a).toMatchObject({ restores: 0, written: { commands: ['c0', 'later0'] } });
});

test('a start restores a database that lacks the last command of the snapshot', async () => {
  const { a } = await start('a');
  await fleet.propose(1);
  const older = a.written;
  await fleet.propose(1, 'lost');
  await restart('a');
  await fleet.inStep();
  await snapshot('a');
  await fleet.crash('a');
  a.replace(older);
  await fleet.world.value(fleet.start('a'));
  await fleet.inStep();
  expect(a).toMatchObject({ restores: 1, written: { commands: ['c0', 'lost0'] } });
});

test('a snapshot from the leader is restored once, and not at each start', async () => {
  const { c } = await start('abc');
  await fleet.stop('c');
  await fleet.propose(3);
  await fleet.world.value(fleet.world.node('a').openSession());
  await snapshot('a');
  await fleet.world.value(fleet.start('c'));
  await fleet.inStep();
  await restart('c');
  await fleet.world.value(fleet.world.node('a').openSession());
  await fleet.inStep();
  await snapshot('c');
  await restart('c');
  await fleet.inStep();
  expect(c).toMatchObject({ restores: 1, written: { commands: ['c0', 'c1', 'c2'] } });
});

/** Returns the sizes of the batches in each turn of the event loop. */
async function turnsWith(cost: { commandMs: number; batchMs: number }, isAsync: boolean) {
  const turns: number[][] = [];
  let spentMs = 0;
  let turn: number[] | undefined;
  class Slow extends Replica {
    applyBatch(entries: readonly Committed<string>[]) {
      if (turn === undefined) {
        turn = [];
        turns.push(turn);
        fleet.world.clock.soon(() => {
          turn = undefined;
        });
      }
      turn.push(entries.length);
      spentMs += cost.batchMs + entries.length * cost.commandMs;
      const results = entries.map(() => 1);
      return isAsync ? Promise.resolve(results) : results;
    }
  }
  fleet = new Fleet({ ids: 'a', machine: (_, { world }) => new Slow({ clock: world.clock }) });
  const { clock: time } = fleet.world;
  const clock = {
    now: () => time.now() + spentMs,
    wallMs: () => time.wallMs() + spentMs,
    after: time.after.bind(time),
    soon: time.soon.bind(time),
  };
  const node = await fleet.world.value(fleet.start('a', { clock, requestTimeoutMs: 600_000 }));
  await fleet.leader();
  await fleet.world.value(Promise.all(Array.from({ length: 2000 }, () => node.propose('x'))));
  return turns;
}

test.each([false, true])('slow batches end their turn in time (async: %s)', async (isAsync) => {
  const turns = await turnsWith({ commandMs: 1, batchMs: 0 }, isAsync);
  const counts = turns.map((sizes) => sizes.reduce((sum, size) => sum + size));
  expect(Math.max(...counts)).toBeLessThanOrEqual(60);
});

test('a commit that outlasts a time slice does not shrink batches to one command', async () => {
  const turns = await turnsWith({ commandMs: 0.01, batchMs: 30 }, false);
  expect(turns.flat().length).toBeLessThan(40);
});

const sources: Record<string, (end: () => void) => SnapshotSource> = {
  stream: (end) => Readable.from([Buffer.from('[]')]).on('close', end),
  generator: function* (end) {
    try {
      yield Buffer.from('[]');
    } finally {
      end();
    }
  },
  'async generator': async function* (end) {
    try {
      yield Buffer.from('[]');
    } finally {
      end();
    }
  },
};

test.each(Object.entries(sources))('a %s that a full disk refuses is ended', async (_, source) => {
  const counts = { begun: 0, ended: 0 };
  class Streaming extends Replica {
    override snapshot() {
      counts.begun++;
      return source(() => counts.ended++);
    }
  }
  fleet = new Fleet({ ids: 'a', machine: (_, { world }) => new Streaming({ clock: world.clock }) });
  const storage = new MemoryStorage();
  const save = storage.snapshots.save.bind(storage.snapshots);
  storage.snapshots.save = async (...given) => {
    if (counts.begun === 1) throw new CoxswainError('ERR_DISK_FULL', 'no space left on device');
    return save(...given);
  };
  await fleet.world.value(fleet.start('a', { storage }));
  await fleet.propose(1);
  await snapshot('a');
  await expect.poll(() => counts).toEqual({ begun: 2, ended: 2 });
});

test('a repeat whose result was lost in a restart reports its command as applied', async () => {
  const { a, b } = await start('abc');
  const { network } = fleet.world;
  const session = await fleet.world.value(fleet.world.node('c').openSession());
  for (const id of 'ab') network.cutOneWay(id, 'c');
  const answer = session.propose('once', { timeoutMs: 600_000 }).catch((error) => error);
  await fleet.world.clock.until(() => b.written.commands.length === 1);
  const { index } = a.written.position;
  network.isolate('c');
  for (const id of 'ab') await restart(id);
  await fleet.propose(1);
  await fleet.world.clock.until(() => b.written.commands.length === 2);
  for (const id of 'ab') await snapshot(id);
  network.heal();
  const expected = { code: 'ERR_RESULT_LOST', outcome: 'applied', retryable: false, index };
  expect(await fleet.world.value(answer)).toMatchObject(expected);
  expect(a.written.commands).toEqual(['once', 'c0']);
});
