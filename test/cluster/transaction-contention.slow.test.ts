// Transactions that want the same keys: how many entries they take, and who gets the commits.
import type { Cluster, KeyTransaction } from 'coxswain/cluster';
import { expect, test } from 'vitest';
import { KeyQueue } from '../../src/cluster/keys/transactions/key-queue.ts';
import { pause } from '../../src/host/index.ts';
import { backedWorld } from '../support/open-cluster/backends.ts';

const increment = (key: string) => async (tx: KeyTransaction) => {
  const next = ((await tx.get<number>('n', key)) ?? 0) + 1;
  tx.set('n', key, next);
  return next;
};

async function setUp(settings = {}) {
  const world = await backedWorld({ settings });
  const { clusterOn, leader, members } = world;
  members.network.delayMs = [2, 2];
  const others = members.ids.filter((id) => id !== leader);
  const clusters = [leader, ...others].map((id) => clusterOn(id));
  const applied = () => members.node(leader).status().applied;
  return { ...world, applied, clusters, near: clusters[0] as Cluster, far: clusters[1] as Cluster };
}

test.each([
  [32, 2],
  [1, 3.5],
])(
  'with %i callers in each of three processes on one key, commits are fair and take few entries',
  async (callers, maxEntries) => {
    const { applied, clusters, settled } = await setUp();
    const before = applied();
    const results: number[] = [];
    const shares = clusters.map(() => 0);
    const call = async (cluster: Cluster, at: number) => {
      while (results.length < 150) {
        // The calls that are left at the end would even out any shares.
        if (results.push(await cluster.transaction(increment('a'))) > 150) return;
        shares[at] = (shares[at] ?? 0) + 1;
      }
    };
    const all = clusters.flatMap((each, at) =>
      Array.from({ length: callers }, () => call(each, at)),
    );
    await settled(Promise.all(all));
    expect(results.toSorted((a, b) => a - b)).toEqual(results.map((_, at) => at + 1));
    expect(Math.min(...shares)).toBeGreaterThanOrEqual(150 / 5);
    expect((applied() - before) / results.length).toBeLessThanOrEqual(maxEntries);
  },
);

test('callers of one process on one key take turns, and one entry each', async () => {
  const { applied, near, settled } = await setUp();
  const before = applied();
  const results = await settled(
    Promise.all(Array.from({ length: 50 }, () => near.transaction(increment('a')))),
  );
  expect([results, applied() - before]).toEqual([results.map((_, at) => at + 1), 50]);
});

test.each([1, 8])(
  'a process with %i callers stops using the lock once it is alone',
  async (callers) => {
    const { applied, far, near, settled } = await setUp();
    const repeat = async (cluster: Cluster, times: number) => {
      for (let at = 0; at < times; at++) await cluster.transaction(increment('a'));
    };
    const rival = repeat(far, 3);
    const own = Array.from({ length: callers }, () => repeat(near, 80 / callers));
    await settled(rival);
    const count = async () => Number((await settled(near.keys('n').get('a')))?.content);
    const [entries, commits] = [applied(), await count()];
    await settled(Promise.all(own));
    expect(commits).toBeLessThan(50);
    expect(applied() - entries - (83 - commits)).toBeLessThan(8);
  },
);

test('transactions that share only a key that they read run once each', async () => {
  const { near, settled } = await setUp();
  let runs = 0;
  const all = ['a', 'b', 'c'].map((key) =>
    near.transaction(async (tx) => {
      runs++;
      await tx.get('n', 'settings');
      return increment(key)(tx);
    }),
  );
  expect([await settled(Promise.all(all)), runs]).toEqual([[1, 1, 1], 3]);
});

test('of two transactions that each read the key of the other, only one writes', async () => {
  const { clusters, settled } = await setUp();
  const claim = (own: string, other: string) => async (tx: KeyTransaction) => {
    if ((await tx.get('n', other)) !== undefined) return false;
    tx.set('n', own, true);
    return true;
  };
  const both = [
    clusters[1]?.transaction(claim('a', 'b')),
    clusters[2]?.transaction(claim('b', 'a')),
  ];
  expect((await settled(Promise.all(both))).sort()).toEqual([false, true]);
});

test('a slow transaction commits although the leader never stops writing its key', async () => {
  const { clock, far, near, settled } = await setUp();
  let isDone = false;
  const busy = (async () => {
    while (!isDone) await near.transaction(increment('a'));
  })();
  let runs = 0;
  const slow = far.transaction(async (tx) => {
    runs++;
    await increment('a')(tx);
    await pause(clock, 50, undefined);
  });
  await settled(slow).finally(() => (isDone = true));
  await settled(busy);
  expect(runs).toBeLessThanOrEqual(4);
});

test('a function that hangs in its turn delays the others, but does not fail them', async () => {
  const { near, settled } = await setUp();
  let runs = 0;
  const first = near.transaction(increment('a'));
  const hanging = near.transaction(async (tx) => {
    await increment('a')(tx);
    if (++runs > 1) await new Promise(() => undefined);
  });
  const last = near.transaction(increment('a'), { timeoutMs: 5000 });
  expect(await settled(Promise.all([first, last]))).toEqual([1, 2]);
  await expect(settled(hanging)).rejects.toThrow(/its function has not returned/);
});

test('a contention lock delays only the keys that it names, and ends with its holder', async () => {
  const { clock, far, near, settled } = await setUp();
  const about = 'transactions on "a"';
  const lock = {
    type: 'acquire',
    lock: 'n/.transactions',
    claim: 'x',
    ttlMs: 3000,
    about,
  } as const;
  await settled(near.proposer.propose(lock));
  await clock.advance(100);
  const done: string[] = [];
  const all = ['a', 'ab'].map((key) => far.transaction(increment(key)).then(() => done.push(key)));
  await clock.advance(1000);
  expect(done).toEqual(['ab']);
  await settled(Promise.all(all));
  await clock.advance(100);
  expect(await settled(near.locks.holders('n/.transactions'))).toEqual([]);
});

test('transactions stay correct when the cluster has no lease left for the lock', async () => {
  const { clusters, near, settled } = await setUp({ maxLeases: 1 });
  await settled(near.keys('n').grant(60_000));
  const all = clusters.flatMap((each) => [1, 2, 3, 4].map(() => each.transaction(increment('a'))));
  expect(new Set(await settled(Promise.all(all))).size).toBe(12);
});

test('a transaction that leaves the queue of a key lets nobody jump that queue', async () => {
  const queue = new KeyQueue();
  const access = { reads: [], writes: ['a'] };
  const [first, second, third] = [1, 2, 3].map(() => queue.join(access));
  let hasBegun = false;
  const begun = third?.begins?.then(() => (hasBegun = true));
  second?.end();
  await new Promise(setImmediate);
  expect(hasBegun).toBe(false);
  first?.end();
  await begun;
  third?.end();
  await new Promise(setImmediate);
  expect(queue.join(access).begins).toBeUndefined();
});
