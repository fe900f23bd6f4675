// A defined machine for tests, and a cluster that closes with its test.
import { createMemoryCluster, defineMachine, replayMachine } from 'coxswain';
import { onTestFinished } from 'vitest';

// biome-ignore lint/suspicious/noExplicitAny: tests pass what the types would refuse
export type Untyped = any;

export const Bank = defineMachine({
  state: () => new Map<string, bigint>(),
  commands: {
    pay(accounts, { to, cents }: { to: string; cents: bigint }) {
      const next = (accounts.get(to) ?? 0n) + cents;
      if (next < 0n) {
        throw Object.assign(new Error('not enough money'), { name: 'Overdraft', code: 'EMPTY' });
      }
      accounts.set(to, next);
      return next;
    },
  },
  queries: {
    balance: (accounts, of: string) => accounts.get(of) ?? 0n,
    all: (accounts) => accounts,
  },
});

/** Bare nodes, which log commands. `Machine` may be a function that returns a member's release. */
export async function startCluster(Machine, options = {}) {
  const stateMachine = (id) => replayMachine(typeof Machine === 'function' ? Machine(id) : Machine);
  const cluster = await createMemoryCluster<Untyped, Untyped, Untyped, Untyped, Untyped>({
    stateMachine,
    ...options,
  });
  onTestFinished(() => cluster.close());
  return { cluster, leader: await cluster.leader() };
}

/** Resolves with the error that stops the node. */
export function faultOf(node): Promise<Error> {
  return new Promise((resolve) => node.once('fault', resolve));
}
