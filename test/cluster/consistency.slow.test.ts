// The contract in docs/limits.md, for keys and machines on whole members and workers.
import { defineMachine } from 'coxswain';
import { describe, expect, test } from 'vitest';
import { CALLERS, testCluster } from '../support/cluster/test-cluster.ts';

const Cell = defineMachine({
  state: () => ({ value: '' }),
  commands: { set: (state, value) => (state.value = value) },
  queries: { get: ({ value }) => value },
});

async function started() {
  const cluster = await testCluster({ machines: { cell: Cell } });
  const { processOf, run } = cluster;
  /** These two make one call for a key, and one for the machine. */
  const writes = (id, value) => [
    processOf(id).keys('n').set('k', value),
    processOf(id).machines.cell.set(value),
  ];
  const reads = (id, options = {}) => [
    processOf(id)
      .keys('n')
      .get('k', options)
      .then(({ content }) => content),
    processOf(id).machines.cell.get(undefined, options),
  ];
  const all = (calls) => run(Promise.all(calls.map((call) => call.catch((error) => error))));
  for (const id of CALLERS) await run(Promise.all(writes(id, 'old')));
  for (const id of CALLERS) await all(reads(id, { consistency: 'lease' }));
  return { ...cluster, all, reads, writes };
}

describe.each(CALLERS)('the process %s', (id) => {
  test('reads a write that its member has missed, at each level that promises it', async () => {
    const { all, clock, heal, isolate, processOf, reads, writes } = await started();
    // A worker calls the leader.
    isolate(id === 'w1' ? 'a' : id);
    await all(writes('c', 'new'));
    await clock.advance(101);
    const atLeastIndex = processOf('c').node.status().applied;
    const levels = [undefined, 'lease', { maxStalenessMs: 100 }, { atLeastIndex }];
    const calls = [
      ...levels.flatMap((consistency) => reads(id, { consistency })),
      processOf(id).transaction((tx) => tx.get('n', 'k')),
      processOf(id)
        .machines.cell.get.watch()
        .next()
        .then(({ value }) => value),
    ];
    await clock.advance(500);
    heal();
    expect(await all(calls)).toEqual(Array(10).fill('new'));
  });

  test('ends each call at its timeout without a majority, with a true outcome', async () => {
    const { all, clock, heal, isolate, reads, writes } = await started();
    for (const member of 'abc') isolate(member);
    const startMs = clock.now();
    const errors = await all([...writes(id, 'new'), ...reads(id)]);
    expect(Math.round((clock.now() - startMs) / 100)).toBe(100);
    for (const { code } of errors) expect(code).toMatch(/^ERR_(TIMEOUT|NO_LEADER)$/);
    expect(errors.slice(2)).toMatchObject(Array(2).fill({ outcome: 'not-applied' }));
    heal();
    await clock.advance(5000);
    const values = await all(reads(id));
    expect(await all(reads('c'))).toEqual(values);
    for (const [at, value] of values.entries())
      expect(`${errors[at].outcome} ${value}`).toMatch(/^(unknown (old|new)|not-applied old)$/);
  });
});

test.each(['a', 'b'])('%s answers for maxStalenessMs after it is cut off', async (id) => {
  const { all, clock, isolate, reads, writes } = await started();
  const options = { consistency: { maxStalenessMs: 5000 }, timeoutMs: 100 };
  await all(reads(id));
  isolate(id);
  const cutMs = clock.now();
  await all(writes('c', 'new'));
  await clock.advance(cutMs + 4900 - clock.now());
  expect(await all(reads(id, options))).toEqual(['old', 'old']);
  await clock.advance(101);
  expect(await all(reads(id, options))).toMatchObject(Array(2).fill({ outcome: 'not-applied' }));
  expect(await all(reads(id, { consistency: 'local' }))).toEqual(['old', 'old']);
});

test.each(['a', 'b'])('after a close, %s alone reads locally what it had applied', async (id) => {
  const { all, isolate, reads, start, stop, writes } = await started();
  await all(writes(id, 'last'));
  expect(await all(reads(id))).toEqual(['last', 'last']);
  isolate(id);
  await stop(id);
  await start(id);
  expect(await all(reads(id, { consistency: 'local' }))).toEqual(['last', 'last']);
});

test.each(CALLERS)('live on %s keeps its old data while cut off, and its age', async (id) => {
  const { all, clock, heal, isolate, processOf, run, writes } = await started();
  const live = await run(processOf(id).live('n'));
  isolate(id);
  await all(writes('c', 'new'));
  await clock.advance(12_000);
  expect([live.get('k'), live.state.ageMs >= 12_000]).toEqual(['old', true]);
  heal();
  await clock.until(() => live.state.ageMs < 12_000);
  expect(live.get('k')).toBe('new');
});

describe.each(CALLERS)('a write of %s', (id) => {
  test.each(['key', 'machine'])('to a %s is on two disks when it is confirmed', async (kind) => {
    const { all, crash, processOf, reads, run, start } = await started();
    const { keys, machines } = processOf(id);
    const write = kind === 'key' ? keys('n').set('k', 'new') : machines.cell.set('new');
    await run(write.then(() => Promise.all([...'abc'].map(crash))));
    for (const member of 'bc') await start(member);
    expect(await all(reads('c'))).toEqual(kind === 'key' ? ['new', 'old'] : ['old', 'new']);
  });

  test('is not confirmed in a minority, and undoes no write of the majority', async () => {
    const { all, clock, heal, isolate, reads, run, writes } = await started();
    isolate(id);
    const errors = await all(writes(id, 'minority'));
    await run(Promise.all(writes('c', 'majority')));
    errors.push(...(await all([...reads(id), ...reads(id, { consistency: 'lease' })])));
    for (const { code } of errors) expect(code).toMatch(/^ERR_(TIMEOUT|NO_LEADER)$/);
    heal();
    await clock.advance(5000);
    for (const each of CALLERS) expect(await all(reads(each))).toEqual(['majority', 'majority']);
  });
});

test('a leader without followers answers no write or read of a worker', async () => {
  const { all, isolate, reads, writes } = await started();
  for (const member of 'bc') isolate(member);
  const ends = await all([...writes('w1', 'new'), ...reads('w1')]);
  for (const { code } of ends) expect(code).toMatch(/^ERR_(TIMEOUT|NO_LEADER)$/);
});

test.each(['b', 'w1'])('a command of %s is applied once if its leader dies on it', async (id) => {
  const Counter = defineMachine({
    state: () => ({ count: 0 }),
    commands: { add: (state) => ++state.count },
  });
  const { clock, crash, members, processOf, run } = await testCluster({ machines: { Counter } });
  const add = () => run(processOf(id).machines.Counter.add());
  await add();
  await clock.advance(500);
  // The leader has committed the entry, and has not answered yet.
  members[0].node.once('committed', () => void crash('a'));
  expect([await add(), members[0].signal.aborted, await add()]).toEqual([2, true, 3]);
});

test('a local read of a worker times out if it reaches no member', async () => {
  const { all, isolate, reads } = await started();
  isolate('w1');
  const error = { code: 'ERR_TIMEOUT', outcome: 'not-applied' };
  expect(await all(reads('w1', { consistency: 'local' }))).toMatchObject([error, error]);
});

test.each(['a', 'b'])('%s refuses reads beyond its queue at once', async (id) => {
  const { processOf, run } = await testCluster({ node: { limits: { maxQueuedReads: 8 } } });
  const reads = Array.from({ length: 9 }, (_, at) => processOf(id).keys('n').get(`${at}`));
  const ends = await run(Promise.allSettled(reads));
  expect(ends.filter(({ status }) => status === 'rejected')).toMatchObject([
    { reason: { code: 'ERR_QUEUE_FULL', outcome: 'not-applied' } },
  ]);
});

test.each(CALLERS)('the writes of %s wait for room in a full queue', async (id) => {
  const { processOf, run } = await testCluster({ node: { limits: { maxQueuedProposals: 8 } } });
  const grants = Array.from({ length: 40 }, () => processOf(id).keys('n').grant(60_000));
  expect(new Set(await run(Promise.all(grants))).size).toBe(40);
});

test.each(CALLERS)('%s writes a value of almost 1 MiB, and no longer one', async (id) => {
  const { all, processOf, reads } = await started();
  const set = (length) => processOf(id).keys('n').set('k', 'x'.repeat(length));
  const [, error] = await all([set(1023 * 1024), set(1024 * 1024)]);
  expect(error).toMatchObject({ code: 'ERR_COMMAND_TOO_LARGE', outcome: 'not-applied' });
  expect((await all(reads('c')))[0]).toHaveLength(1023 * 1024);
});
