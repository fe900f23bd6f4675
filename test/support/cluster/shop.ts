// A machine that enqueues what it is told to, and remembers how each message has ended.
import { defineMachine } from 'coxswain';
import type { Untyped } from '../defined/bank.ts';

export const shopParts = (policy: object = {}): Untyped => ({
  state: () => ({ ends: [] as unknown[] }),
  commands: {
    send: (_, [name, input, key], { enqueue }) => enqueue(name, input, { key }),
    sendMany(_, [name, count], { enqueue }) {
      for (let n = 0; n < count; n++) enqueue(name, n);
    },
    sendLater: (_, input, { after }) => after(1000, 'remind', input),
    sendLong: (_, __, { enqueue }) => enqueue('mail', 'x'.repeat(1_100_000)),
    sendFunction: (_, __, { enqueue }) => enqueue('mail', { run: () => 1 }),
  },
  timers: { remind: (_, input, { enqueue }) => enqueue('mail', input) },
  outbox: {
    charge: {
      ...policy,
      done({ ends }, { input, result }, { enqueue }) {
        ends.push(['done', input, result]);
        if (result === 'mail it') enqueue('mail', input);
        if (result === 'throw') throw new Error('done is broken');
      },
      failed: ({ ends }, { error, input }) => ends.push(['failed', input, error]),
    },
    mail: policy,
  },
  queries: { ends: ({ ends }) => ends },
});

export const shopWith = (policy?: object): Untyped => defineMachine(shopParts(policy));
