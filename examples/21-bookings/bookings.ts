// A booking service: holds that expire, a payment and a mail, a search, pages, and a report.
import {
  defineMachine,
  FinalError,
  type GivenContext,
  LargeMap,
  type MessageDone,
  type MessageFailed,
  type OutboxMessage,
  partsOf,
} from 'coxswain';
import type { Cluster } from 'coxswain/cluster';

export type Order = { id: string; seat: string; email: string; cents: number };
export type Booking = Order & { status: 'held' | 'paying' | 'paid'; receipt?: string };
export type Mail = { to: string; text: string };

const HOLD_MS = 600_000;

// The unique index sells no seat twice.
const indexes = { email: 'email', seat: { fields: ['seat'], unique: true } } as const;
const state = () => ({ bookings: new LargeMap<Booking>([], { sorted: true, indexes }) });
type State = ReturnType<typeof state>;

function hold({ bookings }: State, order: Order, { after }: GivenContext) {
  if (bookings.has(order.id)) throw new Error(`${order.id} exists`);
  bookings.set(order.id, { ...order, status: 'held' });
  after(HOLD_MS, 'expire', order.id);
}

function buy({ bookings }: State, id: string, { enqueue }: GivenContext) {
  const booking = bookings.get(id);
  if (booking?.status !== 'held') throw new Error(`${id} is not held`);
  bookings.set(id, { ...booking, status: 'paying' });
  enqueue('charge', booking);
}

const timers = {
  expire: ({ bookings }: State, id: string) =>
    bookings.get(id)?.status === 'held' && bookings.delete(id),
};

const outbox = {
  charge: {
    done(
      { bookings }: State,
      { input, result }: MessageDone<Order, string>,
      context: GivenContext,
    ) {
      bookings.set(input.id, { ...input, status: 'paid', receipt: result });
      context.enqueue('mail', { to: input.email, text: `Seat ${input.seat} is yours.` });
    },
    // After any other error the card may have been charged, so the seat stays taken.
    failed({ bookings }: State, { error, input }: MessageFailed<Order>, context: GivenContext) {
      if (error.name === 'FinalError') bookings.delete(input.id);
      else context.enqueue('mail', { to: 'office@example.com', text: `Check ${input.id}.` });
    },
  },
  mail: {} as OutboxMessage<Mail>,
};

const queries = {
  booking: ({ bookings }: State, id: string) => bookings.get(id),
  search: ({ bookings }: State, email: string) =>
    [...bookings.range({ index: 'email', equals: email })].map(([, booking]) => booking),
  page: ({ bookings }: State, after?: string) => [...bookings.range({ after, limit: 50 })],
};

// Each command, timer, done and failed is all or nothing.
export const First = defineMachine({
  strict: true,
  state,
  // No command can store a booking without a valid price, not even in a later release.
  constraints: { bookings: ({ cents }) => Number.isSafeInteger(cents) && cents >= 0 },
  commands: { hold, buy },
  timers,
  outbox,
  queries,
});

// The second release ignores the case of an address. It changes rows, so it is a new version,
// and members run `First` until all have this code.
const normalized = <T extends Order>(order: T): T => ({
  ...order,
  email: order.email.toLowerCase(),
});

export const Second = defineMachine({
  ...partsOf(First),
  previous: First,
  strict: true,
  migrate({ bookings }) {
    for (const [id, booking] of bookings) bookings.set(id, normalized(booking));
  },
  commands: { hold: (it, order: Order, context) => hold(it, normalized(order), context), buy },
  outbox: {
    ...outbox,
    charge: {
      ...outbox.charge,
      // A message from before the migration still has the old address.
      done: (it, message: MessageDone<Order, string>, context) =>
        outbox.charge.done(it, { ...message, input: normalized(message.input) }, context),
    },
  },
  queries: { ...queries, search: (it, email: string) => queries.search(it, email.toLowerCase()) },
});

type Shop = Cluster<{ shop: typeof First | typeof Second }>;

/** Charges and mails in this process. Any members and workers may call it. */
export function serve(cluster: Shop, paymentsUrl: string, send: (mail: Mail) => unknown): void {
  cluster.consume('shop', 'mail', send);
  cluster.consume('shop', 'charge', charge, { timeoutMs: 30_000 });

  async function charge(order: Order, { id, signal }: { id: string; signal: AbortSignal }) {
    const body = JSON.stringify({ order: order.id, cents: order.cents });
    const headers = { 'content-type': 'application/json', 'idempotency-key': id };
    const response = await fetch(paymentsUrl, { method: 'POST', headers, body, signal });
    const text = await response.text();
    if (response.status === 402) throw new FinalError(text);
    if (!response.ok) throw new Error(`the payment service answered ${response.status}`);
    return text;
  }
}

/** Reads all bookings as they were at one moment, while sales go on. */
export async function report(cluster: Shop): Promise<{ sold: number; cents: number }> {
  const total = { sold: 0, cents: 0 };
  for await (const [, { cents, status }] of cluster.scan('shop', 'bookings')) {
    if (status !== 'paid') continue;
    total.sold++;
    total.cents += cents;
  }
  return total;
}
