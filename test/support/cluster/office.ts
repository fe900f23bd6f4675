// A machine whose state has every kind of collection, for the tests of operators' tools.
import { defineMachine, LargeMap } from 'coxswain';
import type { Untyped } from '../defined/bank.ts';

export const officeParts = (): Untyped => ({
  state: () => ({
    bookings: new LargeMap<Untyped>([['4711', { email: 'ann', cents: 900n, tags: ['a', 'b'] }]], {
      sorted: true,
      indexes: { email: { fields: ['email'], unique: true } },
    }),
    seats: new Map([[12, 'ann']]),
    vips: new Set(['ann']),
    count: 1,
  }),
  commands: {
    put(state, [field, value]) {
      state[field] = value;
    },
    book: ({ bookings }, [id, booking]) => void bookings.set(id, booking),
    fill(state, count: number) {
      state.notes = new LargeMap(Array.from({ length: count }, (_, at) => [`n${at}`, { at }]));
    },
    freeze(state) {
      state.rules = Object.freeze({ limits: Object.freeze([1, 2]) });
      state.sameRules = state.rules;
    },
    remind: (_, delayMs: number, { after }) => after(delayMs, 'ring', BigInt(delayMs)),
    send: (_, input, { enqueue }) => enqueue('mail', input),
  },
  timers: { ring() {} },
  outbox: { mail: { attempts: 1 } },
  queries: {
    get: (state, field: string) => state[field],
    find: ({ bookings }, equals: string) => [...bookings.range({ index: 'email', equals })],
  },
});

export const Office: Untyped = defineMachine(officeParts());
