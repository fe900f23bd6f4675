// A booking service: holds that expire, a payment and a mail, a search, pages, and a report.
import { createHash } from 'node:crypto';
import {
  defineMachine,
  type GivenContext,
  LargeMap,
  type MessageDone,
  type MessageFailed,
  type OutboxMessage,
  partsOf,
} from 'coxswain';
import type { Cluster } from 'coxswain/cluster';

export type Order = { id: string; user: string; seat: string; email: string; cents: number };
type Status = 'held' | 'paying' | 'paid';
export type Booking = Order & { status: Status; timer?: number; receipt?: string };
type Purchase = { id: string; user: string; traceparent?: string | undefined };
export type Charge = Order & Purchase;
export type Mail = { to: string; text: string };

const HOLD_MS = 600_000;

// The unique index sells no seat twice.
const indexes = { email: 'email', seat: { fields: ['seat'], unique: true } } as const;
const state = () => ({ bookings: new LargeMap<Booking>([], { sorted: true, indexes }) });
type State = ReturnType<typeof state>;

const refusal = (code: string, message: string) => Object.assign(new Error(message), { code });

const isTaken = ({ bookings }: State, seat: string) =>
  [...bookings.range({ index: 'seat', equals: [seat] })].length > 0;

// The client chooses all of these, so a booking that it repeats after a restore is charged once.
// The payment service may also remember a decline, so another card needs a new booking id.
function messageId(name: string, { id, seat, user }: Order) {
  const hash = createHash('sha256').update(JSON.stringify([user, id, seat]));
  return `${name}/${hash.digest('hex')}`;
}

// All commands are idempotent, so a client may retry a request that got no answer.
function hold({ bookings }: State, order: Order, { after }: GivenContext) {
  const known = bookings.get(order.id);
  if (known?.user === order.user && known.seat === order.seat) return;
  if (known !== undefined) throw refusal('ID_TAKEN', `another booking has the id ${order.id}`);
  if (isTaken({ bookings }, order.seat)) throw refusal('SEAT_TAKEN', `seat ${order.seat} is taken`);
  bookings.set(order.id, { ...order, status: 'held', timer: after(HOLD_MS, 'expire', order.id) });
}

function buy({ bookings }: State, { id, traceparent, user }: Purchase, context: GivenContext) {
  const booking = bookings.get(id);
  if (booking?.user !== user) throw refusal('NOT_FOUND', `you have no booking ${id}`);
  if (booking.status !== 'held') return;
  const { timer, ...order } = booking;
  context.cancel(timer);
  bookings.set(id, { ...order, status: 'paying' });
  context.enqueue('charge', { ...order, traceparent }, { id: messageId('charge', order) });
}

function importSold({ bookings }: State, orders: Order[]) {
  for (const order of orders) {
    if (!bookings.has(order.id)) bookings.set(order.id, { ...order, status: 'paid' });
  }
}

const timers = {
  expire: ({ bookings }: State, id: string) =>
    bookings.get(id)?.status === 'held' && bookings.delete(id),
};

const outbox = {
  charge: {
    done(
      { bookings }: State,
      { input, result }: MessageDone<Charge, string>,
      context: GivenContext,
    ) {
      bookings.update(input.id, (booking) => {
        booking.status = 'paid';
        booking.receipt = result;
      });
      const mail = { to: input.email, text: `Seat ${input.seat} is yours.` };
      context.enqueue('mail', mail, { id: messageId('mail', input) });
    },
    // After any other error the card may have been charged, so the seat stays taken.
    failed({ bookings }: State, { error, input }: MessageFailed<Charge>, context: GivenContext) {
      if (error.name === 'FinalError') bookings.delete(input.id);
      else context.enqueue('mail', { to: 'office@example.com', text: `Check ${input.id}.` });
    },
  },
  mail: {} as OutboxMessage<Mail>,
};

const queries = {
  isTaken,
  booking: ({ bookings }: State, id: string) => bookings.get(id),
  search: ({ bookings }: State, email: string) =>
    [...bookings.range({ index: 'email', equals: email })].map(([, booking]) => booking),
  page: ({ bookings }: State, after?: string) => [...bookings.range({ after, limit: 50 })],
};

// Each command, timer, done and failed is all or nothing.
export const First = defineMachine({
  state,
  // No command can store a booking without a valid price, not even in a later release.
  constraints: { bookings: ({ cents }) => Number.isSafeInteger(cents) && cents >= 0 },
  commands: { hold, buy, importSold },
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
  migrate({ bookings }) {
    for (const [id, booking] of bookings) bookings.set(id, normalized(booking));
  },
  commands: {
    hold: (it, order: Order, context) => hold(it, normalized(order), context),
    buy,
    importSold: (it, orders: Order[]) => importSold(it, orders.map(normalized)),
  },
  queries: { ...queries, search: (it, email: string) => queries.search(it, email.toLowerCase()) },
});

export type Shop = Cluster<{ shop: typeof First | typeof Second }>;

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
