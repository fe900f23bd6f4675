// The types of `context.at`, of a message's ID, and of a call's idempotency key.
import { type CallsOf, defineMachine } from 'coxswain';

const Billing = defineMachine({
  state: () => ({ closed: 0 }),
  commands: {
    open(_, tenant: string, { after, at, cancel, enqueue }) {
      cancel(at(new Date(), 'close', tenant));
      cancel(enqueue('invoice', tenant, { id: tenant }));
      at(0, 'close', tenant);
      // @ts-expect-error: there is no such timer
      at(0, 'reopen', tenant);
      // @ts-expect-error: the timer takes a string
      at(0, 'close', 1);
      // @ts-expect-error: a date is no delay
      after(new Date(), 'close', tenant);
    },
  },
  timers: { close: (billing, _: string) => void billing.closed++ },
  outbox: { invoice: {} },
  queries: { closed: ({ closed }) => closed },
  idempotencyTtlMs: 60_000,
});

declare const billing: CallsOf<typeof Billing>;
void billing.open('ann', { idempotencyKey: 'k', timeoutMs: 1 });
// @ts-expect-error: a query takes no key
void billing.closed(undefined, { idempotencyKey: 'k' });
