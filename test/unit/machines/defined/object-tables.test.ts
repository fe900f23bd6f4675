// A plain object in a top-level field is read and logged by key, a new table by its differences.
// biome-ignore-all lint/suspicious/noAssignInExpressions: users write commands like these.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { DEFINITION } from '../../../../src/machines/definition/check-definition.ts';
import {
  applyRows,
  checkRows,
  PendingState,
  readOnly,
} from '../../../../src/machines/recorder/index.ts';
import { readsNone, takeReadWatch } from '../../../../src/machines/recorder/read-watch.ts';
import { Additions } from '../../../../src/machines/releases/additions/additions.ts';
import { bareScope } from '../../../../src/machines/values/bare-scope.ts';
import { withIndexScope } from '../../../../src/machines/values/large-map/index-scope.ts';
import { encodeSlices } from '../../../../src/machines/values/slices/encode-slices.ts';
import { viewOfState } from '../../../../src/machines/values/slices/state-view.ts';
import { recordStep } from '../../../support/defined/record-step.ts';
import { onManualClock } from '../../../support/open-cluster/members.ts';

const rowsOf = (count) => Array.from({ length: count }, (_, n) => ({ n }));
const usersOf = (count) => Object.fromEntries(rowsOf(count).map((row) => [`u${row.n}`, row]));
const toFront = (rows, at) => [rows[at], ...rows.filter((row) => row !== rows[at])];
const record = (state, command) => recordStep(new PendingState(state), command);

test('a command neither lists nor reads the other keys of an object', () => {
  const touched = new Set();
  const note =
    (trap) =>
    (target, key = 'all keys', ...rest) =>
      touched.add(key) && Reflect[trap](target, key, ...rest);
  const state = { users: new Proxy(usersOf(100), { get: note('get'), ownKeys: note('ownKeys') }) };
  for (const _ of checkRows(state));
  touched.clear();
  applyRows(state, record(state, ({ users }) => (users.new = { n: ++users.u7.n })).bytes);
  expect(readOnly(state, ({ users }) => users.new.n)).toBe(8);
  expect([...touched].sort()).toEqual(['new', 'u7']);
});

test.each([
  [(s) => (s.rows = s.rows.filter(({ n }) => n !== 5 && n !== 70)), ['splice', 'splice']],
  [(s) => (s.rows = [...s.rows, { n: 0 }]), ['splice', 'put']],
  [(s) => (s.rows = s.rows.map((row) => (row.n === 5 ? { n: 0 } : row))), ['put']],
  [(s) => s.rows.push({ n: 5 }) && s.rows.sort((a, b) => a.n - b.n), ['splice', 'put']],
  [(s) => s.rows.sort((a, b) => a.n - b.n).at(-1).n++, ['put']],
  [(s) => (s.rows = toFront(s.rows, 95)), ['splice', 'splice', 'put']],
  [(s) => (s.ids = toFront(s.ids, 95)), ['splice', 'splice', 'put']],
  [(s) => (s.bits = s.bits.filter((_, at) => at !== 5 && at !== 70)), ['splice', 'splice']],
  [(s) => (s.users = { ...s.users, u5: { n: 0 } }), ['put']],
  [(s) => (s.map = new Map([...s.map].slice(1))), ['delete']],
  [(s) => (s.users.u5.n = structuredClone(s.users).u6.n), ['put']],
  [(s) => Object.freeze(s.users).u5.n++, ['put']],
])('%s logs only %s', (command, kinds) => {
  const state = { rows: rowsOf(100), users: usersOf(100), map: new Map(rowsOf(100).entries()) };
  Object.assign(state, { ids: Object.keys(state.users), bits: state.rows.map(({ n }) => n % 3) });
  const { bytes, changes } = record(state, command);
  expect(changes.map(({ kind }) => kind)).toEqual(kinds);
  expect(bytes.length).toBeLessThan(60);
});

test.each([
  [(s) => (s.last = s.users.u1), 'state.last and state.users.u1 hold the same object'],
  [(s) => (s.last = s.users), 'state.last and state.users hold the same object'],
  [(s) => (s.last = (s.rows = s.rows.slice(1))[0]), 'state.last and state.rows[0] hold the same'],
  [(s) => (s.rows = [...s.rows, s.rows[0]]), 'state.rows[0] and state.rows[3] hold the same'],
  [(s) => (s.users['a b'] = { at: /x/ }), 'state.users["a b"].at is an instance of RegExp'],
])('%s is refused', (command, text) => {
  const run = () => record({ rows: rowsOf(3), users: usersOf(3) }, command);
  expect(run).toThrow(text.split(' and ')[0]);
  expect(run).toThrow(text.split(' and ').at(-1).split(' hold')[0]);
});

/** Runs the commands on a stored state that may differ from the declared one. */
function stateAfter(stored, ...commands) {
  const state = () => ({ users: {}, seeded: { root: {} }, game: { players: [{}], current: null } });
  const shape = new Additions(defineMachine({ state, commands: {} })[DEFINITION]);
  const all = { ...state(), ...stored };
  for (const command of commands) {
    applyRows(all, recordStep(new PendingState(all, shape), command).bytes);
  }
  return all;
}

const ROLES = ['member'];
const sharing = () => ({ ann: { roles: ROLES }, bob: { roles: ROLES } });

test.each([
  (s) => Object.assign(s.users, sharing()),
  (s) => Object.assign(s.seeded, sharing()),
  (s) => (s.users = sharing()),
  (s) => (s.users = { ...s.users, ...sharing() }),
])('%s cannot turn a collection into one row', (command) => {
  expect(() => stateAfter({}, command)).toThrow(/\.bob and state\.\w+\.ann hold the same/);
});

test('declared keys may share an object, and so may a collection that is stored like that', () => {
  const { game, users } = stateAfter(
    { users: structuredClone(sharing()) },
    (s) => (s.game.current = s.game.players[0]),
    (s) => (s.game.current.n = 1),
    (s) => (s.users.eve = { ...s.users.ann }),
    (s) => s.users.bob.roles.push('admin'),
  );
  expect([game.players, users.eve.roles]).toEqual([[{ n: 1 }], ['member', 'admin']]);
});

test('__proto__ is a key like any other, and reaches no prototype', () => {
  const [state, key] = [{ users: {} }, '__proto__'];
  applyRows(state, record(state, ({ users }) => ((users[key] ??= {}).isAdmin = true)).bytes);
  expect(Object.entries(state.users)).toEqual([[key, { isAdmin: true }]]);
  expect(state.users).not.toHaveProperty('isAdmin');
});

test('an object is logged whole until every member can apply a change to one key', () => {
  const before = bareScope(() => undefined);
  const pay = () => record({ users: usersOf(2) }, ({ users }) => users.u1.n++).changes;
  expect(withIndexScope(before, pay, undefined)).toEqual([
    { kind: 'put', field: null, key: 'users', row: { u0: { n: 0 }, u1: { n: 2 } } },
  ]);
});

test('a frozen object takes a change, and a view of the state does not see that change', () => {
  const state = { frozen: Object.freeze({ a: 1 }), open: { a: 1 } };
  const digestOf = (options) => {
    for (const steps = encodeSlices(state, options); ;) {
      const { done, value } = steps.next();
      if (done) return value[1].digest;
    }
  };
  const [digest, view] = [digestOf({}), viewOfState(state, {})];
  applyRows(state, record(state, (s) => (s.frozen.a = s.open.b = 2)).bytes);
  expect(state).toEqual({ frozen: { a: 2 }, open: { a: 1, b: 2 } });
  expect(digestOf(view)).toBe(digest);
});

test('a query depends on the keys that it reads, and changes only its own copy', () => {
  const state = { users: usersOf(3) };
  const isSafe = (query) =>
    readsNone([new Map([['users', new Set(['u1'])]])], () =>
      readOnly(state, query, undefined, takeReadWatch()),
    );
  expect(isSafe(({ users }) => delete users.u2 && users.u0)).toBe(true);
  expect(isSafe(({ users }) => users.u1)).toBe(false);
  expect(isSafe(({ users }) => Object.keys(users))).toBe(false);
  expect(state).toEqual({ users: usersOf(3) });
});

test('rules see an object as one value, with the changes of the commands before', async () => {
  const seen = [];
  const Shop = defineMachine({
    strict: true,
    state: () => ({ range: { min: 1, max: 5 } }),
    constraints: {
      range: [
        z.object({ min: z.int(), max: z.int() }),
        (range, { key, old }) => seen.push([key, old, range]) > 0 && range.min <= range.max,
      ],
    },
    commands: {
      set: ({ range }, values) => void Object.assign(range, values),
      remove: ({ range }, key) => delete range[key],
    },
    queries: { clone: ({ range }, keys) => [keys.pop(), structuredClone(range)] },
  });
  const { cluster, settled } = await onManualClock(undefined, { machines: { shop: Shop } });
  const { clone, remove, set } = cluster.machines.shop;
  await settled(set({}));
  seen.length = 0;
  const calls = [set({ max: 4 }), set({ max: 3 }), set({ min: 4 }), remove('max')];
  const outcomes = await settled(Promise.allSettled(calls));
  const refusal = expect.stringContaining('state.range');
  expect(outcomes.map((it) => it.reason?.message)).toEqual([
    undefined,
    undefined,
    refusal,
    refusal,
  ]);
  expect(seen[1]).toEqual(['range', { min: 1, max: 4 }, { min: 1, max: 3 }]);
  expect(await settled(clone(['a', 'b']))).toEqual(['b', { min: 1, max: 3 }]);
});
