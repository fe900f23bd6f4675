// A definition that reuses the functions of its predecessor.
import {
  type AnyDefinedMachine,
  type CallsOf,
  type DefinedMachine,
  defineMachine,
  type MessageDone,
  type OutboxMessage,
  partsOf,
  type QueryHandlers,
} from 'coxswain';
import type { Cluster } from 'coxswain/cluster';
import { describe, expectTypeOf, test } from 'vitest';
import { z } from 'zod';

type Accounts = Map<string, number>;

const First = defineMachine({
  transactional: true,
  state: () => ({ accounts: new Map() as Accounts }),
  commands: {
    open: ({ accounts }, id: string) => accounts.set(id, 0).size,
    pay: {
      input: z.object({ id: z.string(), cents: z.string().transform(Number) }),
      run({ accounts }, { cents, id }, { after, enqueue }) {
        accounts.set(id, cents);
        after(1000, 'close', id);
        enqueue('charge', cents);
        return cents;
      },
    },
    clear: { whenFull: true, run: ({ accounts }) => accounts.clear() },
    stamp: (_, __: undefined, { timeMs }) => timeMs,
    top: ({ accounts }, cents?: number) => accounts.set('top', cents ?? 0).size,
  },
  queries: { balance: ({ accounts }, id: string) => accounts.get(id) },
  timers: { close: ({ accounts }, id: string) => accounts.delete(id) },
  outbox: {
    charge: {
      attempts: 3,
      done: ({ accounts }, { input, result }: MessageDone<number, string>) =>
        accounts.set(result, input),
    },
    mail: {} as OutboxMessage<{ to: string }>,
  },
});

const first = partsOf(First);
const Second = defineMachine({
  ...first,
  previous: First,
  transactional: true,
  state: () => ({ accounts: new Map() as Accounts, refunds: 0 }),
  migrate: (old) => ({ ...old, refunds: 0 }),
  commands: {
    ...first.commands,
    refund(state, id: string, { after, enqueue }) {
      after(1000, 'close', id);
      enqueue('mail', { to: id });
      // @ts-expect-error the timer takes a string
      after(1000, 'close', 1);
      // @ts-expect-error the message takes a number
      enqueue('charge', id);
      return ++state.refunds;
    },
  },
  queries: { ...first.queries, refunds: (state) => state.refunds },
});
const second = partsOf(Second);

describe('a definition that reuses its predecessor', () => {
  test('has the same calls and messages, and its own', () => {
    type Calls = CallsOf<typeof Second>;
    expectTypeOf<Omit<Calls, 'refund' | 'refunds'>>().branded.toEqualTypeOf<
      Omit<CallsOf<typeof First>, never>
    >();
    expectTypeOf<Parameters<Calls['pay']>[0]>().toEqualTypeOf<{ id: string; cents: string }>();
    expectTypeOf<Calls['refund']>().returns.resolves.toBeNumber();
    const cluster = {} as Cluster<{ wallet: typeof Second }>;
    cluster.consume('wallet', 'charge', (cents) => cents.toFixed());
    cluster.consume('wallet', 'mail', ({ to }) => to.length);
    // @ts-expect-error done takes a string
    cluster.consume('wallet', 'charge', (cents) => cents);
  });

  test('can call the earlier functions, and be reused again', () => {
    const Third = defineMachine({
      previous: Second,
      transactional: true,
      state: () => ({ accounts: new Map() as Accounts, refunds: 0 }),
      commands: {
        ...second.commands,
        open: (state, id: string) => second.commands.open(state, id.toLowerCase()),
        gift: (state, id: string, context) => second.commands.pay(state, { id, cents: 1 }, context),
      },
      queries: { ...second.queries, own: (state) => second.queries.balance(state, 'own') },
      timers: { ...second.timers, reset: (state) => (state.refunds = 0) },
      outbox: { ...second.outbox, charge: { ...second.outbox.charge, attempts: 5 } },
    });
    type Calls = CallsOf<typeof Third>;
    expectTypeOf<Calls['pay']>().toEqualTypeOf<CallsOf<typeof First>['pay']>();
    expectTypeOf<Calls['gift']>().returns.resolves.toBeNumber();
  });

  test('may change nothing, also after explicit type arguments', () => {
    type State = { n: number };
    type Commands = { add: (state: State, n: number) => number };
    const Explicit = defineMachine<State, Commands, QueryHandlers<State>>({
      state: () => ({ n: 0 }),
      commands: { add: (state, n) => (state.n += n) },
    });
    const Moved = defineMachine({ ...partsOf(Explicit), previous: Explicit, transactional: true });
    expectTypeOf<CallsOf<typeof Moved>['add']>().toEqualTypeOf<CallsOf<typeof Explicit>['add']>();
  });

  test('is refused if the state no longer fits', () => {
    const state = () => ({ accounts: new Map<string, bigint>() });
    // @ts-expect-error the balances are no longer numbers
    defineMachine({ state, commands: { ...first.commands } });
    // @ts-expect-error also with a schema
    defineMachine({ state, commands: { pay: first.commands.pay } });
    // @ts-expect-error the same for queries
    defineMachine({ state, commands: {}, queries: first.queries });
    // @ts-expect-error the same for timers
    defineMachine({ state, commands: {}, timers: first.timers });
    // @ts-expect-error the same for done
    defineMachine({ state, commands: {}, outbox: first.outbox });
    const earlierState = () => ({ accounts: new Map() as Accounts });
    // @ts-expect-error the state lacks refunds
    defineMachine({ state: earlierState, commands: second.commands });
  });
});

test('a machine is still a DefinedMachine, which needs none of these parts', () => {
  const { call, create, on, version } = First;
  const stateOf = <C, Q, S, O>(machine: DefinedMachine<C, Q, S, O>) => machine.create().state;
  const same = <C, Q, S, O>(machine: DefinedMachine<C, Q, S, O>) => machine;
  expectTypeOf(stateOf(First)).toEqualTypeOf<{ accounts: Accounts }>();
  const copy = same(First);
  expectTypeOf<CallsOf<typeof copy>>().toEqualTypeOf<CallsOf<typeof First>>();
  expectTypeOf(copy['~messages']).toEqualTypeOf(First['~messages']);
  const own: typeof First = { call, create, on, version };
  expectTypeOf(own).toExtend<AnyDefinedMachine>();
  const earlier: typeof First = Second;
  expectTypeOf(earlier.version).toBeNumber();
});
