// Calls go on while a transactional state is encoded from a view, however long that takes.
import { defineMachine } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MemberBackend } from '../../src/cluster/member/member-backend.ts';
import { inBackground } from '../../src/host/index.ts';
import { SupervisedMachine } from '../../src/machines/hosting/core/supervised-machine.ts';
import { StateExport } from '../../src/machines/index.ts';
import { releasing } from '../support/cluster/releasing.ts';
import { testCluster } from '../support/cluster/test-cluster.ts';

const Box = defineMachine({
  transactional: true,
  state: () => ({ pad: new Array(17_000).fill(0), sum: 0, rows: new Map([['ann', { n: 1 }]]) }),
  commands: { pay: (till) => ++till.sum },
  queries: { ann: ({ rows }) => rows.get('ann').n },
});

/** A walk takes 0.6 s, but 6 s on the last member to begin it. `before` gets the state there. */
async function slowWalks(before = (_) => undefined) {
  const opened = vi.spyOn(MemberBackend, 'open');
  onTestFinished(() => vi.restoreAllMocks());
  const cluster = await releasing(Box);
  const { box, clock, run } = cluster;
  await run(box('a').pay());
  await clock.advance(2000);
  clock.soon = (callback) => void clock.after(5, callback);
  const prototype = Object.getPrototypeOf(Box.create());
  const { captureView } = prototype;
  const machines = new Set();
  vi.spyOn(prototype, 'captureView').mockImplementation(function* (purpose) {
    const isSlow = !machines.has(this) && machines.add(this).size === 3;
    if (isSlow) before(this.state);
    const steps = captureView.call(this, purpose);
    steps.next();
    for (const endMs = clock.now() + (isSlow ? 6000 : 600); clock.now() < endMs;) yield;
    return yield* steps;
  });
  async function payFor(ms) {
    for (const endMs = clock.now() + ms; clock.now() < endMs; await clock.advance(200)) {
      await run(box('a').pay(undefined, { timeoutMs: 200 }));
    }
  }
  while (machines.size < 3) await payFor(1);
  const { data } = opened.mock.settledResults.find(({ value }) => value.node.id === 'a').value;
  return { ...cluster, data: data.get('box'), payFor };
}

test('a digest that comes many checks later still counts', async () => {
  const { payFor, said } = await slowWalks(({ rows }) => void rows.set('ann', { n: 99 }));
  await payFor(7000);
  expect(said(/has diverged/)).not.toEqual([]);
});

test('a patch does not reach an open view', async () => {
  const { box, clock, data, run, said } = await slowWalks();
  await clock.advance(1500);
  await run(data.patch({ by: 'ann', reason: 'why', path: 'rows/ann/n', old: '1', value: '2' }));
  await clock.advance(7000);
  expect([said(/diverged/), await run(box('c').ann())]).toEqual([[], 2]);
});

test('calls go on during an export, which has the state of its beginning', async () => {
  const { box, data, run } = await slowWalks();
  const sum = await run(box('a').pay());
  const { capture } = StateExport.prototype;
  vi.spyOn(StateExport.prototype, 'capture').mockImplementation(function* (...given) {
    const steps = capture.apply(this, given);
    let isPaid = false;
    steps.next();
    void box('a')
      .pay()
      .then(() => {
        isPaid = true;
      });
    while (!isPaid) yield;
    yield* steps;
  });
  async function read() {
    let text = '';
    for await (const chunk of data.export()) text += chunk;
    return text.slice(-400);
  }
  expect(await run(read())).toContain(`{"path":"sum","value":${sum}}`);
});

test.each([
  [0, 100],
  [20, 10],
])('with other work of %i ms in each turn, 100 steps take %i turns', async (otherMs, wanted) => {
  let [nowMs, steps, turns] = [0, 0, 0];
  function soon(callback) {
    turns++;
    nowMs += otherMs;
    callback();
  }
  await inBackground({ now: () => nowMs, soon }, () => {
    nowMs += 0.5;
    return ++steps === 100 || undefined;
  });
  expect(turns).toBe(wanted);
});

const Store = defineMachine({
  transactional: true,
  state: () => ({ rows: [], sum: 0 }),
  commands: {
    add: ({ rows }, length) =>
      rows.push(...Array.from({ length }, () => ({ text: 'x'.repeat(400) }))),
    pay: (state) => ++state.sum,
  },
});

/** The quota is 5 MiB, or about 10,500 rows. Each turn takes 5 ms. */
async function smallMember() {
  const options = { size: 1, workers: 0, memoryBytes: 80 * 2 ** 20, machines: { store: Store } };
  const cluster = await testCluster(options);
  const { clock, members, run } = cluster;
  const store = () => members[0].machines.store;
  clock.soon = (callback) => void clock.after(5, callback);
  /** Returns the number of rows after the last call that was accepted, or 0. */
  async function fill() {
    let rows = 0;
    async function caller() {
      while (rows < 20_000) rows = await store().add(100);
    }
    const [{ reason }] = await run(Promise.allSettled(Array.from({ length: 8 }, caller)));
    expect(reason.code).toBe('ERR_QUOTA_EXCEEDED');
    return rows;
  }
  return { ...cluster, fill, store };
}

test('a full machine takes only the first waiting calls after a restart', async () => {
  const { fill, members, run, start, stop } = await smallMember();
  let full = await fill();
  expect(full).toBeLessThan(12_000);
  for (const _ of ['log', 'snapshot']) {
    await stop('a');
    await run((await start('a')).ready());
    const rows = await fill();
    expect(rows).toBeLessThanOrEqual(full + 800);
    full = Math.max(full, rows);
    await run(members[0].node.takeSnapshot());
  }
});

test('small calls wait for no walk after an import or a restart, and the quota holds', async () => {
  const { clock, fill, members, run, start, stop, store } = await smallMember();
  for (let count = 0; count < 5; count++) await run(store().add(1500));
  await run(members[0].node.takeSnapshot());
  await clock.advance(1000);
  const waits = vi.spyOn(SupervisedMachine.prototype, 'waitForViews');
  onTestFinished(() => vi.restoreAllMocks());
  const pay = () => run(Promise.all(Array.from({ length: 100 }, () => store().pay())));
  await pay();
  await stop('a');
  await run((await start('a')).ready());
  await pay();
  expect(waits).not.toHaveBeenCalled();
  expect(await fill()).toBeLessThan(12_000);
});
