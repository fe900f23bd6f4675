// The constraints and invariants of the wallet, and the ways in which a faulty release breaks them.
import type { Constraints, Invariants } from 'coxswain';
import { ACCOUNTS, accountOf, type Step, type WalletState } from './wallet-state.ts';

type Flaw = (state: WalletState, step: Step) => unknown;

/** Each flaw follows a correct step. All but the first break only one rule. */
export const FLAWS: Readonly<Record<string, Flaw>> = {
  'stores NaN': (state, { to }) => (accountOf(state, to).cents = Number.NaN),
  'moves half a cent'(state, { to }) {
    accountOf(state, to).cents += 0.5;
    accountOf(state, (to + 1) % ACCOUNTS).cents -= 0.5;
  },
  'loses a cent': (state, { to }) => accountOf(state, to).cents--,
  'seats a missing account': ({ seats }) => seats.set('nobody', { seat: -1, number: 0 }),
};

export const constraints: Constraints<WalletState> = {
  accounts: ({ cents }) => Number.isInteger(cents),
  seats: (_, { key, state }) => state.accounts.has(key),
};

export const invariants: Invariants<WalletState> = {
  conserved({ accounts, steps }) {
    const gain = accounts.reduce(
      (sum, { old, value }) => sum + (value?.cents ?? 0) - (old?.cents ?? 0),
      0,
    );
    if (gain === 0 || steps.some(({ value }) => value?.flaw !== undefined)) return gain === 0;
    // The callers accept only a rule that returns false.
    throw new Error('a correct step seems to change the total');
  },
};
