// What the types of `defineMachine` infer, and what they refuse.
import {
  type AnyDefinedMachine,
  type ApplyContext,
  type CallsOf,
  combineMachines,
  createMemoryCluster,
  defineMachine,
  partOf,
} from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { simulate } from 'coxswain/testkit';
import { describe, expectTypeOf, test } from 'vitest';

const Bank = defineMachine({
  state: () => new Map<string, bigint>(),
  version: 2,
  migrate(accounts, from) {
    expectTypeOf(accounts).toEqualTypeOf<Map<string, bigint>>();
    expectTypeOf(from).toBeNumber();
  },
  commands: {
    pay(accounts, { to, cents }: { to: string; cents: bigint }, context) {
      expectTypeOf(context).toEqualTypeOf<ApplyContext>();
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
    const stateMachine = () => combineMachines({ kv, bank: Bank.create() }, [{ kv: 7, bank: 2 }]);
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
