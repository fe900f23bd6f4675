// The judge's own bank. It takes the order of the steps from the final journal, and all amounts
// from what callers have sent. Then it compares what they were told with what can be read
// at the end.
import { isDeepStrictEqual } from 'node:util';
import type { SimulatedCall } from 'coxswain/testkit';
import type { Payment, Receipt, Statement } from './banks.ts';

export interface BankCall extends SimulatedCall {
  readonly payment?: Payment | undefined;
  /** The account that a query has asked for. */
  readonly account?: string | undefined;
}

/** `lost` is about the commands in the state, `wrong` about its amounts and their results. */
export type Finding = readonly [kind: 'lost' | 'query' | 'wrong', text: string];

interface BookedStep extends Receipt {
  readonly key: string;
  readonly account: string;
}

export function findingsIn(calls: readonly BankCall[], statement: Statement): readonly Finding[] {
  const journal = new Map(statement.journal);
  const findings: Finding[] = [];
  const steps = replay(calls, statement, findings);
  for (const call of calls) {
    const { account, id, outcome, payment, value } = call;
    const told = `${payment ? 'payment' : 'query'} ${id} was ${outcome} with ${textOf(value)}`;
    if (outcome === 'threw') findings.push(['wrong', told]);
    if (account !== undefined && outcome === 'confirmed') {
      const { balance, step } = value as Receipt;
      const last = steps.findLast((each) => each.step <= step && each.account === account);
      if (balance !== (last?.balance ?? 0))
        findings.push(['query', `${told}, not ${last?.balance}`]);
    }
    if (payment === undefined) continue;
    const { length: times } = journal.get(`pay ${id}`) ?? [];
    const allowed = { confirmed: [1], 'not-applied': [0], unknown: [0, 1], threw: [0, 1] }[outcome];
    if (!allowed.includes(times)) findings.push(['lost', `${told}, and is booked ${times} times`]);
    const { length: refunds } = journal.get(`refund ${id}`) ?? [];
    if (refunds !== (payment.holdMs === undefined ? 0 : times)) {
      findings.push(['lost', `payment ${id} is refunded ${refunds} times`]);
    }
    const { account: _, key, ...right } = steps.find(({ key }) => key === `pay ${id}`) ?? {};
    if (outcome === 'confirmed' && key !== undefined && !isDeepStrictEqual(value, right)) {
      findings.push(['wrong', `${told}, but its step has ${textOf(right)}`]);
    }
  }
  return findings;
}

function replay(
  calls: readonly BankCall[],
  { balances, counted, journal, steps: count }: Statement,
  findings: Finding[],
): readonly BookedStep[] {
  const payments = new Map(calls.map(({ id, payment }) => [`${id}`, payment]));
  const booked = journal.flatMap(([key, receipts]) => receipts.map((each) => ({ ...each, key })));
  const model = new Map<string, number>();
  const steps = booked
    .sort((one, other) => one.step - other.step)
    .map(({ draw, fee, key }, at) => {
      const [kind, id = ''] = key.split(' ');
      const { account = 'nobody', cents = 0 } = payments.get(id) ?? {};
      const balance = (model.get(account) ?? 0) + (kind === 'pay' ? cents : -cents) - fee;
      model.set(account, balance);
      return { key, account, step: at + 1, balance, fee, draw };
    });
  if (!isDeepStrictEqual(new Map(balances), model)) {
    findings.push(['wrong', `the balances are ${textOf(balances)}, not ${textOf([...model])}`]);
  }
  if (count !== steps.length || (counted ?? count) !== count) {
    findings.push(['wrong', `${steps.length} steps are counted as ${count} and ${counted}`]);
  }
  return steps;
}

function textOf(value: unknown): string {
  return value instanceof Error ? value.message : JSON.stringify(value);
}
