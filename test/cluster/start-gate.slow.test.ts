// What `ready()` and calls wait for while a member activates the version in its code.
import { defineMachine } from 'coxswain';
import { afterEach, expect, test, vi } from 'vitest';
import { VersionTrials } from '../../src/machines/hosting/supervision/version-trials.ts';
import { releasing } from '../support/cluster/releasing.ts';

afterEach(() => vi.restoreAllMocks());

function prices(migrate = (euros) => euros.map((each) => each * 100)) {
  const parts = {
    state: () => [],
    commands: { add: (all, price) => all.push(price) },
    queries: { all: (all) => [...all] },
  };
  const previous = defineMachine(parts);
  return [previous, defineMachine({ ...parts, previous, migrate })];
}

/** No trial begins until the returned function is called. */
function delayTrials() {
  const attempt = vi.spyOn(VersionTrials.prototype, 'attempt').mockResolvedValue(false);
  return () => attempt.mockRestore();
}

async function restarted([first, next], beforeStart = () => undefined) {
  const cluster = await releasing(first, { size: 1 });
  await cluster.run(cluster.box('w1').add(4));
  await cluster.stop('a');
  const goOn = beforeStart();
  return { ...cluster, goOn, sole: await cluster.start('a', { machines: { box: next } }) };
}

test('a sole member runs its first calls in order, in the new version', async () => {
  const { box, run } = await restarted(prices());
  const [early] = await run(Promise.all([box('a').all(), box('a').add(500), box('a').add(600)]));
  expect(early[0]).toBe(400);
  expect(await run(box('a').all())).toEqual([400, 500, 600]);
});

test('a slow start holds ready and the calls of workers, but neither keys nor locks', async () => {
  const { box, clock, failureOf, goOn, run, sole, workers } = await restarted(
    prices(),
    delayTrials,
  );
  const settled = vi.fn();
  const long = { timeoutMs: 60_000 };
  const waiting = [sole.ready(), box('w1').add(500, long), box('w1').all(undefined, long)];
  for (const each of waiting) each.then(settled, settled);
  for (const { keys, locks } of [workers[0], sole]) {
    await run(keys('k').get('key'));
    await run(keys('k').set('key', 1));
    await run(locks.run('lock', () => undefined));
  }
  expect(await failureOf(box('a').add(7, { timeoutMs: 300 }))).toMatchObject({
    code: 'ERR_TIMEOUT',
    outcome: 'not-applied',
  });
  expect((await failureOf(sole.ready({ timeoutMs: 50 }))).message).toMatch(/version 2.*starting/);
  await clock.advance(15_000);
  expect(settled).not.toHaveBeenCalled();
  goOn();
  await run(Promise.all(waiting));
  expect(await run(box('a').all())).toEqual([400, 500]);
});

test.each([1, 2])('the old version serves if run %i of migrate throws', async (failing) => {
  let runs = 0;
  const migrate = () => {
    if (++runs >= failing) throw new Error('a bad migration');
  };
  const { box, run, said, sole } = await restarted(prices(migrate));
  await run(Promise.all([sole.ready(), box('a').add(5)]));
  expect(await run(box('a').all())).toEqual([4, 5]);
  expect(said(/a bad migration/).length).toBeGreaterThan(0);
});

test('a member of a rolling upgrade is ready and serves before the new version', async () => {
  const [first, next] = prices();
  const { box, deploy, run } = await releasing(first);
  await run(box('a').add(4));
  delayTrials();
  await deploy('cba', next);
  expect(await run(box('a').all())).toEqual([4]);
});

test('a burst of first calls shares one wait, and so fills no queue of reads', async () => {
  const [first, next] = prices();
  const node = { limits: { maxQueuedReads: 10 } };
  const { box, run, start, stop } = await releasing(first, { size: 1, node });
  await stop('a');
  await start('a', { machines: { box: next } });
  const all = Array.from({ length: 50 }, (_, at) => at + 1);
  expect(await run(Promise.all(all.map((price) => box('a').add(price))))).toEqual(all);
});

test.each([1, 3])('a new cluster of %i is ready only with its first version', async (size) => {
  const { members } = await releasing(prices()[0], { size, workers: 0 });
  for (const { node } of members) expect(node.metrics().health.waitingVersions).toBeUndefined();
});
