// What the types of `defineMachine` infer, and what they refuse.
import {
  type AnyDefinedMachine,
  type ApplyContext,
  type CallsOf,
  type CommandContext,
  combineMachines,
  createMemoryCluster,
  defineMachine,
  type MachineDefinition,
  partOf,
} from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { simulate } from 'coxswain/testkit';
import * as v from 'valibot';
import { describe, expectTypeOf, test } from 'vitest';
import { z } from 'zod';

const Bank = defineMachine({
  state: () => new Map<string, bigint>(),
  version: 2,
  migrate(accounts, from) {
    expectTypeOf(accounts).toEqualTypeOf<Map<string, bigint>>();
    expectTypeOf(from).toBeNumber();
  },
  commands: {
    pay(accounts, { to, cents }: { to: string; cents: bigint }, context) {
      expectTypeOf(context).toExtend<ApplyContext>();
      accounts.set(to, cents);
      return cents;
    },
    clear: (accounts) => accounts.clear(),
    stamp: (_accounts, _input, { timeMs }) => timeMs,
    close: { since: 2, run: (accounts, name: string) => accounts.delete(name) },
    fail: () => {
      throw new Error('never');
    },
  },
  queries: {
    balance: (accounts, of: string) => accounts.get(of) ?? 0n,
    names: (accounts, limit?: number) => [...accounts.keys()].slice(0, limit),
  },
});

declare const bank: CallsOf<typeof Bank>;

describe('a defined machine', () => {
  test('infers inputs and results', async () => {
    const cluster = await createMemoryCluster({ stateMachine: Bank.create });
    expectTypeOf(Bank.on(await cluster.leader())).toEqualTypeOf(bank);
    expectTypeOf(cluster.machine('a').state).toEqualTypeOf<Map<string, bigint>>();
    expectTypeOf(bank.pay({ to: 'a', cents: 1n }, { timeoutMs: 1 })).resolves.toBeBigInt();
    expectTypeOf(bank.clear()).resolves.toBeVoid();
    expectTypeOf(bank.stamp()).resolves.toBeNumber();
    expectTypeOf(bank.close('a')).resolves.toBeBoolean();
    expectTypeOf(bank.names()).resolves.toEqualTypeOf<string[]>();
    expectTypeOf(bank.names(1, { consistency: 'local' })).resolves.toEqualTypeOf<string[]>();
    expectTypeOf(Bank).toExtend<AnyDefinedMachine>();
  });

  test('refuses wrong calls', () => {
    // @ts-expect-error cents are a bigint
    void bank.pay({ to: 'shop', cents: 5 });
    // @ts-expect-error the input is missing
    void bank.close();
    // @ts-expect-error options come second
    void bank.clear({ timeoutMs: 1 });
    // @ts-expect-error only queries have a consistency
    void bank.close('a', { consistency: 'local' });
    // @ts-expect-error no command has this name
    Bank.call('rob');
    // @ts-expect-error the name of an account is a string
    Bank.call('balance', 1);
  });

  test('has only its commands in a session', async () => {
    const node = await (await createMemoryCluster({ stateMachine: Bank.create })).leader();
    const calls = Bank.on(await node.openSession());
    expectTypeOf(calls).toHaveProperty('pay');
    expectTypeOf(calls).not.toHaveProperty('balance');
  });

  test('has no other methods when it has no queries', () => {
    const Count = defineMachine({ state: () => ({ n: 0 }), commands: { up: (s) => ++s.n } });
    expectTypeOf<keyof CallsOf<typeof Count>>().toEqualTypeOf<'up'>();
  });

  test('refuses async functions, and a state that cannot be changed in place', () => {
    // @ts-expect-error a command must not be async
    defineMachine({ state: () => ({ n: 0 }), commands: { up: async (s) => ++s.n } });
    // @ts-expect-error a query must not be async
    defineMachine({ state: () => ({ n: 0 }), commands: {}, queries: { n: async (s) => s.n } });
    // @ts-expect-error a number is no state
    defineMachine({ state: () => 0, commands: {} });
  });

  test('is a part of a combined machine, and no other part passes for it', async () => {
    const kv = await KvMachine.create();
    const stateMachine = () => combineMachines({ kv, bank: Bank.create() }, [{ kv: 17, bank: 2 }]);
    const node = await (await createMemoryCluster({ stateMachine })).leader();
    expectTypeOf(Bank.on(partOf(node, 'bank'))).toEqualTypeOf(bank);
    // @ts-expect-error this part is a KvMachine
    Bank.on(partOf(node, 'kv'));
  });

  test('shows its state to the invariant of a simulation', () => {
    simulate({
      seed: 1,
      machine: Bank.create,
      workload: { next: () => Bank.call('clear') },
      invariant: ({ state }) => expectTypeOf(state).toEqualTypeOf<Map<string, bigint>>(),
    });
  });
});

describe('timers and schemas', () => {
  const Seats = defineMachine({
    state: () => ({ held: new Map<string, number>() }),
    version: 2,
    migrate(_state, _from, context) {
      // @ts-expect-error a seat is a string
      context.after(1, 'release', 1);
    },
    commands: {
      hold: {
        input: z.object({ seat: z.string(), by: z.string().default('guest') }),
        run({ held }, { seat, by }, context) {
          expectTypeOf(by).toBeString();
          held.set(seat, context.after(600_000, 'release', seat));
          // @ts-expect-error a seat is a string
          context.after(1, 'release', 5);
          // @ts-expect-error the input is missing
          context.after(1, 'release');
          // @ts-expect-error no timer has this name
          context.after(1, 'relase', seat);
          return context.timeMs;
        },
      },
      remind: (_state, seat: string, context) => context.after(1, 'release', seat),
      // @ts-expect-error no timer has this name
      forget: (_state, _input, context) => context.after(1, 'forget'),
      annotated: (_state, _input: undefined, context: CommandContext) => context.cancel(1),
      earlier: (_state, _input: undefined, context: ApplyContext) => context.index,
    },
    timers: {
      release: ({ held }, seat: string) => held.delete(seat),
      sweep(_state, _input, context) {
        context.after(1000, 'sweep');
        // @ts-expect-error a seat is a string
        context.after(1000, 'release', 5);
      },
    },
    queries: {
      isHeld: {
        input: v.pipe(v.number(), v.transform(String)),
        run: ({ held }, seat) => held.has(seat),
      },
    },
  });
  const seats = {} as CallsOf<typeof Seats>;

  test('a caller passes the input of a schema, and the function gets its output', () => {
    expectTypeOf(seats.hold({ seat: 'a' })).resolves.toBeNumber();
    expectTypeOf(seats.remind('a')).resolves.toBeNumber();
    expectTypeOf(seats.isHeld(1)).resolves.toBeBoolean();
    // @ts-expect-error the seat is missing
    void seats.hold({ by: 'a' });
    // @ts-expect-error the schema takes a number
    void seats.isHeld('1');
    // @ts-expect-error the schema takes a number
    Seats.call('isHeld', '1');
    expectTypeOf(seats).not.toHaveProperty('release');
  });

  test('a definition may have a written type, and its state may be a method', () => {
    type State = { n: number };
    type Commands = { add: (state: State, n: number) => number };
    type Written = MachineDefinition<State, Commands, Record<never, never>>;
    expectTypeOf(defineMachine({} as Written).call).toBeCallableWith('add', 1);
    defineMachine<State, Commands, Record<never, never>>({} as Written);
    const Count = defineMachine({
      state() {
        return { n: 0 };
      },
      commands: { up: (state) => ++state.n },
    });
    expectTypeOf(({} as CallsOf<typeof Count>).up()).resolves.toBeNumber();
  });
});

describe('createMemoryCluster', () => {
  class Sum {
    apply = (amount: number) => amount;
    query = () => 1;
    snapshot = () => new Uint8Array();
    restore = () => undefined;
    own = true;
  }

  test('lets read go without an argument when query has no parameter', async () => {
    const plain = await createMemoryCluster({ stateMachine: () => new Sum() });
    expectTypeOf(plain.node('a').read()).resolves.toBeNumber();
    const later = await createMemoryCluster({ stateMachine: async () => new Sum() });
    expectTypeOf(later.node('a').read()).resolves.toBeNumber();
    expectTypeOf(later.machine('a').own).toBeBoolean();
    const named = await createMemoryCluster({ stateMachine: async (_id) => new Sum() });
    expectTypeOf(named.node('a').read()).resolves.toBeNumber();
    const plainNamed = await createMemoryCluster({ stateMachine: (_id) => new Sum() });
    expectTypeOf(plainNamed.node('a').read()).resolves.toBeNumber();
  });
});

test('a function of a machine always has wallMs, and a context for a test may lack it', () => {
  const stamp = (times: number[], _: undefined, context: CommandContext) =>
    times.push(context.timeMs);
  defineMachine({
    state: (): number[] => [],
    version: 2,
    migrate: (times, _, { wallMs }) => void times.push(wallMs),
    commands: { stamp, visit: (times, _, context) => times.push(context.wallMs) },
    timers: { ring: (times, _, { wallMs }) => times.push(wallMs) },
  });
  const entry = { index: 1, term: 1, timeMs: 0, machineVersion: 1, random: () => 0 };
  stamp([], undefined, { ...entry, after: () => 1, cancel: () => false });
  Bank.create().apply(Bank.call('clear'), entry);
});

describe('a definition with previous', () => {
  const First = defineMachine({
    state: () => new Map<string, string>(),
    commands: { book: (seats, seat: string) => seats.set(seat, 'taken').size },
  });
  const state = () => ({ seats: new Map<string, string>(), count: 0 });

  test('migrates from the earlier state, and has its own calls', () => {
    const Second = defineMachine({
      previous: First,
      state,
      migrate(seats) {
        expectTypeOf(seats).toEqualTypeOf<Map<string, string>>();
        return { seats, count: seats.size };
      },
      commands: { book: (box, _seat: string, { after }) => after(++box.count, 'free', 1) },
      timers: { free: (box, count: number) => (box.count -= count) },
    });
    expectTypeOf(Second.create().state).toEqualTypeOf<ReturnType<typeof state>>();
    expectTypeOf<CallsOf<typeof Second>['book']>().returns.resolves.toBeNumber();
    defineMachine({ previous: Second, state, migrate: (box) => void box.count++, commands: {} });
    defineMachine({ previous: 1, state, commands: { count: (box) => box.count } });
  });

  test('refuses a migration that is not complete', () => {
    // @ts-expect-error count is missing
    defineMachine({ previous: First, state, migrate: (seats) => ({ seats }), commands: {} });
    // @ts-expect-error the earlier state has another shape
    defineMachine({ previous: First, state, migrate: (seats) => seats.clear(), commands: {} });
  });
});
