// A module that exports inferred types without annotations. test/package/package.e2e.test.ts
// compiles it against the packed library with `declaration: true`, where each type needs a name.
import {
  type CommandHandlers,
  combineMachines,
  createMemoryCluster,
  defineMachine,
  LargeMap,
  type MessageDone,
  type OutboxMessage,
  partsOf,
  type StandardSchema,
  type TimerHandlers,
} from 'coxswain';
import { openCluster } from 'coxswain/cluster';

type Booking = { email: string; seat: number };

declare const BOOKING: StandardSchema<Booking, Booking>;

export const Tickets = defineMachine({
  state: () => ({ last: 0 }),
  commands: { next: (tickets) => ++tickets.last },
});

export const Theatre = defineMachine({
  previous: Tickets,
  state: () => ({
    last: 0,
    bookings: new LargeMap<Booking, 'byEmail'>([], { indexes: { byEmail: 'email' } }),
  }),
  migrate: ({ last }) => ({ last, bookings: new LargeMap<Booking, 'byEmail'>() }),
  commands: {
    book: {
      input: BOOKING,
      run({ bookings }, booking, { after, enqueue }) {
        bookings.set(enqueue('charge', booking), booking);
        after(1000, 'release', booking.email);
      },
    },
  },
  timers: { release: ({ bookings }, id: string) => bookings.delete(id) },
  outbox: {
    charge: { done: (_, { result }: MessageDone<Booking, number>) => result },
    mail: {} as OutboxMessage<string>,
  },
  queries: { count: ({ bookings }) => bookings.size },
});

export const commands = {
  add: (tally, amount: number, context) => (tally.count += amount + context.wallMs),
} satisfies CommandHandlers<{ count: number }>;
export const timers = {
  reset: (_, __, { after }) => after(1000, 'reset'),
} satisfies TimerHandlers<{ count: number }>;
export const Tally = defineMachine({ state: () => ({ count: 0 }), commands, timers });

export const queueOf = <T extends object>(input: StandardSchema<T, T>) =>
  defineMachine({
    state: () => ({ items: [] as T[] }),
    commands: { push: { input, run: ({ items }, item: T) => items.push(item) } },
    outbox: { sent: { done: ({ items }, message: MessageDone<T>) => items.push(message.input) } },
  });

export const machines = { tickets: Tickets, theatre: Theatre, queue: queueOf(BOOKING) };
export const cluster = await openCluster({ data: ':memory:', machines });
export const { theatre } = cluster.machines;
export const { book, count } = theatre;
export const { call, create, on } = Theatre;
export const { consume, deadMessages, every, keys, live, locks, node, scan, services } = cluster;
export const counts = count.watch();
export const consumer = cluster.consume('theatre', 'charge', ({ seat }) => seat);
export const deadLetters = cluster.deadMessages('theatre').list();
export const bookings = cluster.scan('theatre', 'bookings');
export const flags = cluster.keys<boolean>('flags');
export const [flag, history] = [await flags.get('beta'), await flags.history('beta')];
export const liveFlags = await cluster.live('flags', { schema: BOOKING });
export const [status, peers] = [cluster.node?.status(), cluster.sync?.peers()];
export const range = Theatre.create().state.bookings.range({ index: 'byEmail' });
export const combined = combineMachines({ tickets: Tickets.create() }, [{ tickets: 1 }]);
export const members = await createMemoryCluster({ stateMachine: Theatre.create });
export const calls = Theatre.on(await members.leader());

export const theatreParts = partsOf(Theatre);
export const MovedTheatre = defineMachine({
  ...theatreParts,
  previous: Theatre,
  transactional: true,
});
