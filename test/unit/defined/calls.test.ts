import { type AnyDefinedMachine, type CallsOf, createMemoryCluster, defineMachine } from 'coxswain';
import { expect, test } from 'vitest';

const Bank = defineMachine({
  state: () => new Map<string, bigint>(),
  version: 2,
  commands: {
    pay(accounts, { to, cents }: { to: string; cents: bigint }) {
      const next = (accounts.get(to) ?? 0n) + cents;
      if (next < 0n) throw new Error('not enough money');
      accounts.set(to, next);
      return next;
    },
    clear: { since: 2, run: (accounts) => accounts.clear() },
  },
  queries: { balance: (accounts, of: string) => accounts.get(of) ?? 0n },
});

test('a defined machine applies commands and answers queries', async () => {
  const cluster = await createMemoryCluster({
    stateMachine: (Bank satisfies AnyDefinedMachine).create,
  });
  const bank: CallsOf<typeof Bank> = Bank.on(await cluster.leader());
  const paid: bigint = await bank.pay({ to: 'shop', cents: 5n });
  expect([paid, await bank.balance('shop')]).toEqual([5n, 5n]);
  await expect(bank.pay({ to: 'x', cents: -1n })).rejects.toThrow('not enough money');
  await cluster.close();
});
