// `cluster.scan` on members and workers in memory.

import { defineMachine, LargeMap } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { IDLE_MS, MAX_SCANS } from '../../src/machines/hosting/scans/scan-views.ts';
import { TransactionalMachine } from '../../src/machines/index.ts';
import { PageLoan } from '../../src/machines/values/large-map/page.ts';
import { damageable } from '../support/cluster/damageable.ts';
import { releasing } from '../support/cluster/releasing.ts';
import type { Untyped } from '../support/defined/bank.ts';

/** An hour has few heartbeats then. */
const SLEEPY = { heartbeatMs: 10_000, electionTimeoutMs: [40_000, 50_000] };
const SIZE = 400;
const TEXT = 'x'.repeat(1000);
const parts = (): Untyped => ({
  state: () => ({ notes: new LargeMap<Untyped>(), plain: new Map(), count: 1 }),
  commands: {
    write({ notes }, round: number) {
      for (let at = 0; at < SIZE; at++) notes.set(`${at}`, { round, text: TEXT });
    },
    churn({ notes }) {
      for (let at = 0; at < SIZE; at += 2) notes.delete(`${at}`);
      notes.set('new', 1n);
    },
  },
});
const Notes: Untyped = defineMachine(parts());
const written = (round: number) =>
  Array.from({ length: SIZE }, (_, at) => [`${at}`, { round, text: TEXT }]);

async function rest(scan: AsyncIterable<unknown>) {
  const entries: unknown[] = [];
  for await (const entry of scan) entries.push(entry);
  return entries;
}

async function filled() {
  const cluster = await releasing(Notes);
  await cluster.run(cluster.box('a').write(1));
  const scan = (id: string, options?: object, field = 'notes') =>
    ((id === 'w1' ? cluster.workers[0] : cluster.member(id)) as Untyped).scan(
      'box',
      field,
      options,
    );
  const begun = async (id: string, options?: object) => {
    const entries = scan(id, options);
    await cluster.run(entries.next());
    return entries;
  };
  return { ...cluster, scan, begun };
}

test.each(['a', 'b', 'w1'])('a scan on %s keeps its view while all else changes', async (id) => {
  const { begun, box, lead, member, run, scan } = await filled();
  const entries = await begun(id);
  await run(box('c').write(2));
  await run(box('c').churn());
  await run(member('a').node.takeSnapshot());
  await lead('c');
  await run(box('w1').write(3));
  expect(await run(rest(entries))).toEqual(written(1).slice(1));
  const now = await run(rest(scan(id)));
  expect([now.length, now[SIZE / 2]]).toEqual([SIZE + 1, ['new', 1n]]);
});

test('a scan on a member that lags waits for what the cluster has confirmed', async () => {
  const { box, failureOf, heal, isolate, run, scan } = await filled();
  isolate('c');
  await run(box('a').write(2));
  expect(await failureOf(rest(scan('c', { timeoutMs: 500 })))).toMatchObject({ retryable: true });
  heal();
  expect(await run(rest(scan('c')))).toEqual(written(2));
});

test('a worker reads a part only when its loop needs it', async () => {
  const { begun, clock, run } = await filled();
  await clock.advance(5000);
  const read = vi.spyOn(PageLoan.prototype, 'read');
  onTestFinished(() => read.mockRestore());
  const entries = await begun('w1');
  await clock.advance(5000);
  const early = read.mock.calls.length;
  await run(rest(entries));
  expect(early).toBeLessThan(read.mock.calls.length / 4);
});

test.each(['crash', 'restart'])('after a %s of its member, a scan fails', async (how) => {
  const { begun, crash, failureOf, run, scan, startWith } = await filled();
  const entries = await begun('w1');
  await crash('a');
  if (how === 'restart') await startWith('a', Notes);
  expect(await failureOf(rest(entries))).toMatchObject({ code: 'ERR_SCAN_ENDED', retryable: true });
  expect(await run(rest(scan('w1')))).toEqual(written(1));
});

test.each(['a', 'w1'])('%s refuses to scan what is no LargeMap, by name', async (id) => {
  const { failureOf, member, run, scan } = await filled();
  for (const field of ['plain', 'count', 'missing', '__proto__']) {
    expect(await failureOf(rest(scan(id, {}, field)))).toMatchObject({
      code: 'ERR_INVALID_OPTION',
      message: `scan: state.${field} of the machine 'box' is not a LargeMap`,
    });
  }
  expect(() => (member('a') as Untyped).scan('shop', 'notes')).toThrow('"shop"; accepted: box');
  expect(() => scan(id, { limit: 1 })).toThrow("no option 'limit'");
  expect(await run(rest(scan(id)))).toHaveLength(SIZE);
});

test.each(['a', 'w1'])('%s gets only so many scans, and each end makes room', async (id) => {
  const { begun, clock, failureOf, run, scan } = await filled();
  const aborting = new AbortController();
  const open = [await begun(id, { signal: aborting.signal })];
  const ends = [
    () => aborting.abort(),
    () => run(open[1].return()),
    () => run(rest(open[2])),
    () => clock.advance(IDLE_MS),
  ];
  while (open.length < MAX_SCANS) open.push(await begun(id));
  for (const end of ends) {
    expect(await failureOf(rest(scan(id)))).toMatchObject({
      code: 'ERR_QUEUE_FULL',
      message: expect.stringContaining("state.notes of the machine 'box' cannot be read"),
    });
    await end();
    await clock.advance(10);
    await begun(id);
  }
  expect(await failureOf(rest(open[0]))).toMatchObject({ code: 'ERR_ABORTED' });
  expect(await failureOf(rest(open[3]))).toMatchObject({
    code: 'ERR_SCAN_ENDED',
    message: expect.stringContaining("state.notes of the machine 'box' was not read for a minute"),
  });
});

test('a slow loop keeps its scan, but not for over an hour', async () => {
  const { clock, cluster, run } = await releasing(Notes, {
    size: 1,
    workers: 0,
    node: SLEEPY,
  }).then((it) => ({
    ...it,
    cluster: it.member('a') as Untyped,
  }));
  await run(cluster.machines.box.write(1));
  let count = 0;
  const slowly = async () => {
    for await (const _ of cluster.scan('box', 'notes')) {
      count++;
      await new Promise((resolve) => clock.after(50_000, resolve as Untyped));
    }
  };
  await expect(clock.run(slowly(), 4_000_000)).rejects.toThrow('has taken over an hour');
  expect(count).toBeGreaterThan(70);
});

test('a member that has diverged ends its scans, even once repaired', async () => {
  const { begun, box, clock, failureOf, run, said, scan, startWith, stop } = await filled();
  const damaged = damageable(defineMachine(parts()));
  await stop('c');
  await startWith('c', damaged.machine);
  const entries = await begun('c');
  damaged.state().notes.set('own', 'c');
  await run(box('a').write(1));
  await clock.advance(5000);
  expect(said(/has taken the state/)).toHaveLength(1);
  expect(await failureOf(rest(entries))).toMatchObject({ code: 'ERR_DIVERGED' });
  expect(await run(rest(scan('c')))).toEqual(await run(rest(scan('a'))));
});

test('a machine that is suspended on every member gives no scan', async () => {
  const Fragile: Untyped = defineMachine(parts());
  const { box, failureOf, member, run, workers } = await releasing(Fragile);
  await run(box('a').write(1));
  const commit = vi.spyOn(TransactionalMachine.prototype, 'commit').mockImplementation(() => {
    throw new RangeError('Array buffer allocation failed');
  });
  onTestFinished(() => commit.mockRestore());
  await failureOf(box('a').write(2, { timeoutMs: 1000 }));
  for (const each of [member('a'), member('b'), workers[0]] as Untyped[]) {
    expect(await failureOf(rest(each.scan('box', 'notes')))).toMatchObject({
      code: 'ERR_DIVERGED',
      message: expect.stringContaining("the machine 'box' is suspended"),
    });
  }
});

test.each(['a', 'w1'])('closing %s ends its scan', async (id) => {
  const { begun, failureOf, stop } = await filled();
  const entries = await begun(id);
  await stop(id);
  expect(await failureOf(rest(entries))).toMatchObject({ code: 'ERR_CLOSED' });
});
