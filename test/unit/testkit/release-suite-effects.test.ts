// Queries must also agree about the rows that only timers, `done` and `failed` write.
import { randomUUID } from 'node:crypto';
import { defineMachine, partsOf } from 'coxswain';
import { releaseSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';

const pay = {
  done: (state, { result }, { wallMs }) => void state.receipts.push({ result, wallMs }),
  failed: (state, { input }) => void state.refunds.push(input),
};
const First = defineMachine({
  transactional: true,
  state: () => ({ receipts: [], refunds: [], fees: [] }),
  commands: {
    order(_, cents, { after, enqueue }) {
      enqueue('pay', cents);
      after(60_000, 'fee');
    },
  },
  timers: { fee: ({ fees }) => void fees.push(1) },
  outbox: { pay },
  queries: { all: ({ fees, receipts, refunds }) => [...fees, ...receipts, ...refunds] },
});

async function release(parts, samples = {}, Earlier = First) {
  const Second = defineMachine({
    ...partsOf(Earlier),
    previous: Earlier,
    transactional: true,
    ...parts,
  });
  const calls = { commands: [Earlier.call('order', 5)], queries: [Earlier.call('all')] };
  const cases = releaseSuite(Earlier, Second, {
    ...calls,
    results: { pay: () => 'r' },
    ...samples,
  });
  for (const { run } of cases) await run();
}

test.each(['receipts', 'refunds', 'fees'])(
  'releaseSuite finds that migrate drops %s',
  async (field) => {
    const migrate = (state) => ({ ...state, [field]: [] });
    await expect(release({ migrate })).rejects.toThrow("'all' gives");
  },
);

test.each(['done', 'failed'])('releaseSuite finds that %s has another effect', async (how) => {
  const outbox = { pay: { ...pay, [how]() {} } };
  await expect(release({ outbox })).rejects.toThrow(`pay.${how}, 'all' gives`);
  for (const name of ['pay', `pay.${how}`, 'all']) await release({ outbox }, { changed: [name] });
});

test('releaseSuite accepts a release that adds a message', async () => {
  await release({ outbox: { mail: {}, pay } });
});

test('releaseSuite does not judge what done stores without a result', async () => {
  const done = (state, { result }, context) => pay.done(state, { result: `${result}` }, context);
  const migrate = ({ receipts }) => {
    for (const receipt of receipts) receipt.result = receipt.result.trim();
  };
  await release({ migrate, outbox: { pay: { ...pay, done } } }, { results: {} });
});

test('releaseSuite gives both builds the same result for a message', async () => {
  let count = 0;
  const results = { pay: () => `receipt ${++count}` };
  await release({}, { results });
  const outbox = { pay: { ...pay, done() {} } };
  await expect(release({ outbox }, { results })).rejects.toThrow("pay.done, 'all' gives");
});

test('releaseSuite skips only the queries that show a random ID from failed', async () => {
  const Earlier = defineMachine({
    ...partsOf(First),
    transactional: true,
    outbox: { pay: { failed: ({ refunds }) => void refunds.push(randomUUID()) } },
    queries: { all: ({ refunds }) => [...refunds], count: ({ refunds }) => refunds.length },
  });
  const queries = [Earlier.call('all'), Earlier.call('count')];
  await release({}, { queries }, Earlier);
  const outbox = { pay: { failed() {} } };
  await expect(release({ outbox }, { queries }, Earlier)).rejects.toThrow("'count' gives 0");
});

test('releaseSuite gives the queries of both builds the same Date and Math.random', async () => {
  const queries = { all: () => [Date.now(), Math.random()] };
  await release({}, {}, defineMachine({ ...partsOf(First), transactional: true, queries }));
});
