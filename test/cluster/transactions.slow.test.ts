// What `cluster.transaction` promises to one caller. Contention has a file of its own.
import type { KeyTransaction } from 'coxswain/cluster';
import { byteValues, changeSettings, proposeWrites } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { MemberProposer } from '../../src/cluster/member/member-proposer.ts';
import { pause } from '../../src/host/index.ts';
import { CALLERS, testCluster } from '../support/cluster/test-cluster.ts';
import { backedWorld } from '../support/open-cluster/backends.ts';
import { onManualClock } from '../support/open-cluster/members.ts';

async function setUp(values: Record<string, unknown> = {}) {
  const world = await onManualClock();
  const { cluster, settled } = world;
  const keys = cluster.keys('n');
  for (const [key, value] of Object.entries(values)) await settled(keys.set(key, value));
  const stored = async () => {
    const all: Record<string, unknown> = {};
    for await (const { content, key } of keys.list()) all[key] = content;
    return all;
  };
  const run: typeof cluster.transaction = (...given) => settled(cluster.transaction(...given));
  return { ...world, keys, run, stored: () => settled(stored()) };
}

const invalid = (message: RegExp) => ({
  code: 'ERR_INVALID_OPTION',
  message: expect.stringMatching(message),
});

test('a transaction reads its own writes, and commits them in one entry', async () => {
  const { cluster, keys, run, settled, stored } = await setUp({ a: { n: 1 }, b: 2, c: 3 });
  const event = keys.watch({ prefix: '' }).next();
  const seen = await run(
    async (tx) => {
      const a = (await tx.get<{ n: number }>('n', 'a')) ?? { n: 0 };
      a.n = 5;
      const unchanged = await tx.get('n', 'a');
      tx.set('n', 'a', a);
      a.n = 6;
      tx.delete('n', 'b');
      tx.delete('n', 'c');
      tx.set('n', 'c', null);
      tx.set('n', 'never', 1);
      tx.delete('n', 'never');
      tx.set('other', '__proto__', false);
      const names = ['a', 'b', 'c', 'never'];
      return [unchanged, ...(await Promise.all(names.map((key) => tx.get('n', key))))];
    },
    { by: 'anna', reason: 'launch', labels: { ticket: '7' } },
  );
  expect(seen).toEqual([{ n: 1 }, { n: 5 }, undefined, null, undefined]);
  expect(await stored()).toEqual({ a: { n: 5 }, c: null });
  expect((await settled(event)).value?.versions).toHaveLength(3);
  expect(await settled(cluster.keys('other').get('__proto__'))).toMatchObject({
    content: false,
    createdBy: 'anna',
    reason: 'launch',
    labels: { ticket: '7' },
  });
});

test.each([new Error('no funds'), undefined])(
  'a function that throws %s writes nothing',
  async (thrown) => {
    const { run, stored } = await setUp({ a: 1 });
    let runs = 0;
    const failing = run(async (tx) => {
      runs++;
      tx.set('n', 'a', Number(await tx.get('n', 'a')) + 1);
      throw thrown;
    });
    await expect(failing).rejects.toBe(thrown);
    expect([runs, await stored()]).toEqual([1, { a: 1 }]);
  },
);

test.each([
  ['changed', { guard: 1 }, 2, [1, 2]],
  ['deleted', { guard: 1 }, undefined, [1, undefined]],
  ['created', {}, 2, [undefined, 2]],
])('a transaction runs again when a key that it only read is %s', async (_, first, next, all) => {
  const { keys, run, stored } = await setUp(first);
  const seen: unknown[] = [];
  await run(async (tx) => {
    const guard = await tx.get('n', 'guard');
    if (seen.push(guard) === 1) await (next ? keys.set('guard', next) : keys.delete('guard'));
    tx.set('n', `copy ${seen.length}`, guard ?? null);
  });
  expect(seen).toEqual(all);
  expect(await stored()).toEqual({ guard: next, 'copy 2': next ?? null });
});

test('a transaction deletes a key that is created after it was found missing', async () => {
  const { clock, keys, run, stored } = await setUp();
  let runs = 0;
  await run(async (tx) => {
    tx.delete('n', 'a');
    tx.set('n', 'b', 1);
    await pause(clock, 10, undefined);
    if (++runs === 1) await keys.set('a', 1);
  });
  expect(await stored()).toEqual({ b: 1 });
});

test('a read-only transaction sees one revision, and logs no entry', async () => {
  const { cluster, run } = await setUp({ a: 1, b: 1, gone: 1 });
  let applied: number | undefined;
  const seen = await run(async (tx) => {
    const a = await tx.get('n', 'a');
    const writes = ['a', 'b', 'new'].map((key) => ({
      namespace: 'n',
      key,
      content: Buffer.from('2'),
    }));
    await proposeWrites(cluster.proposer, { writes: [...writes, { namespace: 'n', key: 'gone' }] });
    applied = cluster.node?.status().applied;
    return [a, await tx.get('n', 'b'), await tx.get('n', 'new'), await tx.get('n', 'gone')];
  });
  expect([seen, cluster.node?.status().applied]).toEqual([[1, 1, undefined, 1], applied]);
});

test.each([
  ['an unchanged key is still read', 'kept', [[1, 1]]],
  [
    'a changed key starts the function again',
    'b',
    [
      [1, 'failed'],
      [2, 2],
    ],
  ],
  [
    'a deleted key starts the function again',
    'gone',
    [
      [1, 'failed'],
      [2, undefined],
    ],
  ],
])('after a compaction within a transaction, %s', async (_, second, expected) => {
  const { cluster, keys, run, settled } = await setUp({ a: 1, b: 1, gone: 1, kept: 1 });
  await settled(changeSettings(cluster.proposer, { keepRevisions: 1, keepVersions: 1 }));
  const seen: unknown[] = [];
  const result = await run(async (tx) => {
    const a = await tx.get('n', 'a');
    if (a === 1) await Promise.all([keys.delete('gone'), keys.set('b', 2), keys.set('a', 2)]);
    const pair = [a, await tx.get('n', second).catch(() => 'failed')];
    seen.push(pair);
    return pair;
  });
  expect([seen, result]).toEqual([expected, expected.at(-1)]);
});

test('a transaction on a lagging member sees every write that was done before it', async () => {
  const { clusterOn, follower, leader, members, settled } = await backedWorld();
  members.network.isolate(follower);
  await settled(clusterOn(leader).keys('n').set('a', 1));
  const reading = clusterOn(follower).transaction((tx) => tx.get('n', 'a'));
  members.network.heal();
  expect(await settled(reading)).toBe(1);
});

test('a client brings its schema, codec and author into a transaction', async () => {
  const { cluster, run, settled } = await setUp({ bad: 'x' });
  const schema = z.object({ max: z.number(), unit: z.string().default('ms') });
  const limits = cluster.keys('n', { schema, by: 'bob' });
  const files = cluster.keys('files', { codec: byteValues() });
  const seen = await run(async (tx) => {
    // @ts-expect-error The schema gives the type.
    expect(() => tx.set(limits, 'a', { max: '1' })).toThrow(/tx.set n\/a.*max/);
    await expect(tx.get(limits, 'bad')).rejects.toMatchObject({ code: 'ERR_VERSION_RECORD' });
    const bytes = Uint8Array.of(1);
    tx.set(limits, 'bad', { max: 1 });
    tx.set(files, 'f', bytes);
    bytes.fill(2);
    (await tx.get(files, 'f'))?.fill(3);
    return (await tx.get(limits, 'bad'))?.unit;
  });
  expect(seen).toBe('ms');
  expect(await settled(limits.get('bad'))).toMatchObject({ content: { max: 1 }, createdBy: 'bob' });
  expect([...((await settled(files.get('f')))?.content ?? [])]).toEqual([1]);
});

test('a value that an asynchronous schema refuses fails the whole transaction', async () => {
  const { cluster, run, stored } = await setUp();
  const keys = cluster.keys('n', { schema: z.number().refine(async (value) => value > 0) });
  const setBoth = (b: number) =>
    run((tx) => {
      tx.set(keys, 'a', 1);
      tx.set(keys, 'b', b);
    });
  await expect(setBoth(-1)).rejects.toMatchObject({ code: 'ERR_INVALID_INPUT' });
  expect(await stored()).toEqual({});
  await setBoth(2);
  expect(await stored()).toEqual({ a: 1, b: 2 });
});

test('tx refuses its calls after the transaction has ended', async () => {
  const { run } = await setUp();
  const [tx] = await run((own) => [own]);
  expect(() => tx?.set('n', 'a', 1)).toThrow(/tx.set was called after its transaction had ended/);
  expect(() => tx?.delete('n', 'a')).toThrow(/tx.delete was called after/);
  await expect(tx?.get('n', 'a')).rejects.toMatchObject(invalid(/tx.get was called after/));
});

type Loose = Record<keyof KeyTransaction, (...given: unknown[]) => Promise<number>>;
const many = (count: number) => Array.from({ length: count }, (_, at) => `key ${at}`);

test.each<[RegExp, (tx: Loose) => unknown]>([
  [/returned before tx.get of n\/a/, (tx) => tx.set('n', 'a', `${tx.get('n', 'a')}1`)],
  [/returned before tx.get of n\/b/, (tx) => void tx.get('n', 'b').then(() => tx.set('n', 'b', 1))],
  [/returned before tx.get of n\/c/, (tx) => void tx.get('n', 'c').then(() => tx.get('n', 'd'))],
  [/n\/a is a promise/, (tx) => tx.set('n', 'a', tx.get('n', 'a'))],
  [/n\/a is undefined; use tx.delete/, (tx) => tx.set('n', 'a')],
  [/tx.get: key is undefined/, (tx) => tx.get('a')],
  [/tx.get: key is undefined/, (tx) => void tx.get('a')],
  [/tx.set: key is 5/, (tx) => tx.set('a', 5)],
  [/tx.get: namespace is "n\/a"/, (tx) => tx.get('n/a')],
  [/tx.set: there is no option 'ifRevision'/, (tx) => tx.set('n', 'a', 1, { ifRevision: 1 })],
  [/tx.set n\/a: value .*JSON/, (tx) => tx.set('n', 'a', new Date())],
  [/write at most 1024 keys/, (tx) => many(1024).map((key) => tx.set('n', key, 1))],
  [/read or delete at most 1024/, (tx) => Promise.all(many(1025).map((key) => tx.get('n', key)))],
])('a mistake in a transaction rejects with %s, and writes nothing', async (message, mistake) => {
  const { run, stored } = await setUp();
  const failing = run((tx) => {
    tx.set('n', 'first', 1);
    return mistake(tx as unknown as Loose);
  });
  await expect(failing).rejects.toMatchObject(invalid(message));
  expect(await stored()).toEqual({});
});

test('a transaction refuses wrong arguments, and a client of another cluster', async () => {
  const { run } = await setUp();
  const other = await setUp();
  await expect(run('work' as never)).rejects.toMatchObject(invalid(/work is "work"/));
  await expect(run(() => 1, { lease: 1 } as never)).rejects.toMatchObject(invalid(/'lease'/));
  await expect(run(() => 1, { ttlMs: 1 } as never)).rejects.toMatchObject(invalid(/'ttlMs'/));
  await expect(run((tx) => tx.get(other.keys, 'a'))).rejects.toMatchObject(invalid(/another/));
});

test('a transaction can read and write 1,024 keys', async () => {
  const { run, stored } = await setUp();
  await run((tx) =>
    Promise.all(many(1024).map(async (key) => tx.set('n', key, (await tx.get('n', key)) ?? 1))),
  );
  expect(Object.keys(await stored())).toHaveLength(1024);
});

test('a transaction under a lock that was released is refused, and not repeated', async () => {
  const { cluster, run, settled } = await setUp();
  const { condition, release } = await settled(cluster.locks.acquire('n/lock'));
  await run((tx) => tx.set('n', 'a', 1), { condition });
  await settled(release());
  const late = run((tx) => tx.set('n', 'a', 2), { condition });
  await expect(late).rejects.toThrow(/the lock 'n\/lock' is no longer held/);
});

test.each(['ERR_TIMEOUT', 'ERR_ABORTED', 'ERR_CLOSED'])(
  'a transaction that ends with %s writes nothing when its function returns later',
  async (code) => {
    const { clock, cluster, run, stored } = await setUp();
    const controller = new AbortController();
    const work = async (tx: KeyTransaction) => {
      tx.set('n', 'a', 1);
      if (code === 'ERR_ABORTED') controller.abort();
      if (code === 'ERR_CLOSED') void cluster.close();
      await pause(clock, 1000, undefined);
    };
    const failing = run(work, { signal: controller.signal, timeoutMs: 500 });
    await expect(failing).rejects.toMatchObject({ code, outcome: 'not-applied' });
    await clock.advance(2000);
    if (code !== 'ERR_CLOSED') expect(await stored()).toEqual({});
  },
);

test('a transaction without a leader names that cause when it times out', async () => {
  const { clusterOn, follower, members, settled } = await backedWorld();
  members.network.isolate(follower);
  const reading = clusterOn(follower).transaction((tx) => tx.get('n', 'a'));
  await expect(settled(reading)).rejects.toThrow(/not done in 10000 ms: a read has .*leader/);
});

test('a function that writes its own key past tx gives up, and says why', async () => {
  const { keys, run } = await setUp();
  let runs = 0;
  const failing = run(async (tx) => {
    tx.set('n', 'b', (await tx.get('n', 'a')) ?? 0);
    await keys.set('a', ++runs);
  });
  await expect(failing).rejects.toThrow(/after 32 attempts: n\/a was changed.*only through tx/);
});

test('a commit with an unknown outcome is reported, and not repeated', async () => {
  const { clock, clusterOn, leader, members, settled } = await backedWorld();
  let runs = 0;
  const work = async (tx: KeyTransaction) => {
    tx.set('n', 'a', (await tx.get('n', 'a')) ?? ++runs);
    members.network.isolate(leader);
  };
  const failing = clusterOn(leader).transaction(work, { timeoutMs: 2000 });
  await expect(settled(failing)).rejects.toMatchObject({ outcome: 'unknown' });
  members.network.heal();
  await clock.advance(2000);
  expect(runs).toBe(1);
});

test('a commit whose leader is cut off goes to the next leader, and is applied once', async () => {
  const { clock, clusterOn, follower, leader, members, settled } = await backedWorld();
  const gate = new MemberProposer(clock, () => '');
  gate.opened(members.node(follower) as never);
  gate.prepared();
  const cluster = clusterOn(follower, { proposer: gate as never });
  await settled(cluster.transaction((tx) => tx.set('n', 'a', 0)));
  members.network.delayMs = [5, 5];
  const { last } = members.node(leader).status();
  const adding = cluster.transaction(async (tx) =>
    tx.set('n', 'a', Number(await tx.get('n', 'a')) + 1),
  );
  await clock.until(() => members.node(leader).status().last > last);
  members.network.isolate(leader);
  await settled(adding);
  expect(await settled(cluster.keys('n').get('a'))).toMatchObject({ content: 1, version: 2 });
});

test('a member from openCluster commits its transactions in a session', async () => {
  const { cluster, run } = await setUp();
  const before = cluster.node?.status().sessions;
  await run((tx) => tx.set('n', 'a', 1));
  expect([before, cluster.node?.status().sessions]).toEqual([0, 1]);
});

test('a transaction that writes is refused at once for too many reads', async () => {
  const { run, stored } = await setUp();
  let calls = 0;
  const work = async (tx: KeyTransaction) => {
    tx.set('n', 'total', 0);
    const reads: Promise<unknown>[] = [];
    try {
      while (++calls < 100_000) reads.push(tx.get('n', `${calls}`));
    } catch {
      await Promise.allSettled(reads);
    }
  };
  await expect(run(work)).rejects.toMatchObject(invalid(/read or delete at most 1024 keys/));
  expect(calls).toBe(1026);
  expect(await stored()).toEqual({});
});

test('a transaction that only reads may have more reads than a member queues', async () => {
  const { cluster, run } = await setUp({ 2999: 'last' });
  cluster.node.configure({ limits: { maxQueuedReads: 1500 } });
  const keys = Array.from({ length: 3000 }, (_, at) => `${at}`);
  const values = await run((tx) => Promise.all(keys.map((key) => tx.get('n', key))));
  expect(values.indexOf('last')).toBe(2999);
});

test('tx.set refuses at once what exceeds a command, and counts each key once', async () => {
  const { run } = await setUp();
  const value = 'x'.repeat(400_000);
  let calls = 0;
  const write = (keyOf: () => string) => (tx: KeyTransaction) => {
    for (calls = 1; calls <= 10; calls++) tx.set('n', keyOf(), value);
  };
  await run(write(() => 'same'));
  await expect(run(write(() => `${calls}`))).rejects.toMatchObject({
    code: 'ERR_COMMAND_TOO_LARGE',
  });
  expect(calls).toBe(3);
});

test.each(['b', 'w1'])('a commit of %s is applied once if its leader crashes on it', async (id) => {
  const { clock, crash, members, processOf, run } = await testCluster();
  const add = () =>
    processOf(id).transaction(async (tx) => {
      const next = Number((await tx.get('n', 'a')) ?? 0) + 1;
      tx.set('n', 'a', next);
      return next;
    });
  await run(add());
  await clock.advance(500);
  // The leader has committed the entry, and has not answered yet.
  members[0].node.once('committed', () => void crash('a'));
  expect(await run(add())).toBe(2);
  expect(members[0].signal.aborted).toBe(true);
  expect(await run(members[2].keys('n').get('a'))).toMatchObject({ content: 2, version: 2 });
});

test('no process sees half of a transfer, and none is lost, while leadership moves', async () => {
  const { clock, members, processOf, run } = await testCluster();
  const sums = new Set();
  const transfer = async (tx) => {
    const from = (await tx.get('n', 'from')) ?? 0;
    await pause(clock, 3, undefined);
    const to = (await tx.get('n', 'to')) ?? 0;
    sums.add(from + to);
    tx.set('n', 'from', from - 1);
    tx.set('n', 'to', to + 1);
  };
  const lives = await run(Promise.all(CALLERS.map((id) => processOf(id).live('n'))));
  for (const live of lives)
    live.on('change', () => sums.add((live.get('from') ?? 0) + (live.get('to') ?? 0)));
  const watched = CALLERS.map(async (id) => {
    for await (const { versions } of processOf(id).keys('n').watch({ prefix: '' })) {
      sums.add(versions.reduce((sum, { content }) => sum + content, 0));
      if (versions.some(({ content }) => content === 30)) return;
    }
  });
  const callers = CALLERS.map(async (id) => {
    for (let count = 0; count < 10; count++) await processOf(id).transaction(transfer);
  });
  await clock.advance(20);
  await run(Promise.all([members[0].node.transferLeadership('c'), ...callers, ...watched]));
  await clock.advance(500);
  expect([...sums]).toEqual([0]);
  expect(lives.map((live) => live.get('to'))).toEqual([30, 30, 30]);
});

test('of three transactions that find the same keys missing, only one acts on that', async () => {
  const { clock, processOf, run } = await testCluster();
  // Write skew: each reads the keys of the others, and writes only its own.
  const claims = CALLERS.map((id) =>
    processOf(id).transaction(async (tx) => {
      const others = CALLERS.filter((other) => other !== id);
      const taken = await Promise.all(others.map((other) => tx.get('n', other)));
      await pause(clock, 50, undefined);
      if (taken.every((value) => value === undefined)) tx.set('n', id, true);
    }),
  );
  await run(Promise.all(claims));
  const stored = await run(Promise.all(CALLERS.map((id) => processOf('c').keys('n').get(id))));
  expect(stored.filter(Boolean)).toHaveLength(1);
});

test.each(CALLERS)('a transaction of %s that only reads, or throws, logs nothing', async (id) => {
  const { members, processOf, run } = await testCluster();
  await run(processOf(id).keys('n').set('a', 1));
  const { last } = members[0].node.status();
  const failing = processOf(id).transaction(async (tx) => {
    tx.set('n', 'a', Number(await tx.get('n', 'a')) + 1);
    throw new Error('no funds');
  });
  await expect(run(failing)).rejects.toThrow('no funds');
  expect(await run(processOf(id).transaction((tx) => tx.get('n', 'a')))).toBe(1);
  expect(members[0].node.status().last).toBe(last);
});
