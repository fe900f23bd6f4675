// Timers that a release has set, under a leader whose build lacks them.
import { defineMachine } from 'coxswain';
import { nodeReadings } from 'coxswain/monitor';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

const note = (fired, text) => void fired.push(text);
const shopWith = (timers) =>
  defineMachine({
    transactional: true,
    state: () => [],
    commands: {
      set: (_, [ms, name, text], { after }) => after(ms, name, text),
      cancel: (_, id, { cancel }) => cancel(id),
    },
    timers: { expire: note, ...timers },
    queries: { fired: (fired) => fired.join() },
  });

test('unknown timers hold up no others, show as overdue, and later fire in order', async () => {
  const { box, clock, deploy, lead, member, run, said } = await releasing(
    shopWith({ remind: note }),
  );
  const overdueMs = () =>
    [...nodeReadings(member('c').node).read()].find(([name]) => name === 'timer_overdue_ms')[1];
  await deploy('b', shopWith({}));
  await lead('a');
  await run(box('w1').set([2000, 'remind', 'r2']));
  await run(box('w1').set([1000, 'remind', 'r1']));
  const cancelled = await run(box('w1').set([1500, 'remind', 'cancelled']));
  await run(box('w1').set([3000, 'expire', 'e1']));
  await lead('b');
  expect(overdueMs()).toBe(0);
  await clock.advance(5000);
  expect(await run(box('c').fired())).toBe('e1');
  expect(Math.floor(overdueMs() / 1000)).toBe(4);
  expect(said(/the timer 'remind' is due/)).toHaveLength(1);
  expect(await run(box('w1').cancel(cancelled))).toBe(true);
  await run(member('c').node.takeSnapshot());
  await deploy('c', shopWith({ remind: note }));
  await lead('c');
  await clock.advance(1500);
  expect(await run(box('b').fired())).toBe('e1,r1,r2');
  expect(overdueMs()).toBe(0);
  expect(said(/diverged/)).toEqual([]);
});
