// The work of `bench -- transfers`: check a balance, change two accounts, and add a row of history.
import { type Constraints, defineMachine, type Invariants, LargeMap } from 'coxswain';
import type { ProcessLoad } from '../processes/messages.ts';

export interface Transfer {
  readonly from: number;
  readonly to: number;
  readonly cents: number;
}

export interface TransferLoad extends ProcessLoad {
  /** True: every transfer goes to one account. */
  readonly isHot: boolean;
  /** True: half of the clients start while the first calls of the others are in flight. */
  readonly isStaggered?: boolean;
}

export const ACCOUNTS = 10_000;
export const FIRST_CENTS = 1e9;
export const TOKEN = 'a-token-for-this-benchmark';

type Balances = { accounts: Map<number, number> };

const constraints: Constraints<Balances> = {
  accounts: (cents) => Number.isSafeInteger(cents) && cents >= 0,
};
const invariants: Invariants<Balances> = {
  conserved: ({ accounts }) =>
    accounts.reduce((sum, { old = FIRST_CENTS, value = FIRST_CENTS }) => sum + value - old, 0) ===
    0,
};

export type BankMode = 'constraints' | 'keys' | 'plain';

export function bankOf(mode: BankMode) {
  return defineMachine({
    // The build to compare with may be 0.8.0, which has other modes.
    strict: true,
    ...(mode === 'constraints' && { constraints, invariants }),
    state: () => ({
      accounts: new Map<number, number>(),
      history: new LargeMap<Transfer & { at: number }>(),
    }),
    commands: {
      transfer({ accounts, history }, { cents, from, to }: Transfer, { wallMs }) {
        const left = (accounts.get(from) ?? FIRST_CENTS) - cents;
        if (left < 0) throw new Error('not enough money');
        accounts.set(from, left).set(to, (accounts.get(to) ?? FIRST_CENTS) + cents);
        history.set(`t${history.size}`, { from, to, cents, at: wallMs });
        return left;
      },
    },
    queries: {
      balance: ({ accounts }, account: number) => accounts.get(account) ?? FIRST_CENTS,
      count: ({ history }) => history.size,
    },
  });
}

/** The payer has the lower number, so a database takes its locks in one order. */
export function nextTransfer(isHot: boolean): Transfer {
  const from = Math.floor(Math.random() * (ACCOUNTS - 1));
  const to = isHot ? ACCOUNTS : from + 1 + Math.floor(Math.random() * (ACCOUNTS - 1 - from));
  return { from, to, cents: 1 };
}
