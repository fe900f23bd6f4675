// A transactional machine that numbers orders, and sends a receipt for each through the outbox.
import { defineMachine, type MessageDone } from 'coxswain';

export const Shop = defineMachine({
  state: () => ({ orders: new Map<number, string>(), unsent: new Set<number>() }),
  commands: {
    order({ orders, unsent }, item: string, { enqueue, index }) {
      orders.set(index, item);
      unsent.add(index);
      enqueue('receipt', index);
      return index;
    },
  },
  outbox: {
    receipt: { done: ({ unsent }, { input }: MessageDone<number, void>) => unsent.delete(input) },
  },
  queries: {
    orders: ({ orders }) => [...orders],
    unsent: ({ unsent }) => unsent.size,
  },
});
