// What goes wrong on the state machine's side: slow machines, slow queries, stores that fail.
import { CoxswainError, MemoryStorage } from 'coxswain';
import { afterEach, describe, expect, test } from 'vitest';
import { storageWith, World } from '../support/cluster/nodes.ts';
import { Recorder } from '../support/cluster/recorder.ts';

let world = new World('a');

afterEach(() => world.close());

describe('an asynchronous state machine', () => {
  test('answers a query under a steady load of commands', async () => {
    world = new World('a');
    const { clock } = world;
    const machine = Object.assign(new Recorder(), {
      apply: () =>
        new Promise<number>((resolve) => {
          clock.after(2, () => resolve(1));
        }),
    });
    const node = await world.open('a', { stateMachine: machine });
    await world.elect('a');
    let answered = false;
    for (let ms = 0; ms < 3000; ms++) {
      void node.propose('x').catch(() => undefined);
      if (ms === 100) {
        void node.read(undefined, { consistency: 'local', timeoutMs: 5000 }).then(
          () => {
            answered = true;
          },
          () => undefined,
        );
      }
      await clock.advance(1);
    }
    expect(answered).toBe(true);
  });

  test('goes on applying during a series of slow queries', async () => {
    world = new World('a');
    const { clock } = world;
    const machine = Object.assign(new Recorder(), {
      query: () =>
        new Promise<readonly string[]>((resolve) => {
          clock.after(20, () => resolve([]));
        }),
    });
    const node = await world.open('a', { stateMachine: machine });
    await world.elect('a');
    await clock.advance(20);
    let result: string | undefined;
    for (let round = 0; round < 300; round++) {
      void node.read(undefined, { consistency: 'local' }).catch(() => undefined);
      if (round === 5) {
        void node.propose('x', { timeoutMs: 2000 }).then(
          () => {
            result = 'applied';
          },
          (error: { code: string }) => {
            result = error.code;
          },
        );
      }
      await clock.advance(10);
    }
    expect(result).toBe('applied');
  });

  test('that hangs does not let the log grow without a limit', async () => {
    world = new World('a');
    const { clock } = world;
    const machine = Object.assign(new Recorder(), { apply: () => new Promise<number>(() => {}) });
    const limits = {
      maxQueuedProposals: 100,
      maxQueuedBytes: 100_000,
      maxUncommittedBytes: 100_000,
      memoryWindowBytes: 100_000,
      maxCommandBytes: 10_000,
      maxApplyLagBytes: 100_000,
    };
    const node = await world.open('a', { stateMachine: machine, limits, requestTimeoutMs: 100 });
    await world.elect('a');
    const codes = new Set<string>();
    for (let at = 0; at < 1000; at++) {
      void node.propose('x'.repeat(5000)).catch((error: { code: string }) => codes.add(error.code));
      if (at % 10 === 0) await clock.advance(5);
    }
    // 1000 × 5 kB were offered, every limit is 100 kB.
    const { applied, last } = node.status();
    expect(codes).toContain('ERR_QUEUE_FULL');
    expect((last - applied) * 5000).toBeLessThanOrEqual(200_000);
  });
});

describe('a query', () => {
  test('inside apply waits for a quiescent point', async () => {
    world = new World('a');
    const seen: number[] = [];
    let applying = 0;
    const machine = Object.assign(new Recorder(), {
      apply: () => {
        applying++;
        void world.node('a').read(undefined, { consistency: 'local' });
        applying--;
        return 1;
      },
      query: () => {
        seen.push(applying);
        return [];
      },
    });
    const node = await world.open('a', { stateMachine: machine });
    await world.elect('a');
    await world.value(node.propose('x'));
    expect(seen).toEqual([0]);
  });
});

describe('a store', () => {
  test.each([
    ['ERR_STORE_FAILED', new Error('EIO')],
    // What a write in the background has met, a read may be the first to hear of.
    ['ERR_DISK_FULL', new CoxswainError('ERR_DISK_FULL', 'no space left')],
  ])(
    'whose read fails stops the node with %s, not with one of the machine',
    async (code, cause) => {
      world = new World('a');
      const storage = new MemoryStorage();
      const first = await world.open('a', { storage });
      await world.elect('a');
      await world.value(first.propose('x'));
      await world.settled(first.close());
      let calls = 0;
      const broken = storageWith(storage, {
        read: (from, until, most) =>
          ++calls > 1 ? Promise.reject(cause) : storage.log.read(from, until, most),
      });
      await world.open('a', { storage: broken });
      await world.clock.advance(1000);
      expect(world.faults).toMatchObject([{ code }]);
    },
  );

  test('that fails a write makes a read fail with a code, never as unknown', async () => {
    world = new World('ab');
    const storage = new MemoryStorage();
    let broken = false;
    const failing = storageWith(storage, {
      write: (batch) => (broken ? Promise.reject(new Error('EIO')) : storage.log.write(batch)),
    });
    const node = await world.open('a', { storage: failing });
    await world.open('b');
    await world.elect('a');
    world.network.isolate('b');
    const reading = node.read(undefined);
    broken = true;
    node.propose('x').catch(() => undefined);
    const during = await world.settled(reading);
    expect(during).toMatchObject({ reason: { code: 'ERR_STORE_FAILED', outcome: 'not-applied' } });
  });

  test('that fails its first write makes open reject with ERR_STORE_FAILED', async () => {
    world = new World('a');
    const storage = storageWith(new MemoryStorage(), {
      write: () => Promise.reject(new Error('EIO')),
    });
    await expect(world.open('a', { storage })).rejects.toMatchObject({ code: 'ERR_STORE_FAILED' });
  });

  test('that is refused as locked stays open for the node that uses it', async () => {
    world = new World('a');
    const storage = new MemoryStorage();
    const node = await world.open('a', { storage });
    await world.elect('a');
    const second = world.open('a', { storage });
    await expect(second).rejects.toMatchObject({ code: 'ERR_STORE_LOCKED' });
    const result = await world.settled(node.propose('still here'));
    expect(result).toEqual({ status: 'fulfilled', value: expect.anything() });
  });
});

describe('a follower whose state machine hangs', () => {
  test('keeps no more of the log in memory than memoryWindowBytes', async () => {
    world = new World('abc');
    const { clock } = world;
    const limits = { memoryWindowBytes: 20_000 };
    const storage = new MemoryStorage();
    let reads = 0;
    const counted = storageWith(storage, {
      read: (from, until, most) => {
        reads++;
        return storage.log.read(from, until, most);
      },
    });
    let goOn = () => {};
    const gate = new Promise<number>((resolve) => {
      goOn = () => resolve(1);
    });
    const stateMachine = Object.assign(new Recorder(), { apply: () => gate });
    await world.open('a', { limits });
    await world.open('b', { limits });
    const slow = await world.open('c', { limits, stateMachine, storage: counted });
    const leader = await world.elect('a');
    for (let at = 0; at < 200; at++) await world.value(leader.propose('x'.repeat(5000)));
    await clock.advance(100);
    expect(slow.status().durable).toBeGreaterThan(200);
    reads = 0;
    goOn();
    await clock.until(() => slow.status().applied > 200);
    // 1 MB waited, all of it durable; what the window has no room for comes from the store.
    expect(reads).toBeGreaterThan(0);
  });
});
