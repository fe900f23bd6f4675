// The contract in docs/concepts/consistency.md, for keys and machines on whole members and workers.
import { describe, expect, test } from 'vitest';
import { CALLERS, testCluster } from '../support/cluster/test-cluster.ts';
import { defineInMode } from '../support/machine-mode.ts';

const Cell = defineInMode({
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

test.each(['b', 'w1'])('live on %s keeps its old data while cut off, and its age', async (id) => {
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
