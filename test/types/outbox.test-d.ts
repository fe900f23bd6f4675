// A wrong message, input or result does not compile.
import {
  type CommandContext,
  defineMachine,
  type GivenContext,
  type MessageDone,
  type MessageFailed,
  type OutboxMessage,
} from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { expectTypeOf } from 'vitest';

type Charge = { order: string; cents: number };

const Shop = defineMachine({
  state: () => new Map<string, string>(),
  commands: {
    order(_, charge: Charge, { enqueue }) {
      expectTypeOf(enqueue('charge', charge, { key: 'k' })).toBeString();
      enqueue('mail', { to: 'ann' });
      enqueue('ping');
      // @ts-expect-error: no such message
      enqueue('sms', charge);
      // @ts-expect-error: cents is missing
      enqueue('charge', { order: 'a' });
      // @ts-expect-error: the input is missing
      enqueue('mail');
    },
    apart: (_, __: undefined, context: GivenContext) => void context.enqueue('ping'),
  },
  outbox: {
    charge: {
      attempts: 3,
      done(orders, { input, result }: MessageDone<Charge, string>, { enqueue }) {
        expectTypeOf(orders).toEqualTypeOf<Map<string, string>>();
        orders.set(input.order, result);
        enqueue('mail', { to: result });
        // @ts-expect-error: no such message
        enqueue('sms');
      },
      failed: (orders, { input }: MessageFailed<Charge>) => orders.delete(input.order),
    },
    mail: {} as OutboxMessage<{ to: string }>,
    ping: {},
  },
});

const cluster = await openCluster({ data: ':memory:', machines: { shop: Shop } });
cluster.consume('shop', 'charge', async (input, { id }) => {
  expectTypeOf(input).toEqualTypeOf<Charge>();
  return id;
});
cluster.consume('shop', 'mail', ({ to }) => void expectTypeOf(to).toBeString());
// @ts-expect-error: done wants a string
cluster.consume('shop', 'charge', () => 1);
// @ts-expect-error: no such message
cluster.consume('shop', 'sms', () => 1);
// @ts-expect-error: no such machine
cluster.deadMessages('shoe');

expectTypeOf<CommandContext>().not.toHaveProperty('enqueue');
