// Checks the transactional machine of a soak test. It repeats the payments of the history on
// balances of its own, and compares them with all that callers and readers were told.
import { isDeepStrictEqual } from 'node:util';
import type { History } from './history.ts';
import { linesOf } from './journal.ts';

export function* judgePayments({ calls, journal, payments }: History): Generator<string> {
  const gap = payments.findIndex(({ number }, at) => number !== at + 1);
  if (gap >= 0) yield `the history of the ledger lacks payment ${gap + 1}`;
  const byId = new Map(payments.map((payment) => [payment.id, payment]));
  for (const { payment } of linesOf(journal, 'paid')) {
    if (!isDeepStrictEqual(payment, byId.get(payment.id))) {
      yield `the result of ${payment.id} differs from the history`;
    }
  }
  for (const { appliedAt, id, throws } of calls) {
    if (throws && appliedAt.length > 0) yield `${id} was applied, although its command throws`;
  }
  const confirmed = calls.filter(
    ({ kind, outcome }) => kind === 'burst' && outcome === 'confirmed',
  );
  for (const own of Map.groupBy(confirmed, ({ process }) => process).values()) {
    for (const [at, { appliedAt, id }] of own.entries()) {
      const before = own[at - 1];
      if (before !== undefined && (appliedAt[0] ?? Infinity) < (before.appliedAt[0] ?? 0)) {
        yield `${id} was applied before ${before.id}, which was called first`;
      }
    }
  }
}

/** A trace of a command that has thrown, or was never committed, shows in the balances. */
export function* judgeStatements({ journal, payments }: History): Generator<string> {
  const balancesAt: (readonly number[])[] = [[]];
  for (const { cents, from, left, number, to } of payments) {
    const balances = [...(balancesAt.at(-1) as number[])];
    balances[from] = (balances[from] ?? 0) - cents;
    if (balances[from] !== left) yield `payment ${number} has seen a wrong balance`;
    balances[to] = (balances[to] ?? 0) + cents;
    balancesAt.push(balances);
  }
  const ends = linesOf(journal, 'state');
  const all = [...linesOf(journal, 'statement'), ...ends, ...linesOf(journal, 'restored')];
  for (const { ledger, process } of all) {
    const { balances, count } = ledger;
    const total = balances.reduce((sum, cents) => sum + cents, 0);
    if (total !== 0) yield `${process}: the balances of the ledger add up to ${total}`;
    else if (balances.some((cents, account) => cents !== (balancesAt[count]?.[account] ?? 0))) {
      yield `${process}: the balances are not those after payment ${count}`;
    }
    const expected = payments.slice(Math.max(0, count - ledger.payments.length), count);
    if (!isDeepStrictEqual(ledger.payments, expected)) {
      yield `${process}: the payments up to ${count} differ from the history`;
    }
  }
  for (const { ledger, process, watched } of linesOf(journal, 'statement')) {
    if (ledger.count < watched) yield `${process}: a read lacks the watched payment ${watched}`;
  }
  for (const { ledger, process } of ends) {
    if (ledger.count !== payments.length) yield `${process} ends with another ledger`;
  }
}
