// The queue's unit test. Its time passes only when the test says so.
import { openCluster } from 'coxswain/cluster';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { consume, type Job, Queue } from './queue.ts';

async function openQueue() {
  const clock = new ManualClock();
  const cluster = await openCluster({ data: ':memory:', clock, machines: { queue: Queue } });
  onTestFinished(() => clock.run(cluster.close()));
  return { clock, close: cluster.close, queue: cluster.machines.queue };
}

test('a job waits for its delay, and comes back when its worker is too slow', async () => {
  const { clock, queue } = await openQueue();
  await clock.run(queue.add({ task: 'mail', delayMs: 60_000 }));
  await clock.advance(59_000);
  expect(await clock.run(queue.take(5000))).toBeUndefined();
  await clock.advance(2000);
  const slow = (await clock.run(queue.take(5000))) as Job;
  await clock.advance(6000);
  const again = (await clock.run(queue.take(5000))) as Job;
  expect(again).toMatchObject({ task: 'mail', tries: 2 });
  expect(await clock.run(queue.end(slow))).toBe(false);
  expect(await clock.run(queue.end(again))).toBe(true);
  expect(await clock.run(queue.end(again))).toBe(false);
  expect(await clock.run(queue.progress())).toEqual({ added: 1, done: 1, dead: [] });
});

test('a job that fails three times becomes a dead letter', async () => {
  const { clock, close, queue } = await openQueue();
  const tries: number[] = [];
  const consuming = consume(queue, 5000, async (job) => {
    tries.push(job.tries);
    throw new Error('no such address');
  });
  await clock.run(queue.add({ task: 'mail' }));
  await clock.advance(10_000);
  expect(tries).toEqual([1, 2, 3]);
  const { dead } = await clock.run(queue.progress());
  expect(dead).toMatchObject([{ task: 'mail', error: 'Error: no such address' }]);
  await clock.run(close(() => consuming));
});
