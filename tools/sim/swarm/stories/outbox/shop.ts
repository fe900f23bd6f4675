// A shop with an outbox and indexes, in two releases. The second adds an index. Only an
// operator changes the note of an order.
import {
  type AnyDefinedMachine,
  defineMachine,
  type GivenContext,
  LargeMap,
  type MessageDone,
  type MessageFailed,
} from 'coxswain';

export interface NewOrder {
  readonly id: number;
  readonly customer: string;
  readonly key: string | undefined;
}

/** Each change of the state is a step. */
export interface ShopOrder extends NewOrder {
  readonly step: number;
  readonly message: string;
  /** Each run of `done` or `failed`: its step, and the result or the name of the error. */
  readonly ends: readonly (readonly [step: number, outcome: string])[];
}

export interface FoundOrders {
  readonly steps: number;
  readonly keys: readonly string[];
}

export interface ShopCalls {
  order(order: NewOrder): Promise<Pick<ShopOrder, 'message' | 'step'>>;
  find(customer: string): Promise<FoundOrders>;
  all(): Promise<readonly ShopOrder[]>;
  /** The keys of the orders with their notes, in the order of that index. */
  notes(): Promise<readonly (readonly [key: string, note: number])[]>;
}

interface ShopState {
  steps: number;
  orders: LargeMap<ShopOrder & { readonly padding: string; readonly note: number }>;
}

export const ATTEMPTS = 3;
/** With it, a scan has several parts. */
const PADDING = 'x'.repeat(1000);

const state = (): ShopState => ({
  steps: 0,
  orders: new LargeMap([], { sorted: true, indexes: { customer: 'customer', note: 'note' } }),
});

/** By order: the outcomes for which `done` or `failed` has thrown, on any member. */
export type ThrownEnds = Map<number, string[]>;

/** For some orders it throws at first, and works when an operator runs it again. */
function end(shop: ShopState, { id }: NewOrder, outcome: string, thrown: ThrownEnds): void {
  const order = shop.orders.get(`o${id}`);
  if (order === undefined) throw new TypeError(`a message has no order ${id}`);
  const earlier = thrown.get(id) ?? [];
  if (id % 7 === 0 && !earlier.includes(outcome)) {
    thrown.set(id, [...earlier, outcome]);
    throw new Error('the ledger is closed');
  }
  shop.orders.set(`o${id}`, { ...order, ends: [...order.ends, [++shop.steps, outcome]] });
}

export function shopOf(release: number, thrown: ThrownEnds): AnyDefinedMachine {
  const order = (shop: ShopState, given: NewOrder, { enqueue }: GivenContext) => {
    const placed = { step: ++shop.steps, message: enqueue('charge', given, { key: given.key }) };
    shop.orders.set(`o${given.id}`, { ...given, ...placed, ends: [], padding: PADDING, note: 0 });
    return placed;
  };
  const charge = {
    attempts: ATTEMPTS,
    retryDelayMs: 200,
    done: (shop: ShopState, { input, result }: MessageDone<NewOrder, string>) =>
      end(shop, input, result, thrown),
    failed: (shop: ShopState, { error, input }: MessageFailed<NewOrder>) =>
      end(shop, input, error.name, thrown),
  };
  const queries = {
    find: ({ orders, steps }: ShopState, equals: string): FoundOrders => {
      return { steps, keys: [...orders.range({ index: 'customer', equals })].map(([key]) => key) };
    },
    all: ({ orders }: ShopState) =>
      [...orders.range()].map(([, { note: _, padding: __, ...rest }]) => rest),
    notes: ({ orders }: ShopState) =>
      [...orders.range({ index: 'note', gt: 0 })].map(([key, { note }]) => [key, note]),
  };
  const parts = { state, commands: { order }, outbox: { charge }, queries };
  const first = defineMachine(parts);
  const migrate = ({ orders }: ShopState) =>
    void orders.addIndex('step', { fields: ['step'], unique: true });
  return (release === 0 ? first : defineMachine({ ...parts, previous: first, migrate })) as never;
}
