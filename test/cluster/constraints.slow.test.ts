// The options `constraints` and `invariants`, on whole clusters.
import { defineMachine, LargeMap, partsOf } from 'coxswain';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { releasing } from '../support/cluster/releasing.ts';

const Account = z.object({ cents: z.int().min(0) });
const put = ({ accounts }, [key, row]) => void accounts.set(key, row);
const walletWith = (more) =>
  defineMachine({
    transactional: true,
    state: () => ({ accounts: new LargeMap(), cards: new Map([['c', { of: 'ann' }]]) }),
    commands: {
      put,
      remove: ({ accounts }, key) => accounts.delete(key),
      later: (_, input, { after, enqueue }) => [after(1, 'put', input), enqueue('put', input)],
      card: ({ cards }, of) => cards.set(of, { of }),
      putAndChange({ accounts }, row) {
        accounts.set('new', row);
        row.cents++;
      },
    },
    timers: { put },
    outbox: { put: { done: (state, { input }) => put(state, input) } },
    queries: { all: ({ accounts }) => Object.fromEntries(accounts) },
    ...more,
  });
const refusal = (constraint, text) => ({
  code: 'ERR_CONDITION',
  constraint,
  message: expect.stringContaining(text),
});

test('no command, timer or done breaks a rule, and each call is judged alone', async () => {
  const kinds = new Set();
  const { box, clock, failureOf, member, run } = await releasing(
    walletWith({
      constraints: {
        accounts: [(_, { kind }) => kinds.add(kind).size > 0, Account],
        cards: ({ of }, { state }) => state.accounts.has(of),
      },
      invariants: {
        grows: ({ accounts }) =>
          accounts.every(({ old, value }) => value?.cents > (old?.cents ?? 0)),
      },
    }),
  );
  const wallet = box('b');
  const calls = [5, Number.NaN, 9, 7].map((cents) => wallet.put(['ann', { cents, note: 'stays' }]));
  calls.push(wallet.card('ann'), wallet.card('bob'), wallet.remove('ann'));
  expect((await run(Promise.allSettled(calls))).map(({ reason }) => reason)).toMatchObject([
    undefined,
    refusal('accounts', 'state.accounts.get("ann"): the schema does not match: row.cents'),
    undefined,
    refusal('grows', `'put' to state.accounts.get("ann")`),
    undefined,
    refusal('cards', 'state.cards.get("bob")'),
    refusal('grows', "'remove'"),
  ]);
  expect((await failureOf(wallet.putAndChange({ cents: 1 }))).message).toContain('after set');
  member('a').consume('box', 'put', () => undefined);
  await run(wallet.later(['bob', { cents: 0.5 }]));
  await clock.advance(1000);
  expect(kinds).toEqual(new Set(['command', 'timer', 'done']));
  expect(await run(wallet.all())).toEqual({ ann: { cents: 9, note: 'stays' } });
});

test.each([
  ['the schema is asynchronous', Account.refine(() => Promise.reject(new Error('late')))],
  ['would change row.cents', z.object({ cents: z.coerce.string() })],
  ['would change row.tags', z.object({ tags: z.array(z.string()).default([]) })],
  ['has returned a promise', () => Promise.reject(new Error('late'))],
  ['has the type undefined', () => undefined],
  ['has thrown: Cannot read', (row) => row.no.field],
  ['has changed a row', (row) => ++row.cents > 0],
  ['has changed a row', (_, { state }) => delete state.cards.get('c').of],
  ['cannot change state.accounts', (_, { state }) => state.accounts.delete('ann')],
])('a faulty rule refuses the step, and the machine goes on: %s', async (text, accounts) => {
  const { box, failureOf, run } = await releasing(walletWith({ constraints: { accounts } }), {
    size: 1,
  });
  expect(await failureOf(box('a').put(['ann', { cents: 1 }]))).toMatchObject(
    refusal('accounts', text),
  );
  expect(await run(box('a').remove('ann'))).toBe(false);
});

test.each([
  [{ constraints: { accounts: v.objectAsync({}) } }, 'a synchronous Standard Schema'],
  [{ constraints: { accounts: [Account, null] } }, 'constraints.accounts'],
  [{ constraints: { acounts: Account } }, 'constraints.acounts names no field'],
  [{ constraints: Account }, 'the rules for each field'],
  [{ invariants: { late: async () => true } }, 'invariants.late'],
])('wrong options %# are refused', (options, text) => {
  expect(() => walletWith(options).create()).toThrow(
    expect.objectContaining({ code: 'ERR_INVALID_OPTION', message: expect.stringContaining(text) }),
  );
});

test('a state that is a table has its rules without a field', async () => {
  const List = defineMachine({
    transactional: true,
    state: () => [],
    constraints: v.number(),
    invariants: { single: (rows) => rows.length === 1 },
    commands: { push: (list, items) => list.push(...items) },
  });
  const { box, failureOf, run } = await releasing(List, { size: 1 });
  expect(await failureOf(box('a').push(['1']))).toMatchObject(refusal('state', 'state[0]'));
  expect(await failureOf(box('a').push([1, 2]))).toMatchObject(refusal('single', 'state[1]'));
  expect(await run(box('a').push([1]))).toBe(1);
});

test('stored rows outlast a new constraint, but a new version must repair them', async () => {
  const { box, clock, deploy, failureOf, run, said } = await releasing(walletWith(), { size: 1 });
  for (let at = 0; at < 14; at++) await run(box('a').put([`k${at}`, { cents: -1 }]));
  const previous = walletWith({ constraints: { accounts: Account } });
  await deploy('a', previous);
  expect((await failureOf(box('a').put(['k0', { cents: -2 }]))).constraint).toBe('accounts');
  await run(Promise.all([box('a').put(['k0', { cents: 0 }]), box('a').remove('k1')]));
  const release = async (migrate) => {
    await deploy(
      'a',
      defineMachine({ ...partsOf(previous), previous, transactional: true, migrate }),
    );
    await clock.advance(3000);
    return Object.keys(await run(box('a').all()));
  };
  expect(await release(({ accounts }) => void accounts.delete('k0'))).toHaveLength(13);
  expect(said(/refuses state.accounts.*k2.*and 2 more rows/)).not.toEqual([]);
  expect(await release(({ accounts }) => accounts.clear())).toEqual([]);
});

test('a list of valid rows does not pass for one row, nor one row for a list', async () => {
  const Limits = defineMachine({
    transactional: true,
    state: () => ({ most: 1, list: [1], optional: null }),
    constraints: { most: z.int(), list: z.int(), optional: z.int().nullable() },
    commands: { set: (state, fields) => void Object.assign(state, fields) },
  });
  const { box, failureOf, run } = await releasing(Limits, { size: 1 });
  for (const fields of [{ most: [] }, { most: [5] }, { list: 5 }]) {
    const [field] = Object.keys(fields);
    expect(await failureOf(box('a').set(fields))).toMatchObject(refusal(field, `state.${field}:`));
  }
  for (const optional of [[1], null]) await run(box('a').set({ most: 2, list: [2], optional }));
});

test('a migration whose writes to a LargeMap would be lost is refused', async () => {
  const previous = walletWith({ constraints: { accounts: Account } });
  const { box, clock, deploy, run, said } = await releasing(previous, { size: 1 });
  await run(box('a').put(['ann', { cents: 5 }]));
  const release = async (migrate) => {
    await deploy(
      'a',
      defineMachine({ ...partsOf(previous), previous, transactional: true, migrate }),
    );
    await clock.advance(3000);
  };
  await release(({ accounts }) => void accounts.update('ann', () => ({ cents: 500 })));
  expect(said(/stays active.*ann.*has returned an object/)).not.toEqual([]);
  await release((state) => {
    const total = { cents: 0 };
    const totals = new LargeMap([['all', total]]);
    total.cents += 5;
    return { ...state, totals };
  });
  expect(said(/stays active.*state.totals.get.*all.* was changed after set/)).not.toEqual([]);
  await release(({ accounts }) => void accounts.update('ann', (row) => (row.cents *= 100)));
  expect(await run(box('a').all())).toEqual({ ann: { cents: 500 } });
});

test('a migration is checked like a command', async () => {
  const previous = walletWith({});
  const { clock, deploy, said } = await releasing(previous, { size: 1 });
  const migrate = (state) => {
    const row = { cents: Number.NaN };
    state.accounts.set('ann', row);
  };
  await deploy('a', walletWith({ previous, migrate }));
  await clock.advance(3000);
  expect(said(/ann\W+would be stored with NaN/)).not.toEqual([]);
});

const after = (earlier, more) =>
  defineMachine({ ...partsOf(earlier), previous: earlier, transactional: true, ...more });
const Ruled = walletWith({
  constraints: { accounts: Account },
  invariants: { kept: ({ accounts }) => accounts.every((row) => 'value' in row) },
});
const Extended = after(Ruled, {
  constraints: { cards: ({ of }) => of === 'ann' },
  invariants: { other: () => true },
});

test.each([
  ['adds to', Extended, ['accounts', 'kept', 'cards']],
  ['passes on', after(Extended, { constraints: {} }), ['accounts', 'kept', 'cards']],
  [
    'replaces some of',
    after(Extended, { constraints: { accounts: () => true }, invariants: { kept: () => true } }),
    ['cards'],
  ],
])('a definition %s the rules from partsOf', async (_, machine, broken) => {
  const { box, run } = await releasing(machine, { size: 1 });
  const { card, put, remove } = box('a');
  await run(put(['ann', { cents: 1 }]));
  const ends = await run(
    Promise.allSettled([put(['ann', { cents: -1 }]), remove('ann'), card('bob')]),
  );
  expect(ends.flatMap(({ reason }) => (reason ? [reason.constraint] : []))).toEqual(broken);
});

test('an invariant from partsOf that reads a renamed field is refused', () => {
  const renamed = { state: () => ({ wallets: new LargeMap() }), constraints: { wallets: Account } };
  expect(() => after(Extended, renamed)).toThrow('invariants.kept reads accounts');
  const invariants = { kept: ({ wallets }) => wallets.length < 9 };
  expect(() =>
    after(Extended, { ...renamed, invariants })
      .create()
      .beginAt(3),
  ).not.toThrow();
  const unstated = after(Extended, { state: renamed.state, invariants });
  expect(() => unstated.create().beginAt(3)).toThrow('constraints.accounts names no field');
});

test('an invariant from partsOf that would refuse every step is refused', () => {
  const state = () => ({ accounts: new LargeMap() });
  const reading = (few) => walletWith({ invariants: { few } });
  const strict = reading((_, { state }) => state.cards.size < 9);
  expect(() => after(strict, { state })).toThrow('invariants.few reads cards');
  const tolerant = reading((_, { state }) => !state.cards?.has('x'));
  expect(() => after(tolerant, { state })).not.toThrow();
  const invariants = { dropped: () => true, kept: (rows) => rows.every((row) => 'value' in row) };
  const table = walletWith({ state: () => new Map(), invariants });
  expect(() => after(table, { state })).toThrow('invariants.kept reads a single table');
  expect(() => after(table, { state: () => new LargeMap() })).not.toThrow();
});

test('an invariant from partsOf never takes a renamed field for an unchanged one', async () => {
  const kept = (changes, { name }) => name !== 'remove' || changes.accounts.length === 0;
  const renamed = after(walletWith({ invariants: { kept } }), {
    state: () => ({ wallets: new Set(['ann']) }),
    migrate: () => ({ wallets: new Set(['ann']) }),
    commands: {
      put: ({ wallets }, key) => void wallets.add(key),
      remove: ({ wallets }, key) => wallets.delete(key),
    },
  });
  const { box, run } = await releasing(after(renamed, {}), { size: 1 });
  await run(box('a').put('bob'));
  await expect(run(box('a').remove('ann'))).rejects.toMatchObject(
    refusal('kept', 'reads accounts'),
  );
});

test('a new table that a constraint reads is not walked again for each written row', async () => {
  let walks = 0;
  const ownKeys = (row) => ++walks && Reflect.ownKeys(row);
  const load = (state, count) => {
    state.cards = new Map([['c', new Proxy({ of: 'ann' }, { ownKeys })]]);
    for (let key = 0; key < count; key++) state.accounts.set(String(key), { cents: 0 });
  };
  const constraints = { accounts: (_, { state }) => state.cards.has('c') };
  const { box, run } = await releasing(walletWith({ commands: { load }, constraints }), {
    size: 1,
  });
  await run(box('a').load(100));
  expect(walks).toBeLessThan(100);
});
