// The machine of the drill: a list of 20,000 orders, with calls that are slow or have long results.
import { defineMachine, LargeMap } from 'coxswain';

export const ORDERS = 20_000;
export const ORDERS_PER_LOAD = 2000;

interface Order {
  readonly id: number;
  readonly customer: string;
  readonly cents: number;
}

type Orders = Map<number, Order>;

function sumOf(orders: Orders): number {
  let cents = 0;
  for (const order of orders.values()) cents += order.cents;
  return cents;
}

const Shop = defineMachine({
  state: () => ({ orders: new Map<number, Order>(), archive: new LargeMap<Order>(), audited: 0 }),
  timers: {
    audit(state) {
      state.audited = sumOf(state.orders);
    },
  },
  commands: {
    load({ archive, orders }, from: number) {
      for (let id = from; id < from + ORDERS_PER_LOAD; id++) {
        orders.set(id, { id, customer: `customer-${id}`, cents: 7 * id });
        archive.set(String(id), { id, customer: 'former', cents: id });
      }
    },
    audit(state) {
      state.audited = sumOf(state.orders);
    },
    auditLater: (_, delayMs: number, context) => void context.after(delayMs, 'audit'),
    report: () => 'x'.repeat(500_000),
    take: (_, lists: readonly unknown[]) => lists.length,
  },
  queries: {
    list: ({ orders }, from: number = 0) => [...orders.values()].slice(from),
    sum: ({ orders }) => sumOf(orders),
    count: (_, lists: readonly unknown[]) => lists.length,
  },
});

export const machines = { shop: Shop };
