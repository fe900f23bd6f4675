// A release must not turn timers, or the messages that they enqueue, into dead letters.
import { defineMachine, FinalError, partsOf } from 'coxswain';
import { releaseSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';

const First = defineMachine({
  transactional: true,
  state: () => ({ cents: 0 }),
  commands: { schedule: (_, cents, { after }) => void after(1000, 'debit', cents) },
  timers: {
    debit(wallet, cents, { enqueue }) {
      if (cents === 0) throw new Error('nothing to debit');
      wallet.cents -= cents;
      enqueue('pay', { cents });
    },
  },
  outbox: { pay: { done() {}, failed() {} } },
});
const NO_OVERDRAFT = { constraints: { cents: (cents) => cents >= 0 } };

async function release(parts, samples = {}, Earlier = First) {
  const Second = defineMachine({
    ...partsOf(Earlier),
    previous: Earlier,
    transactional: true,
    ...parts,
  });
  const commands = [First.call('schedule', 5)];
  const cases = releaseSuite(Earlier, Second, { commands, results: { pay: () => 1 }, ...samples });
  for (const { run } of cases) await run();
}

test('releaseSuite reports a pending timer that breaks a new constraint', async () => {
  await expect(release(NO_OVERDRAFT)).rejects.toThrow(/the timer 'debit' throws .*"cents"/);
});

test('releaseSuite also fires a timer for a date', async () => {
  const schedule = (_, cents, { at, wallMs }) => void at(wallMs + 86_400_000, 'debit', cents);
  const Dated = defineMachine({ ...partsOf(First), commands: { schedule } });
  await expect(release(NO_OVERDRAFT, {}, Dated)).rejects.toThrow(/the timer 'debit' throws/);
});

test('releaseSuite accepts a timer that throws in both builds, or on purpose', async () => {
  const throwing = (error) => ({
    timers: {
      debit() {
        throw error;
      },
    },
  });
  await release({}, { commands: [First.call('schedule', 0)] });
  await release(throwing(new FinalError('no longer due')), { changed: ['pay'] });
  await release(throwing(new Error('no longer due')), { changed: ['debit', 'pay'] });
});

test.each([
  ['fires sooner', 500, 'debit'],
  ['has a new name', 1000, 'charge'],
])('releaseSuite accepts a timer that throws in both builds and %s', async (_, delayMs, name) => {
  const { debit } = partsOf(First).timers;
  const schedule = (_, cents, { after }) => void after(delayMs, name, cents);
  const parts = { commands: { schedule }, timers: { debit, [name]: debit } };
  await release(parts, { commands: [First.call('schedule', 0)] });
});

test.each(['done', 'failed'])('releaseSuite runs %s for the message of a timer', async (how) => {
  const pay = { [how]: (_, { input }) => input.amount.currency };
  await expect(release({ outbox: { pay } })).rejects.toThrow(`outbox.pay.${how} throws TypeError`);
});
