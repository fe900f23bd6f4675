// The state machine whose calls, rows and timers the inspector shows.
import { defineMachine, LargeMap } from 'coxswain';

type Order = { customer: string; item: string; count: number };

const KEEP_MS = 60_000;

export const Shop = defineMachine({
  state: () => ({
    orders: new LargeMap<Order>([], { indexes: { customer: 'customer' } }),
    sold: new Map<string, number>(),
  }),
  constraints: { orders: ({ count }) => Number.isSafeInteger(count) && count > 0 },
  commands: {
    order({ orders, sold }, order: Order, { after, index }) {
      const id = `order-${index}`;
      orders.set(id, order);
      sold.set(order.item, (sold.get(order.item) ?? 0) + order.count);
      after(KEEP_MS, 'forget', id);
    },
  },
  timers: { forget: ({ orders }, id: string) => orders.delete(id) },
  queries: { sold: ({ sold }) => Object.fromEntries(sold) },
});
