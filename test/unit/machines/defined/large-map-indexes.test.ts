import assert from 'node:assert';
import { LargeMap, MachineError } from 'coxswain';
import { expect, test, vi } from 'vitest';
import type { Untyped } from '../../../support/defined/bank.ts';
import { recordingScope } from '../../../support/defined/index-scopes.ts';

function bookings(): Untyped {
  const indexes = { email: 'email', seat: { fields: ['show', 'seat'], unique: true } };
  const entries: Untyped = [
    ['c', { email: 'ann', show: 1, seat: 1 }],
    ['a', { email: 'bob', show: 1, seat: 2 }],
    ['b', { email: 'ann', show: 2, seat: 1 }],
  ];
  return new LargeMap<Untyped>(entries, { sorted: true, indexes });
}

const keysOf = (entries: Iterable<[string, unknown]>) => [...entries].map(([key]) => key).join('');
const refusal = (code: string, words: string) =>
  expect.objectContaining({ code, message: expect.stringContaining(words) });

test('a range is in order, and plain iteration stays in the order of insertion', () => {
  const map = bookings();
  expect([keysOf(map), keysOf(map.range())]).toEqual(['cab', 'abc']);
  expect(keysOf(map.range({ index: 'email', equals: 'ann' }))).toBe('bc');
  expect(keysOf(map.range({ index: 'seat', equals: 1, gt: 1 }))).toBe('a');
  expect(keysOf(map.range({ after: 'c', reverse: true, limit: 1 }))).toBe('b');
});

test('a cursor continues among equal values, also after its entry was deleted', () => {
  const map = bookings();
  const first = map.range({ index: 'email', limit: 1 });
  expect(keysOf(first)).toBe('b');
  map.delete('b');
  const rest = map.range({ index: 'email', limit: 2, cursor: first.cursor });
  expect([keysOf(rest), rest.cursor]).toEqual(['ca', undefined]);
});

test('a write that breaks a unique index throws, and changes no index', () => {
  const map = bookings();
  const error = refusal('ERR_CONDITION', 'index "seat" is unique, but the entry "a" has the same');
  expect(() => map.set('a', { email: 'eve', show: 1, seat: 1 })).toThrow(error);
  expect(() => map.update('a', (it) => Object.assign(it, { email: 'eve', seat: 1 }))).toThrow(
    error,
  );
  assert.deepStrictEqual(map, bookings());
  expect(keysOf(map.range({ index: 'email', equals: 'bob' }))).toBe('a');
  map.set('a', { email: 'eve', show: 1, seat: 2 }).set('x', { show: 1 }).set('y', { show: 1 });
});

test('a unique index over duplicates is refused, and is not added', () => {
  const map = bookings();
  expect(() => map.addIndex('one', { fields: ['email'], unique: true })).toThrow(
    refusal('ERR_CONDITION', 'the entry "b" has the same email as the entry "c"'),
  );
  assert.deepStrictEqual(map, bookings());
});

test('maps with other indexes differ, and the order of their options does not count', () => {
  const map = bookings();
  expect([map.addIndex('email', 'email'), map.dropIndex('none')]).toEqual([false, false]);
  expect(map.dropIndex('email')).toBe(true);
  assert.notDeepStrictEqual(map, bookings());
  expect(map.addIndex('email', { fields: ['email'] })).toBe(true);
  assert.deepStrictEqual(map, bookings());
  for (const name of ['email', 'seat']) map.dropIndex(name);
  map.setSorted(false);
  assert.deepStrictEqual(map, new LargeMap(bookings()));
});

test.each([false, true])('a loop may delete and move its entries (reverse: %s)', (reverse) => {
  const entries = Array.from({ length: 300 }, (_, due): Untyped => [`${due}`, { due }]);
  const map = new LargeMap<{ due: number }>(entries, { indexes: { due: 'due' } });
  const met: number[] = [];
  for (const [key, { due }] of map.range({ index: 'due', reverse, limit: 1000 })) {
    met.push(due);
    if (due % 3 === 0) map.delete(key);
    if (due % 3 === 1) map.set(key, { due: due + (reverse ? -1000 : 1000) });
  }
  expect(reverse ? met.reverse() : met).toEqual(entries.map((_, due) => due));
});

test('indexes count towards the memory of a map, and give it back', () => {
  const entries = Array.from({ length: 2000 }, (_, at): Untyped => [`${(at * 7) % 2000}`, 1]);
  const [plain, sorted] = [false, true].map((sorted) => new LargeMap(entries, { sorted }));
  const extra = () =>
    LargeMap.storeOf(sorted).externalBytes - LargeMap.storeOf(plain).externalBytes;
  expect(extra()).toBeGreaterThan(2000 * 12);
  for (const map of [plain, sorted]) for (let at = 1; at < 2000; at++) map.delete(`${at}`);
  expect(extra()).toBeLessThan(1000);
  for (const map of [plain, sorted]) map.delete('0');
  expect(extra()).toBe(0);
});

const cursorOf = (map: Untyped, options: object) => {
  const page = map.range({ ...options, limit: 1 });
  page.next();
  return page.cursor;
};

test.each<[string, (map: Untyped) => unknown]>([
  ['the index "mail" is unknown; the map has "email", "seat"', (m) => m.range({ index: 'mail' })],
  ['the index "toString" is unknown', (m) => m.range({ index: 'toString' })],
  ['range needs an index, or the option sorted', () => new LargeMap().range()],
  ['not from the index "seat"', (m) => m.range({ index: 'seat', cursor: cursorOf(m, {}) })],
  ['not from the order by key', (m) => m.range({ cursor: cursorOf(m, { index: 'email' }) })],
  ['cursor is "a"', (m) => m.range({ cursor: 'a' })],
  ['read the entries before cursor', (m) => m.range().cursor],
  ['after is a key', (m) => m.range({ index: 'email', after: 'a' })],
  ['equals is undefined', (m) => m.range({ index: 'email', equals: undefined })],
  ['equals has 3 values', (m) => m.range({ index: 'seat', equals: [1, 2, 3] })],
  ['equals needs an index', (m) => m.range({ equals: 'a' })],
  ['gt, which applies to the key, is 5', (m) => m.range({ gt: 5 })],
  ['limit is -1', (m) => m.range({ limit: -1 })],
  ["there is no option 'from'", (m) => m.range({ from: 'a' })],
  ['the index "email" exists with other options', (m) => m.addIndex('email', 'show')],
  ['the index "x" is a function', (m) => m.addIndex('x', (it) => it.email)],
  ['the index "x": fields is a list', (m) => m.addIndex('x', { fields: [] })],
  ['the index "x": fields is a list', (m) => m.addIndex('x', [[]])],
  ['the index "x": fields is a list', (m) => m.addIndex('x', [['a', 0]])],
  ['the index "x": fields is a list', (m) => m.addIndex('x', ['a', ['a']])],
  ["there is no option 'uniqe'", (m) => m.addIndex('x', { fields: ['a'], uniqe: true })],
  ["there is no option 'index'", () => new LargeMap([], { index: {} } as Untyped)],
])('a LargeMap refuses bad input with: %s', (words, misuse) => {
  expect(() => misuse(bookings())).toThrow(refusal('ERR_INVALID_OPTION', words));
});

test('a list of fields is the same index as { fields }', () => {
  const withIndex = (both: Untyped) => new LargeMap<Untyped>([], { indexes: { both } });
  assert.deepStrictEqual(withIndex(['show', ['seat']]), withIndex({ fields: ['show', 'seat'] }));
});

test.each([
  [['a', 'b'], 'is a list; accepted: the name of a field, or { fields, unique }'],
  [{ fields: [['a', 'b']] }, 'accepted: a list with the names of one or more different fields'],
])('an old entry refuses the index %j as it did before', (index, words) => {
  const [map, { run, warnings }] = [bookings(), recordingScope(11)];
  expect(() => run(() => map.addIndex('x', index))).toThrow(refusal('ERR_INVALID_OPTION', words));
  expect(warnings).toEqual([expect.stringContaining('needs version 12')]);
});

test('a list of names indexes a nested field, and a name with a dot a top-level field', () => {
  const indexes = { nested: { fields: [['home', 'city']], unique: true }, flat: 'home.city' };
  const map = new LargeMap<Untyped>([], { indexes });
  const { run, warnings } = recordingScope(12);
  const shared = { city: 'Chur' };
  run(() => map.set('a', { 'home.city': 'Bern' }).set('b', { home: null }).set('x', {}));
  expect(warnings).toEqual([]);
  run(() => map.set('c', { home: { city: 'Bern' } }).set('d', { work: shared, home: shared }));
  expect(warnings).toEqual([
    expect.stringMatching(/"flat" leaves out .*"c".*\[\["home","city"\]\]/),
  ]);
  expect(['nested', 'flat'].map((index) => keysOf(map.range({ index })))).toEqual(['cd', 'a']);
  expect(() => map.set('e', { home: shared })).toThrow('has the same home.city as another entry');
});

test.each([[['a']], [Buffer.of(1)], [{}], [new Set()]])(
  'an index warns once that it skips %o',
  (seat) => {
    const [map, { run, warnings }] = [bookings(), recordingScope(12)];
    run(() => map.set('x', { show: 1, seat: null }).set('a', { show: 1, seat }).set('y', { seat }));
    const words = /"seat" leaves out the entry "a" and does not check it for duplicates/;
    expect(warnings).toEqual([expect.stringMatching(words)]);
  },
);

const EMAILS = [{ address: 'ann@example.org' }];

test.each<[string, Untyped, object]>([
  ['leads through a list', ['emails', 'address'], { emails: EMAILS }],
  ['leads through a list', ['emails', 'address'], { first: EMAILS, emails: EMAILS }],
  ['leads through a list', ['emails', 'work'], { emails: new Map([['work', 'ann']]) }],
  ['leads through a list', 'emails.address', { emails: EMAILS }],
  ['[["user","home","city"]]', ['user', 'home.city'], { user: { home: { city: 'Bern' } } }],
])('an index warns with "%s" that it cannot reach %j in %o', (words, field, value) => {
  const map = new LargeMap<Untyped>([], { indexes: { it: { fields: [field], unique: true } } });
  const { run, warnings } = recordingScope(12);
  run(() => map.set('list', []).set('none', { emails: null }).set('a', value));
  expect(warnings).toEqual([expect.stringContaining('leaves out the entry "a"')]);
  expect(warnings[0]).toContain(words);
});

test('outside a machine, the process is warned of a skipped value', () => {
  const emit = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  bookings().set('x', { email: ['ann'] });
  expect(emit.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining('field email')]);
  emit.mockRestore();
});

test.each(['email', 'a "b"\\\n\u202e\u0085', 'n'.repeat(60)])(
  'a duplicate names the index %j, also for the caller of its command',
  (name) => {
    const map = new LargeMap<Untyped>([], { indexes: { [name]: { fields: ['n'], unique: true } } });
    const errorUnder = (version: number): Untyped => {
      try {
        return recordingScope(version).run(() => map.set('a', { n: 1 }).set('b', { n: 1 }));
      } catch (error) {
        return error;
      }
    };
    const received = ({ code, message }: Untyped) => new MachineError('Error', message, code);
    expect([errorUnder(12).uniqueIndex, received(errorUnder(12)).uniqueIndex]).toEqual([
      name,
      name,
    ]);
    expect(received(errorUnder(11)).uniqueIndex).toBe(name.slice(0, 40));
    expect(received({ ...errorUnder(12), message: 'sold out' })).not.toHaveProperty('uniqueIndex');
  },
);
