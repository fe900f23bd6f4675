// A handler that returns a response which is not ok has failed.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { onManualClock } from '../support/open-cluster/members.ts';

test('the message is sent again, and the body of the response is released', async () => {
  const Shop = defineMachine({
    strict: true,
    state: () => ({}),
    commands: { order: (_, id, { enqueue }) => void enqueue('webhook', id) },
    outbox: { webhook: {} },
  });
  const { clock, cluster, settled } = await onManualClock(undefined, { machines: { shop: Shop } });
  const responses = [503, 404, 200].map((status) => new Response('text', { status }));
  let attempts = 0;
  cluster.consume('shop', 'webhook', () => responses[attempts++]);
  await settled(cluster.machines.shop.order('A1'));
  await clock.advance(20_000);
  expect([attempts, responses[0].bodyUsed]).toEqual([3, true]);
});

test('a response that is ok reaches done, without a result', async () => {
  const Shop = defineMachine({
    state: () => ({ ended: [] }),
    commands: { order: (_, id, { enqueue }) => void enqueue('webhook', id) },
    queries: { ended: ({ ended }) => ended },
    outbox: { webhook: { done: ({ ended }, { input, result }) => ended.push([input, result]) } },
  });
  const { clock, cluster, settled } = await onManualClock(undefined, { machines: { shop: Shop } });
  cluster.consume('shop', 'webhook', () => new Response('text'));
  await settled(cluster.machines.shop.order('A1'));
  await clock.advance(2000);
  expect(await settled(cluster.machines.shop.ended())).toEqual([['A1', undefined]]);
});
