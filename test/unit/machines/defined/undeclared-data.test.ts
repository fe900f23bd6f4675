// What the migration of a strict machine may do with a field that `previous` does not declare.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { DEFINITION } from '../../../../src/machines/definition/check-definition.ts';
import { migrateOnce } from '../../../../src/machines/releases/migration.ts';

/** The stored field is `users`, but both versions share a state that calls it `customers`. */
function migrated(migrate, { declared = {}, users = ['ada'], ...own } = {}) {
  const state = () => ({ customers: [], ...declared });
  const parts = { transactional: true, state, commands: { rest() {} } };
  const next = defineMachine({ ...parts, previous: defineMachine(parts), migrate, ...own });
  return migrateOnce(next[DEFINITION], { users }, 1, {});
}

const overlook = ({ customers = [] }) => ({ customers });

test.each([
  ['overlooks the field', overlook],
  ['copies the state, and then overlooks the field', (state) => overlook(structuredClone(state))],
  ['fills the field with new rows', (state) => ({ ...state, users: ['bo'] })],
  ['overwrites the field in place', (state) => Object.assign(state, { users: ['bo'] })],
])('a migration that %s fails', (_, migrate) => {
  expect(() => migrated(migrate)).toThrow(/replaces the data in state.users/);
});

test.each([
  ['is declared as undefined', { declared: { users: undefined } }],
  ['is empty', { users: [] }],
])('a field that %s may be overlooked', (_, options) => {
  expect(migrated(overlook, options)).toEqual({ customers: [] });
});

test.each([
  ['renames', ({ users }) => ({ customers: users }), { customers: ['ada'] }],
  ['archives', ({ users }) => ({ old: users, users: [] }), { old: ['ada'], users: [] }],
  ['clones', (state) => structuredClone(state), { users: ['ada'] }],
  ['nests', (state) => ({ old: state }), { old: { users: ['ada'] } }],
  ['deletes', (state) => delete state.users && { ...state }, {}],
])('a migration that %s the field passes', (_, migrate, expected) => {
  expect(migrated(migrate)).toEqual(expected);
});

test.each([
  ['an empty table', ['ada'], [], undefined],
  ['a seeded table', ['root', 'ada'], ['root'], ['root']],
  ['a first number', 1300, 1000, 1000],
  ['an empty object', { ada: 1 }, {}, {}],
])('%s takes the place of the field only after its deletion', (_, users, reset, first) => {
  const options = { users, state: () => ({ users: structuredClone(first) }) };
  const create = (state) => ({ ...state, users: reset });
  expect(() => migrated(create, options)).toThrow(/replaces the data in state.users/);
  expect(migrated((state) => delete state.users && create(state), options)).toEqual({
    users: reset,
  });
  expect(migrated(create, { ...options, users: structuredClone(reset) })).toEqual({ users: reset });
});

test('the keys of a state that is a dictionary may be dropped, unless they become fields', () => {
  const previous = defineMachine({ strict: true, state: () => ({}), commands: { rest() {} } });
  expect(migrated(overlook, { previous })).toEqual({ customers: [] });
  const state = () => ({ users: [] });
  expect(() => migrated(state, { previous, state })).toThrow(/replaces/);
});

test('a conversion passes once the field is declared', () => {
  const options = { users: 'ada', state: () => ({ users: 'ADA' }) };
  const convert = ({ users }) => ({ users: users.toUpperCase() });
  expect(() => migrated(convert, options)).toThrow(
    /declare it as undefined in the state of previous/,
  );
  expect(migrated(convert, { ...options, declared: { users: undefined } })).toEqual({
    users: 'ADA',
  });
});

const rows = () => [['ada', { age: 36, seen: new Date('invalid') }]];

test.each([
  ['clears a Map', () => new Map(rows()), (users) => users.clear()],
  ['clears a LargeMap', () => new LargeMap(rows()), (users) => users.clear()],
  ['shortens an array', () => ['ada', 'bo'], (users) => users.pop()],
])('a migration that %s in place fails, unless the field is declared', (_, create, change) => {
  const migrate = ({ users }) => void change(users);
  expect(() => migrated(migrate, { users: create() })).toThrow(/replaces the data in state.users/);
  const declared = { users: undefined };
  expect(() => migrated(migrate, { users: create(), declared })).not.toThrow();
  expect(() => migrated((state) => ({ ...state }), { users: create() })).not.toThrow();
});

test('a migration may index an undeclared table', () => {
  const migrate = ({ users }) => void users.addIndex('age', { fields: ['age'] });
  expect(migrated(migrate, { users: new LargeMap(rows()) }).users.size).toBe(1);
});
