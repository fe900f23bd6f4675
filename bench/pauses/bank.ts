// The machine of the bench `pauses`. Version 2 adds a small field, and version 3 an index.

import type { AnyDefinedMachine } from 'coxswain';
import { defineMachine, LargeMap, type WaitOptions } from 'coxswain';

export type Container = 'Map' | 'LargeMap';

interface Account {
  readonly owner: string;
  readonly cents: number;
}

interface Bank {
  readonly accounts: Map<string, Account> | LargeMap<Account>;
  deposits: number;
}

export interface BankSummary {
  readonly version: number;
  readonly rows: number;
  readonly deposits: number;
}

export interface BankCalls {
  fill(range: readonly [first: number, end: number], options: WaitOptions): Promise<void>;
  deposit(at: number, options: WaitOptions): Promise<void>;
  summary(input: undefined, options: WaitOptions): Promise<BankSummary>;
}

const PARTS = {
  transactional: true,
  commands: {
    fill({ accounts }: Bank, [first, end]: readonly [number, number]) {
      for (let at = first; at < end; at++) {
        accounts.set(`account-${at}`, {
          owner: `owner ${Math.imul(at, 2654435761) >>> 0}`,
          cents: 0,
        });
      }
    },
    deposit(bank: Bank, at: number) {
      const account = bank.accounts.get(`account-${at}`) as Account;
      bank.accounts.set(`account-${at}`, { ...account, cents: account.cents + 1 });
      bank.deposits++;
    },
  },
  queries: {
    summary: ({ accounts, deposits }: Bank, _: undefined, context: { machineVersion: number }) => ({
      version: context.machineVersion,
      rows: accounts.size,
      deposits,
    }),
  },
};

const addField = (bank: Bank) => ({ ...bank, settings: { fee: 1 } });
const addIndex = ({ accounts }: Bank) =>
  void (accounts as LargeMap<Account>).addIndex('owner', 'owner');

export function bankOf(container: Container, version: number): AnyDefinedMachine {
  const options = version >= 3 ? ({ indexes: { owner: 'owner' } } as const) : {};
  const state = () => ({
    accounts: container === 'Map' ? new Map() : new LargeMap<Account>([], options),
    deposits: 0,
    ...(version >= 2 && { settings: { fee: 1 } }),
  });
  // The types of `defineMachine` describe a fixed chain of versions.
  const define = defineMachine as (definition: object) => AnyDefinedMachine;
  if (version === 1) return define({ ...PARTS, state });
  const previous = bankOf(container, version - 1);
  return define({ ...PARTS, state, previous, migrate: version === 2 ? addField : addIndex });
}
