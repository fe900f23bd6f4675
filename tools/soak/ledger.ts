// The transactional machine of a soak test. It moves money between accounts, and keeps the latest
// payments. Each release stores the balances in another way.
import { randomUUID } from 'node:crypto';
import { defineMachine, LargeMap } from 'coxswain';
import type { Payment, Statement } from './journal.ts';

/** Enough for two minutes, so a process that was paused misses none. */
const KEPT_PAYMENTS = 800;
/** A version adds this many times its number to the balances that it stores. */
const SHIFT_CENTS = 1e9;
export const LEDGER_ACCOUNTS = 8;

interface LedgerState {
  count: number;
  readonly balances: Map<number, number>;
  readonly payments: LargeMap<Payment>;
}

export interface Order extends Pick<Payment, 'cents' | 'from' | 'id' | 'to'> {
  /** True: the command throws when it has done everything but the credit. */
  readonly throws: boolean;
}

export const refusalOf = (id: string): string => `${id} is refused halfway`;

function partsOf(version: number) {
  const shift = version * SHIFT_CENTS;
  const state = (): LedgerState => ({
    count: 0,
    balances: new Map(Array.from({ length: LEDGER_ACCOUNTS }, (_, account) => [account, shift])),
    payments: new LargeMap([], { indexes: { number: { fields: ['number'], unique: true } } }),
  });
  const pay = (ledger: LedgerState, { throws, ...order }: Order): Payment => {
    const { balances, payments } = ledger;
    const { cents, from, id, to } = order;
    const left = (balances.get(from) as number) - cents;
    balances.set(from, left);
    // The receipt differs in each run of the command, so it shows which run has counted.
    const receipt = randomUUID().slice(0, 8);
    const payment = { ...order, number: ++ledger.count, left: left - shift, receipt };
    payments.set(`p${payment.number}`, payment);
    payments.delete(`p${payment.number - KEPT_PAYMENTS}`);
    if (throws) throw new Error(refusalOf(id));
    balances.set(to, (balances.get(to) as number) + cents);
    return payment;
  };
  const queries = {
    count: ({ count }: LedgerState) => count,
    version: () => version,
    statementAfter: ({ balances, count, payments }: LedgerState, gt: number): Statement => ({
      count,
      balances: Array.from(balances.values(), (cents) => cents - shift),
      payments: Array.from(payments.range({ index: 'number', gt }), ([, payment]) => payment),
    }),
  };
  return { state, commands: { pay }, queries };
}

const First = defineMachine(partsOf(1));

export type Ledger = typeof First;

function migrate({ balances }: LedgerState): void {
  for (const [account, cents] of balances) balances.set(account, cents + SHIFT_CENTS);
}

export function ledgerOf(version: number): Ledger {
  if (version === 1) return First;
  return defineMachine({ ...partsOf(version), previous: ledgerOf(version - 1), migrate }) as never;
}
