// A timer of a transactional machine that throws becomes a dead letter.
import { defineMachine, FinalError, partsOf } from 'coxswain';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';
import { expectAlert, metricsPage } from '../support/scrapes.ts';

const holdsOf = (hasBug) =>
  defineMachine({
    transactional: true,
    state: () => ({ timers: new Map(), notes: [] }),
    commands: {
      hold({ timers }, ids, { after }) {
        for (const id of ids) timers.set(id, after(100, 'expire', id));
      },
      cancel({ timers }, [id, throws], { cancel }) {
        const wasPending = cancel(timers.get(id));
        if (throws) throw new Error('rolled back');
        return wasPending;
      },
    },
    timers: {
      expire(state, id, { cancel }) {
        state.notes.push([id, cancel(state.timers.get(id))]);
        if (id === 'final') throw new FinalError('on purpose');
        if (id === 'cancels b') cancel(state.timers.get('b'));
        if (hasBug) throw new TypeError(`no account for ${id}`);
      },
    },
    queries: { notes: ({ notes }) => notes },
  });

async function failed(ids) {
  const cluster = await releasing(holdsOf(true));
  const { box, clock, run, workers } = cluster;
  const dead = workers[0].deadMessages('box');
  const list = async () => {
    const letters = [];
    for await (const letter of dead.list()) letters.push(letter);
    return letters;
  };
  await run(box('w1').hold(ids));
  await clock.advance(1000);
  return { ...cluster, dead, list: () => run(list()) };
}

test('it is kept over snapshots, fires the alert, and runs once after a fix', async () => {
  const { box, dead, deploy, lines, list, member, run, said } = await failed(['a', 'final']);
  const error = { name: 'TypeError', message: 'timers.expire threw: no account for a' };
  expect(await run(dead.retryTimers('expire'))).toBe(1);
  const letter = { id: 'timer-1', name: 'expire', timer: 1, input: 'a', attempts: 2, error };
  expect(await list()).toMatchObject([letter]);
  expect(member('b').node.metrics().health.reasons).toContain('messages-stuck');
  await expectAlert('messages-stuck', metricsPage(member('b')));
  expect(said(/dead letters 'expire'/)).not.toEqual([]);
  await run(member('a').node.takeSnapshot());
  lines.length = 0;
  await deploy('abc', holdsOf(false));
  expect(await run(box('a').notes())).toEqual([]);
  expect([await run(dead.retry('timer-1')), await run(dead.retry('timer-1'))]).toEqual([
    true,
    false,
  ]);
  for (const id of 'abc') expect(await run(box(id).notes())).toEqual([['a', false]]);
  // The replay has not reported the old errors again.
  expect(said(/threw at entry|differ/)).toEqual([]);
});

test('cancelling the timer deletes it, also in the middle of a retry', async () => {
  const { box, dead, deploy, failureOf, list, run } = await failed(['a', 'cancels b', 'b', 'c']);
  await failureOf(box('a').cancel(['c', true]));
  expect([await run(box('a').cancel(['a'])), await run(box('a').cancel(['a']))]).toEqual([
    true,
    false,
  ]);
  await deploy('abc', holdsOf(false));
  await run(dead.retryTimers('expire'));
  expect((await run(box('a').notes())).map(([id]) => id)).toEqual(['cancels b', 'c']);
  expect(await list()).toEqual([]);
});

test('it keeps its error under a leader that lacks the timer', async () => {
  const { dead, deploy, lead, list, run } = await failed(['a']);
  const before = await list();
  await deploy('c', defineMachine({ ...partsOf(holdsOf(false)), transactional: true, timers: {} }));
  await lead('c');
  await run(dead.retryTimers('expire'));
  expect(await list()).toEqual(before);
});

test('retryAll and another name leave it alone', async () => {
  const { box, dead, deploy, list, run } = await failed(['a']);
  const before = await list();
  await deploy('abc', holdsOf(false));
  expect([await run(dead.retryAll()), await run(dead.retryTimers('other'))]).toEqual([0, 0]);
  expect([await list(), await run(box('a').notes())]).toEqual([before, []]);
});
