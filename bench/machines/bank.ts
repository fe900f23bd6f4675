// The machine whose calls `cluster-member.ts` measures.
import { defineMachine } from 'coxswain';

export const ACCOUNTS: readonly string[] = Array.from({ length: 100 }, (_, at) => `account-${at}`);

function pay(accounts: Map<string, number>, { cents, to }: { to: string; cents: number }): number {
  const next = (accounts.get(to) ?? 0) + cents;
  accounts.set(to, next);
  return next;
}

export const Bank = defineMachine({ state: () => new Map<string, number>(), commands: { pay } });
