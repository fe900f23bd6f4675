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
