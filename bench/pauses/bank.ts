// The machine of the bench `pauses`. Version 2 adds a small field, and version 3 an index.
// Release 4 adds another index without a version, release 5 edits that index, and release 6 gives
// all rows a field with a default.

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
  firstOwner(input: undefined, options: WaitOptions): Promise<unknown>;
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

export const ADDED_INDEX = 4;
export const EDITED_INDEX = 5;
export const ADDED_DEFAULT = 6;
/** Releases up to 0.6.0 can neither edit an index nor add a default. */
export const CAN_EDIT: boolean = 'count' in LargeMap.prototype;

// The types of `defineMachine` describe a fixed chain of versions.
const define = defineMachine as (definition: object) => AnyDefinedMachine;
const addField = (bank: Bank) => ({ ...bank, settings: { fee: 1 } });
const addIndex = ({ accounts }: Bank) =>
  void (accounts as LargeMap<Account>).addIndex('owner', 'owner');

export function bankOf(container: Container, version: number): AnyDefinedMachine {
  if (version >= ADDED_INDEX) return withAddedIndex(version);
  const options = version >= 3 ? ({ indexes: { owner: 'owner' } } as const) : {};
  const state = () => ({
    accounts: container === 'Map' ? new Map() : new LargeMap<Account>([], options),
    deposits: 0,
    ...(version >= 2 && { settings: { fee: 1 } }),
  });
  if (version === 1) return define({ ...PARTS, state });
  const previous = bankOf(container, version - 1);
  return define({ ...PARTS, state, previous, migrate: version === 2 ? addField : addIndex });
}

function withAddedIndex(release: number): AnyDefinedMachine {
  const added = release >= EDITED_INDEX ? (['owner', 'cents'] as const) : 'owner';
  const defaults = release >= ADDED_DEFAULT && { defaults: { accounts: { limit: 100 } } };
  const indexes = { owner: 'owner', added } as const;
  const state = () => addField({ accounts: new LargeMap<Account>([], { indexes }), deposits: 0 });
  const large = ({ accounts }: Bank) => accounts as LargeMap<Account, string>;
  const firstOwner = (bank: Bank) => [...large(bank).range({ index: 'added', limit: 1 })];
  const parts = { ...PARTS, ...defaults, state, queries: { ...PARTS.queries, firstOwner } };
  return define({ ...parts, strict: true, previous: bankOf('LargeMap', 2), migrate: addIndex });
}
