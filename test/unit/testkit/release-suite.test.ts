// `releaseSuite` finds the mistakes of a release.
import { defineMachine } from 'coxswain';
import { releaseSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { Deleted, First, Second, secondWith } from '../../support/cluster/seats.ts';

const samples = {
  commands: [
    First.call('book', ['1A', 'Ann']),
    First.call('hold', 5000),
    First.call('book', ['1A', 'Ben']),
    First.call('book', ['2A', 'Ben']),
  ],
  queries: [First.call('owner', '1A'), First.call('expired')],
};
const migrate = (box) => ({ ...box, byName: new Map() });

async function failuresOf(Later, more = {}) {
  const cases = releaseSuite(First, Later, { ...samples, ...more });
  const failures = cases.map(({ run }) => run().catch(({ message }) => message));
  return (await Promise.all(failures)).filter(Boolean).join('\n');
}

test('a right release passes, and so does the same code', async () => {
  expect(await failuresOf(Second)).toBe('');
  expect(await failuresOf(First)).toBe('');
});

test.each([
  [Deleted, /Put it back as previous/],
  [secondWith({}), /has byName, but there is no migrate/],
  [secondWith({ migrate: () => Second.create().state }), /has byName, but migrate leaves it out/],
  [secondWith({ migrate: (box) => migrate({ ...box, seats: new Map() }) }), /behind 1 .*'owner'/],
  [secondWith({ migrate, timers: { expire: (box) => box.gone.n } }), /'expired'|timer 'expire'/],
])('mistake %# is found', async (Later, words) => {
  expect(await failuresOf(Later)).toMatch(words);
});

test('a difference that is listed passes, but a bug in that command does not', async () => {
  const withBook = (book) => secondWith({ migrate, commands: { book, hold: () => undefined } });
  const changed = ['book', 'hold'];
  expect(await failuresOf(withBook(() => 'ok'))).toMatch(/'book' gives 'ok'.*list the name/);
  expect(
    await failuresOf(
      withBook(() => 'ok'),
      { changed },
    ),
  ).toBe('');
  expect(
    await failuresOf(
      withBook((box) => box.gone.n),
      { changed },
    ),
  ).toMatch(/throws TypeError/);
});

test('arguments in the wrong order, and samples that are no calls, are refused', () => {
  expect(() => releaseSuite(Second, First, samples)).toThrow('the earlier machine comes first');
  expect(() => releaseSuite(First.create, Second, samples)).toThrow('the result of defineMachine');
  expect(() => releaseSuite(First, Second, { commands: ['book'] })).toThrow('a list of calls');
});

test('releaseSuite refuses samples with which every release would pass', () => {
  const [command, query] = [First.call('hold', 1), First.call('expired')];
  const suiteOf = (commands, queries?) => () => releaseSuite(First, Second, { commands, queries });
  expect(suiteOf([])).toThrow('commands is empty');
  expect(suiteOf([query])).toThrow("'expired' is a query");
  expect(suiteOf([command], [command])).toThrow("'hold' is a command");
});

test('the suite ends pending messages across the migration', async () => {
  const shopOf = (order: (id: string) => unknown, charge: object, previous?: unknown) =>
    defineMachine({
      previous,
      state: () => new Map(),
      commands: { order: (_, id, { enqueue }) => void enqueue('charge', order(id)) },
      outbox: { charge },
    } as never) as never;
  const keep = (orders, { input }) => orders.set(input.id, 'ended');
  const First = shopOf((id) => ({ id }), { done: keep, failed: keep });
  const check = async (charge: object, results?: Record<string, () => unknown>) => {
    const Second = shopOf((id) => ({ id, order: { id } }), charge, First);
    const commands = [['order', 1, 'x'] as const];
    for (const { run } of releaseSuite(First, Second, { commands, results })) await run();
  };
  const forgetful = (orders, { input }) => orders.set(input.order.id, 'ended');
  const needsResult = (orders, { input, result }) => orders.set(input.order.id, result.receipt);
  await check({ done: keep, failed: keep });
  await expect(check({ done: forgetful })).rejects.toThrow(/outbox.charge.done throws TypeError/);
  await expect(check({ failed: forgetful })).rejects.toThrow(/outbox.charge.failed throws/);
  await check({ done: needsResult });
  const results = { charge: () => ({ receipt: 7 }) };
  await expect(check({ done: needsResult }, results)).rejects.toThrow(/behind 1 commands/);
  await expect(check({}, { mail: () => 1 })).rejects.toThrow(/results has 'mail'/);
});

const readsReceipt = (_, { result }) => result.receipt;
const demandsResult = (_, { input, result }) => {
  if (input === 'old' && !result) throw new Error('no receipt');
};

test.each([
  ['the command is renamed', 'order', readsReceipt],
  ['only old messages need it', 'buy', (_, end) => end.input === 'old' && end.result.receipt],
  ['done checks for it', 'buy', demandsResult],
  ['done looks it up', 'order', (known, { result }) => known.get(result?.receipt).length],
])('releaseSuite does not blame done for a missing result if %s', async (_, command, done) => {
  const shopOf = (name: string, input: string, charge: object, previous?: unknown) =>
    defineMachine({
      previous,
      state: () => new Map([[7, 'paid']]),
      commands: { [name]: (_, __, { enqueue }) => void enqueue('charge', input) },
      outbox: { charge },
    });
  const Earlier = shopOf('buy', 'old', {});
  const Later = shopOf(command, 'new', { done }, Earlier);
  const run = (results?: object) =>
    releaseSuite(Earlier, Later, { commands: [Earlier.call('buy')], results })[0].run();
  await run();
  await run({ charge: () => ({ receipt: 7 }) });
  await expect(run({ charge: () => undefined })).rejects.toThrow('outbox.charge.done throws');
});
