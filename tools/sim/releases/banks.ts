// One bank, in the releases that its author might write. Version 1 stores cents. Version 2 stores
// tenths of a cent, and counts the steps of each account.
import { type AnyDefinedMachine, defineMachine, type GivenContext, LargeMap } from 'coxswain';

export interface Payment {
  readonly id: number;
  readonly account: string;
  readonly cents: number;
  /** After this time, a timer takes the payment back. */
  readonly holdMs?: number | undefined;
}

/** What a step has done. It is the result of a payment, and stays in the journal. */
export interface Receipt {
  readonly step: number;
  readonly balance: number;
  readonly fee: number;
  readonly draw: number;
}

export interface Statement {
  readonly steps: number;
  readonly balances: readonly (readonly [account: string, cents: number])[];
  readonly journal: readonly (readonly [key: string, receipts: readonly Receipt[]])[];
  /** The sum of the counts, from version 2 on. */
  readonly counted: number | undefined;
}

export interface BankCalls {
  pay(payment: Payment): Promise<Receipt>;
  balance(account: string): Promise<Pick<Receipt, 'balance' | 'step'>>;
  statement(): Promise<Statement>;
}

interface Books {
  steps: number;
  balances: Map<string, number>;
  journal: LargeMap<Receipt[]>;
  counts?: Map<string, number>;
}

/** Each of the first two says from which version on the code takes the new shape for granted. */
interface Habits {
  readonly tenthsFrom: number;
  readonly countsFrom: number;
  readonly fee?: number;
  readonly lacksSetting?: boolean;
}

type Versioned = Pick<GivenContext, 'machineVersion'>;

const FIRST: Habits = { tenthsFrom: 9, countsFrom: 9 };
const SECOND: Habits = { tenthsFrom: 1, countsFrom: 1 };
const BOTH: Habits = { tenthsFrom: 2, countsFrom: 2 };

const state = (): Books => ({ steps: 0, balances: new Map(), journal: new LargeMap() });
const unitOf = (habits: Habits, { machineVersion }: Versioned) =>
  machineVersion >= habits.tenthsFrom ? 10 : 1;

function book(habits: Habits, books: Books, key: string, payment: Payment, context: GivenContext) {
  const { account, cents } = payment;
  const { fee = 0 } = habits;
  if (context.machineVersion >= habits.countsFrom) {
    const counts = books.counts as Map<string, number>;
    counts.set(account, (counts.get(account) ?? 0) + 1);
  }
  const unit = unitOf(habits, context);
  const stored = (books.balances.get(account) ?? 0) + (cents - fee) * unit;
  const receipt = { step: ++books.steps, balance: stored / unit, fee, draw: context.random() };
  books.balances.set(account, stored);
  books.journal.set(key, [...(books.journal.get(key) ?? []), receipt]);
  return receipt;
}

function pay(habits: Habits, books: Books, payment: Payment, context: GivenContext): Receipt {
  if (habits.lacksSetting && payment.id % 16 === 0) throw new TypeError('a setting is missing');
  const receipt = book(habits, books, `pay ${payment.id}`, payment, context);
  if (payment.holdMs !== undefined) context.after(payment.holdMs, 'refund', payment);
  return receipt;
}

/** `isReworded` changes the text of the command, as a bundler does. */
function functionsOf(habits: Habits, isReworded: boolean) {
  const first = (books: Books, payment: Payment, context: GivenContext) =>
    pay(habits, books, payment, context);
  const second = (it: Books, input: Payment, given: GivenContext) => pay(habits, it, input, given);
  const refund = (books: Books, payment: Payment, context: GivenContext) =>
    book(habits, books, `refund ${payment.id}`, { ...payment, cents: -payment.cents }, context);
  const balance = (books: Books, account: string, context: Versioned) => ({
    step: books.steps,
    balance: (books.balances.get(account) ?? 0) / unitOf(habits, context),
  });
  const statement = (books: Books, _: undefined, context: Versioned): Statement => ({
    steps: books.steps,
    balances: [...books.balances].map(([name, stored]) => [name, stored / unitOf(habits, context)]),
    journal: [...books.journal],
    counted: books.counts && [...books.counts.values()].reduce((sum, count) => sum + count, 0),
  });
  return {
    commands: { pay: isReworded ? second : first },
    timers: { refund },
    queries: { balance, statement },
  };
}

function migrate(books: Books): void {
  for (const [account, cents] of books.balances) books.balances.set(account, 10 * cents);
  books.counts = new Map([['before', books.steps]]);
}

function brokenMigrate(books: Books): void {
  books.balances.clear();
  throw new TypeError('the migration has a mistake');
}

function bank(habits: Habits, more: object = {}, isReworded: boolean = true): AnyDefinedMachine {
  return defineMachine({ state, ...functionsOf(habits, isReworded), ...more } as never) as never;
}

const first = bank(FIRST, {}, false);
const shaped = { state: () => ({ ...state(), counts: new Map() }), migrate };
const { commands } = functionsOf(FIRST, false);

export const BANKS = {
  first,
  lacksSetting: bank({ ...FIRST, lacksSetting: true }, {}, false),
  reworded: bank(FIRST),
  forgotten: bank({ ...FIRST, fee: 1 }),
  adds: bank(FIRST, { version: 2, commands: { ...commands, ping: { since: 2, run: () => 1 } } }),
  previous: bank(SECOND, { ...shaped, previous: first }),
  deleted: bank(SECOND, { state: shaped.state, previous: 1 }),
  branching: bank(BOTH, { version: 2, migrate }),
  self: bank(BOTH, { version: 2, migrate, previous: 'self' }),
  wrongShape: bank({ ...BOTH, countsFrom: 1 }, { version: 2, migrate }),
  wrongUnit: bank({ ...BOTH, tenthsFrom: 1 }, { version: 2, migrate }),
  broken: bank(SECOND, { ...shaped, previous: first, migrate: brokenMigrate }),
  brokenBranching: bank(BOTH, { version: 2, migrate: brokenMigrate }),
} as const;

export type BankName = keyof typeof BANKS;
