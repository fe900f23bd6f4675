// A migrated state must have the fields and indexes that `state` declares.
import { defineMachine, LargeMap } from 'coxswain';
import { releaseSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

const unique = { indexes: { email: { fields: ['email'], unique: true } } };
const stateWith =
  (options, more = {}) =>
  () => ({
    users: new LargeMap([], options),
    payments: [],
    limits: { daily: 5 },
    stock: { apples: 1 },
    ...more,
  });
const commands = {
  pay: ({ payments }, cents) => payments.push(cents),
  sellOut: ({ stock }) => delete stock.apples,
  forget: (state) => delete state.payments,
};
const queries = { paid: ({ payments }) => payments?.length };
const First = defineMachine({ state: stateWith(unique), commands, queries });
const second = (more) =>
  defineMachine({ previous: First, state: stateWith(unique), commands, queries, ...more });
const inPlace = (change) => ({ migrate: (state) => void change(state) });
const replacing = (name, create) => ({ migrate: (state) => ({ ...state, [name]: create() }) });

async function faultOf(Later) {
  const calls = ['pay', 'sellOut'].map((name) => First.call(name, 1));
  const after = releaseSuite(First, Later, { commands: calls }).at(-1);
  return after.run().catch(({ message }) => message);
}

test.each([
  ['drops a field', { migrate: ({ payments, ...rest }) => rest }, /has state.payments.*carry it/],
  ['misspells a field', { migrate: (it) => ({ ...it, payments: it.paid }) }, /state.payments/],
  ['deletes a nested field', inPlace(({ limits }) => delete limits.daily), /state.limits.daily/],
  [
    'lacks a new nested field',
    { state: stateWith(unique, { limits: { daily: 5, weekly: 9 } }) },
    /state.limits.weekly.*Add it/,
  ],
  ['returns a Map', replacing('users', () => new Map()), /Make it a LargeMap/],
  ['keeps a unique index', { state: stateWith() }, /no longer declares the index "email"/],
])('releaseSuite finds a migration that %s', async (_, more, words) => {
  expect(await faultOf(second(more))).toMatch(words);
});

test.each([
  ['changes nothing, after a key was deleted from a dictionary', {}],
  ['adds an index that is not declared', inPlace(({ users }) => users.addIndex('name', 'name'))],
  ['sets a nested object to null', replacing('limits', () => null)],
])('releaseSuite accepts a migration that %s', async (_, more) => {
  expect(await faultOf(second(more))).toBeUndefined();
});

const Jobs = defineMachine({
  state: () => ({ phase: { kind: 'idle' }, seats: new Map(), tries: 0, owner: undefined }),
  commands: {
    begin: (state) => void Object.assign(state, { phase: { kind: 'running' }, owner: 'ann' }),
  },
});
const jobsWith = (more, migrate) =>
  defineMachine({
    previous: Jobs,
    state: () => ({ ...Jobs.create().state, ...more }),
    migrate,
    commands: { begin: () => undefined },
  });
const idleSince = { phase: { kind: 'idle', since: 0 } };
const addSince = ({ phase }) => void (phase.kind === 'idle' && Object.assign(phase, { since: 0 }));

function faultOfJobs(Later) {
  const after = releaseSuite(Jobs, Later, { commands: [Jobs.call('begin')] }).at(-1);
  return after.run().catch(({ message }) => message);
}

test.each([
  ['turns a Map into an object', {}, (it) => ({ ...it, seats: { ...it.seats } }), /seats.*Map/],
  ['leaves a number for an object', { tries: { count: 0 } }, undefined, /state.tries.*Convert/],
  ['drops a field that begins undefined', {}, ({ owner, ...rest }) => rest, /owner.*carry it/],
])('releaseSuite finds a migration that %s', async (_, more, migrate, words) => {
  expect(await faultOfJobs(jobsWith(more, migrate))).toMatch(words);
});

test('a migration may add a field to only one member of a union', async () => {
  expect(await faultOfJobs(jobsWith(idleSince, addSince))).toBeUndefined();
  expect(await faultOfJobs(jobsWith(idleSince, undefined))).toMatch(/state.phase.since/);
  // The real migration has the same check, also if the phase has changed since the trial.
  const { box, clock, deploy, run, said } = await releasing(Jobs);
  await run(box('a').begin());
  await deploy('abc', jobsWith(idleSince, addSince));
  await clock.advance(2000);
  expect(said(/stays|suspended/)).toEqual([]);
});

const Careless = second({ migrate: ({ payments, ...rest }) => rest });

test('the trial keeps the old version if the migration would erase a field', async () => {
  const { box, clock, deploy, run, said } = await releasing(First);
  await run(box('a').pay(5));
  await deploy('abc', Careless);
  await clock.advance(2000);
  expect(said(/version 1 of the machine 'box' stays .*has state.payments/)).toHaveLength(1);
  expect(await run(box('b').pay(5))).toBe(2);
});

test('only in a legacy machine can a later version correct a refused migration', async () => {
  const { box, clock, deploy, lead, run, said } = await releasing(First);
  const Third = second({
    previous: Careless,
    migrate: (state) => ({ ...state, payments: [1, 2] }),
  });
  await deploy('bc', Careless);
  await deploy('a', Third);
  await lead('a');
  await clock.advance(2000);
  expect(said(/migration to version 2 has failed/)).not.toEqual([]);
  await deploy('bc', Third);
  await clock.advance(3000);
  expect(await run(box('a').paid())).toBe(0);
});
