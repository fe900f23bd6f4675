// The time to commit on the page is that of the last seconds, not that since the start.
import { expect, test } from 'vitest';
import { difference, NodeSampler, quantileOf } from '../../../src/inspector/node-sample.ts';
import { World } from '../../support/cluster/nodes.ts';

test('the time to commit forgets what was before the window', () => {
  const before = { buckets: [{ upTo: 2000, count: 50 }] };
  const now = {
    buckets: [
      { upTo: 1, count: 98 },
      { upTo: 40, count: 2 },
      { upTo: 2000, count: 50 },
    ],
  };
  const recent = difference(now, before);
  expect([0.5, 0.99].map((share) => quantileOf(recent, share))).toEqual([1, 40]);
  expect(quantileOf(difference(now, now), 0.5)).toBeUndefined();
});

test("a lone member's sample is repeated until the next write, but not for long", async () => {
  const world = new World('a');
  await world.open('a');
  const node = await world.elect('a');
  await world.value(node.propose('one'));
  const sampler = new NodeSampler(node);
  const sample = sampler.take(0, 0);
  expect(sampler.repeatIfIdle(2000, 2000)).toEqual({ ...sample, atMs: 2000 });
  expect(sampler.repeatIfIdle(60_000, 60_000)).toBeUndefined();
  await world.value(node.propose('two'));
  expect(sampler.repeatIfIdle(4000, 4000)).toBeUndefined();
  await world.close();
});
