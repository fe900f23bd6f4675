// Each trap either works, on the leader and on a follower, or is refused and changes nothing.
import { inspect, types } from 'node:util';
import { runInNewContext } from 'node:vm';
import { LargeMap } from 'coxswain';
import { describe, expect, test } from 'vitest';
import {
  applyRows,
  checkRows,
  copyOf,
  PendingState,
  RowError,
  readOnly,
} from '../../../../src/machines/recorder/index.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import { recordStep } from '../../../support/defined/record-step.ts';

type Command = (state: Untyped) => unknown;

const UNIQUE = { fields: ['mail'], unique: true };
const create = (): Untyped => ({
  users: new Map([
    ['ann', { id: 'ann', tags: ['new'] }],
    ['bob', { id: 'bob', tags: [] }],
  ]),
  list: [{ n: 1 }, { n: 2 }, { n: 3 }],
  seen: new Set(['x']),
  config: { at: new Date(0), bytes: Uint8Array.of(1, 2), names: new Map([[1, 'one']]) },
  large: new LargeMap<Untyped>(
    ['a', 'b'].map((mail) => [mail, { mail, cents: 5n }]),
    { indexes: { mail: UNIQUE } },
  ),
  history: new LargeMap([['first', { tags: ['old'] }]]),
});
const textOf = (state) =>
  inspect(state, { depth: 9 }) + LargeMap.storeOf(state.large ?? {})?.digest;
const sloppy = (body: string) => new Function('s', body) as Command;
const foreign = (source: string) => runInNewContext(`(${source})`);
const nested = (depth: number) => Array.from({ length: depth }).reduce((next) => ({ next }), 0);

/** A plain state keeps the read-only views from a LargeMap, where a machine must store copies. */
function withCopiesOfViews(value, seen = new Set()) {
  if (typeof value !== 'object' || value === null || seen.has(value)) return value;
  const inner = (part) => withCopiesOfViews(part, seen);
  if (types.isProxy(value)) return inner(Array.isArray(value) ? [...value] : { ...value });
  seen.add(value);
  if (value instanceof Map) for (const [key, row] of value) value.set(key, inner(row));
  else for (const key of Object.keys(value)) Reflect.set(value, key, inner(value[key]));
  return value;
}

/** Records one command in a turn of its own. */
function record(state, command: Command) {
  const pending = new PendingState(state);
  let result: unknown;
  const run = (draft) => {
    result = copyOf(command(draft), 'result');
  };
  try {
    const recording = recordStep(pending, run);
    return { result, recording };
  } finally {
    pending.drop();
  }
}

function commit(state, command: Command) {
  const { recording } = record(state, command);
  if (recording !== undefined) applyRows(state, recording.bytes);
  return state;
}

const ROLES = ['user'];
const FROZEN = Object.freeze(['user']);

const WORKS: Record<string, Command> = {
  'identity within a command'({ list, users }) {
    const item = { n: 4 };
    list.push(item);
    item.n++;
    const isSame = users.get('ann') === [...users.values()][0];
    return [isSame, list.indexOf(list[1]), list.includes(item)];
  },
  'the classes of tables': (s) => [
    [s.users instanceof Map, s.seen instanceof Set, s.large instanceof LargeMap],
    [Array.isArray(s.list), s.users.constructor === Map, String(s.seen), 'list' in s],
  ],
  'objects as members and keys within a row'({ config }) {
    const one = { n: 1 };
    Object.assign(config, { one, members: new Set([one]), names: new Map([[one, 'one']]) });
  },
  'a row moves, and changes afterwards'(s) {
    const item = s.list.shift();
    s.users.set('new', item);
    item.n = 9;
  },
  'tables swap their fields': (s) => void Object.assign(s, { users: s.large, large: s.users }),
  'a table moves into a row'(s) {
    s.config.old = [s.list, s.users];
    Object.assign(s, { list: [], users: new Map() });
  },
  'a Map and a Set in a value of a LargeMap': (s) => void s.history.set('all', [s.users, s.seen]),
  'an array in a value of a LargeMap': (s) => void s.history.set('all', s.list),
  'a value of a LargeMap in two rows'(s) {
    s.config.last = s.history.get('first');
    s.users.set('cy', s.config.last);
  },
  'a list from a LargeMap as a table': (s) => void Reflect.set(s, 'x', s.history.get('first').tags),
  'one Date in two rows': (s) => void Object.assign(s.list[0], { at: s.config.at }),
  'a frozen constant in two rows'(s) {
    for (const user of s.users.values()) user.roles = FROZEN;
  },
  'a cycle within a row': ({ config }) => void Object.assign(config, { self: config }),
  'a Date in place': ({ config }) => config.at.setUTCFullYear(2030),
  'a typed array in place': ({ config }) => config.bytes.fill(7),
  'a Map within a row in place': ({ config }) => config.names.set(1, 'uno'),
  'only the order of a row': (s) => void s.users.set('ann', { tags: ['new'], id: 'ann' }),
  'a key that is deleted and set again'({ users }) {
    const ann = users.get('ann');
    users.delete('ann');
    users.set('ann', ann);
  },
  'an array with holes and names within a row'({ config }) {
    config.match = /b/.exec('abc');
    config.sparse = new Array(3);
  },
  'a field named __proto__': (s) => void s.users.set('cy', JSON.parse('{"__proto__":{"a":1}}')),
  'tables and rows in a result': (s) => ({ users: s.users, list: s.list, one: s.list[0] }),
  'structuredClone of a row': (s) => structuredClone([s.config, s.users.get('ann')]),
  'JSON.stringify': (s) => s.list.push({ n: 4 }) && JSON.stringify(s),
  'console.log': (s) => s.users.delete('ann') && s.list.pop() && inspect(s, { depth: 9 }),
  'holes that the command fills': ({ list }) => Object.assign(list, { length: 5 }).fill(0, 3),
  'a new LargeMap'(s) {
    s.other = new LargeMap([['k', { n: 1 }]], { sorted: true });
    return [...s.other.range()];
  },
  'LargeMap.update': (s) => s.large.update('a', (row) => row.cents++),
  'a swap of two unique values'({ large }) {
    large.set('a', { mail: 'spare' }).set('b', { mail: 'a' }).set('a', { mail: 'b' });
  },
  'a duplicate that the command catches'({ large }) {
    expect(() => large.set('c', { mail: 'a' })).toThrow(/is unique/);
    expect(() => large.addIndex('cents', { fields: ['cents'], unique: true })).toThrow(/is unique/);
    large.delete('b');
  },
  'a duplicate while its index is dropped'({ large }) {
    large.dropIndex('mail');
    large.set('c', { mail: 'a' }).delete('a');
    return large.addIndex('mail', UNIQUE);
  },
  clear(s) {
    for (const table of [s.users, s.seen, s.large]) table.clear();
    s.large.set('z', { mail: 'a' });
  },
  'index changes'({ large }) {
    large.dropIndex('mail');
    large.addIndex('cents', 'cents');
    large.setSorted(true);
    return [...large.range({ index: 'cents' })].length;
  },
  getOrInsert({ config, users }) {
    users.getOrInsert('ann', {}).tags.push('known');
    users.getOrInsert('cy', { tags: [] }).tags.push('added');
    config.names.getOrInsert(2, []).push('two');
  },
  getOrInsertComputed({ users }) {
    users.getOrInsertComputed('cy', (id) => ({ id, size: users.set('cy', 0).size })).size++;
    return users.getOrInsertComputed('ann', () => expect.unreachable());
  },
  'the key -0 in getOrInsertComputed': (s) => s.users.getOrInsertComputed(-0, (id) => ({ id })),
  'getOrInsert in an update'({ history }) {
    history.set('all', new Map()).update('all', (all) => void all.getOrInsert(1, []).push(2));
  },
  'the methods that combine and compare Sets'(s) {
    const names = ['union', 'intersection', 'difference', 'symmetricDifference'];
    names.push('isSubsetOf', 'isSupersetOf', 'isDisjointFrom');
    const other = new Set(['y', 'z', 'ann', 'a']);
    const tables = [s.seen.add('y'), s.users, s.large];
    const results = names.flatMap((name) => [
      s.seen[name](other),
      ...tables.map((table) => other[name](table)),
    ]);
    s.seen = s.seen.union(other);
    return results;
  },
  'the helpers of iterators'({ large, list, seen, users }) {
    for (const row of list.values().drop(1)) row.n++;
    const bob = users.values().find(({ id }) => id === 'bob');
    bob.tags.push('found');
    const all = [users.keys(), seen.values(), large.values(), large.range({ index: 'mail' })];
    return all.map((iterator) => iterator.take(1).toArray());
  },
  'Map.groupBy and Object.groupBy'(s) {
    s.byLength = Map.groupBy(s.users.keys(), (id: string) => id.length);
    s.byName = Object.groupBy(['__proto__', ...s.users.keys()], (id) => id);
  },
  'setFromHex and setFromBase64'({ config }) {
    return [config.bytes.setFromHex('ff'), config.bytes.subarray(1).setFromBase64('7g==')];
  },
  'a write during disposal'({ large, users }) {
    using stack = new DisposableStack();
    stack.defer(() => users.delete('bob'));
    return [stack.use(users.keys()).next(), stack.use(large.keys()).next()];
  },
  'a row that is 500 levels deep': (s) => void s.list.push(nested(500)),
};

const REFUSED: readonly (readonly [Command, string])[] = [
  [(s) => s.seen.add({}), 'state.seen cannot have an object as a key or member; use a string'],
  [(s) => s.users.set({}, 1), 'state.users cannot have an object as a key'],
  [(s) => Reflect.set(s, 'x', new Set([{}])), 'state.x cannot have an object as a key'],
  [(s) => Reflect.set(s, Symbol('field'), 1), 'state cannot have a symbol as a key'],
  [
    (s) => Reflect.set(s, 'current', s.users.get('ann')),
    'state.users.get("ann") and state.current hold the same object; store a copy, or its key',
  ],
  [
    (s) => Reflect.set(s.users.get('bob'), 'tags', s.users.get('ann').tags),
    'state.users.get("ann") and state.users.get("bob") hold the same object',
  ],
  [(s) => s.list.push(ROLES, ROLES), 'state.list[4] and state.list[3] hold the same object'],
  [(s) => Reflect.set(s, 'x', s.users), 'state.x and state.users hold the same object'],
  [(s) => s.list.push(s.users), 'state.users and state.list[3] hold the same object'],
  [
    (s) => delete s.large && delete s.history && Reflect.set(s.config, 'state', s),
    'state.config and state hold the same object',
  ],
  [
    (s) => s.list.push({ inner: new LargeMap() }),
    'state.list[3].inner is a LargeMap, which can only be the state or a top-level field',
  ],
  [(s) => s.large.set('c', {}), 'result is a LargeMap'],
  [(s) => s.large.delete('a') && (() => 1), 'result is a function, which cannot be encoded; use'],
  [
    (s) => Reflect.set(s.users.get('ann'), 'url', new URL('http://localhost')),
    'state.users.get("ann").url is an instance of URL, which cannot be encoded; use plain objects',
  ],
  [(s) => Reflect.set(s, 'x', new (class Mine extends Map {})()), 'state.x is an instance of Mine'],
  [(s) => Reflect.setPrototypeOf(s.list[0], URL.prototype), 'state.list[0] is an instance of URL'],
  [(s) => Reflect.set(s.config, Symbol('a'), 1), 'state.config cannot have a symbol as a key'],
  [
    (s) => Reflect.defineProperty(s.config, 'x', { get: () => 1, enumerable: true }),
    'state.config.x is a getter or a setter',
  ],
  [
    (s) => Reflect.defineProperty(s.config, 'x', { value: 1 }),
    'state.config.x is a property that is not enumerable',
  ],
  [
    (s) => s.list.push({ at: Temporal.Now.instant() }),
    'state.list[3].at is an instance of Instant, which cannot be encoded; use its toString(), ' +
      'and read that text with Temporal.Instant.from',
  ],
  [
    () => Temporal.Duration.from({ days: 1 }),
    'result is an instance of Duration, which cannot be encoded; use its toString()',
  ],
  [
    (s) => s.list.push(new Float16Array(1)),
    'state.list[3] is an instance of Float16Array, which cannot be encoded; use a Float32Array',
  ],
  [(s) => s.users.keys().map(String), 'result is an iterator'],
  [
    (s) => Reflect.set(s, 'x', Map.groupBy(s.list, Boolean)),
    'state.list[0] and state.x.get(true) hold the same object',
  ],
  [(s) => s.list.push(nested(501)), 'is nested more than 500 levels deep; flatten it'],
  [sloppy('s.users.cy = {}'), 'state.users cannot have the property "cy"; use its methods'],
  [sloppy('s.large.cy = {}'), 'state.large cannot have the property "cy"'],
  [sloppy('s.config.names.cy = {}'), 'state.config.names has the property "cy" besides'],
  [sloppy('s.list[9] = 1'), 'state.list is a top-level array, which cannot have holes'],
  [sloppy('s.list[4e9] = 1'), 'state.list is a top-level array'],
  [sloppy('s.list.name = 1'), 'state.list is a top-level array'],
  [sloppy('delete s.list[0]'), 'state.list is a top-level array'],
  [sloppy('s.x = new Array(2)'), 'state.x is a top-level array'],
  [(s) => Object.freeze(s.list), 'state.list cannot be frozen'],
  [(s) => Object.defineProperty(s, 'x', { value: 1 }), 'state cannot be frozen'],
];

describe('a command', () => {
  test.each(Object.entries(WORKS))('works with %s', (_, command) => {
    const [plain, leader] = [create(), create()];
    const expected = command(plain);
    const { recording, result } = record(leader, command);
    expect(result).toEqual(expected);
    expect(textOf(leader)).toBe(textOf(create()));
    if (recording !== undefined) applyRows(leader, recording.bytes);
    expect(textOf(leader)).toBe(textOf(withCopiesOfViews(plain)));
  });

  test.each(REFUSED.map(([command, text]) => [text, command] as const))(
    'is refused: %s',
    (text, command) => {
      const state = create();
      const run = () => record(state, (s) => s.large.delete('b') && command(s));
      expect(run).toThrow(text);
      expect(run).toThrow(RowError);
      expect(run).toThrow(expect.objectContaining({ code: 'ERR_COMMAND_ENCODING' }));
      expect(textOf(state)).toBe(textOf(create()));
    },
  );

  test.each([
    [(s) => s.large.update('a', (row) => row.cents--) && s.large.set('c', { mail: 'b' }), /unique/],
    [(s) => s.large.set('c', { inner: new LargeMap() }), /get\("c"\).inner is an instance of/],
    [(s) => structuredClone(s.users), /cannot copy state\.users, .* new Map\(map\)/],
    [(s) => structuredClone(s.list), /cannot copy state\.list, .*\[\.\.\.array\]/],
    [(s) => structuredClone(s), /cannot copy state, .*Clone the rows/],
    [(s) => structuredClone(s.large.get('a')), /row of a LargeMap\. Copy that row with a spread/],
    [(s) => s.users.getOrInsert('cy', {}).tags.push(1), /reading 'push'/],
    [(s) => s.large.set('c', { at: Temporal.Now.instant() }), /at is an instance of Instant/],
    [(s) => s.history.set('m', new Map()).get('m').getOrInsert(1, 1), /a read-only copy/],
    [(s) => Map.prototype.set.call(s.users, 'ann', 1), /method of its prototype/],
  ])('that throws changes nothing: %s', (command, pattern) => {
    const state = create();
    expect(() => record(state, command)).toThrow(pattern);
    expect(textOf(state)).toBe(textOf(create()));
  });

  test('that only reads, or stores what was there, has no recording', () => {
    const reads = (s) => {
      s.config = Object.assign(s.config, { at: s.config.at });
      s.seen.add('x');
      s.large.addIndex('mail', UNIQUE);
      expect(() => s.large.set('c', { mail: 'a' })).toThrow(/is unique/);
      return [s.large.delete('none'), s.list.splice(1, 0), s.users];
    };
    expect(record(create(), reads).recording).toBeUndefined();
  });

  test('keeps no reference to its input, a constant or a row', () => {
    const [state, input] = [create(), { tags: ['given'] }];
    const pending = new PendingState(state);
    const run = (command) => pending.record(command, () => 999);
    let kept: Untyped;
    run((s) => {
      kept = s.users.set('cy', input).get('ann');
      kept.tags.push('stored');
    });
    for (const { tags } of [input, kept]) tags.push('lost');
    run(({ users }) => {
      expect([users.get('cy').tags, users.get('ann').tags]).toEqual([['given'], ['new', 'stored']]);
    });
  });

  test.each([
    ['users', (users) => users.get('ann')],
    ['list', (list) => list.push(1)],
    ['seen', (seen) => [...seen]],
    ['large', (large) => large.set('c', {})],
    ['history', (history) => history.get('first')],
  ])('cannot use state.%s afterwards', (field, use) => {
    let kept: unknown;
    record(create(), (s) => {
      kept = s[field];
    });
    expect(() => use(kept)).toThrow(`state.${field} was used after its command or query had ended`);
  });

  test.each([
    ['a Map', () => new Map([[1, { n: 1 }]]), (map) => map.get(1).n++],
    ['a Set', () => new Set([1]), (set) => set.add(2).delete(1)],
    ['an array', () => [{ n: 1 }], (list) => list.unshift(list[0].n++)],
    ['a LargeMap', () => new LargeMap([['a', 1]]), (map) => map.set('b', 2).size],
    ['a dictionary', () => Object.create(null), (s) => Reflect.set(s, '__proto__', s.toString)],
    ['a number', () => 1, (n) => n + 1],
  ])('changes a state that is %s', (_, make, command) => {
    const plain = make();
    command(plain);
    expect(inspect(commit(make(), command))).toBe(inspect(plain));
  });

  test('copies the objects of another realm', () => {
    const source = `{ map: new Map([[1, { at: new Date(0) }]]), set: new Set(), list: [[1]],
      row: { bytes: Uint8Array.of(1) } }`;
    const command = (s) => {
      s.map.get(1).at.setTime(5);
      s.set.add(s.list[0].push(2));
      s.row.bytes[0] = 7;
      Object.assign(s, foreign('{ added: new Map([[1, { list: [new Set([1])] }]]) }'));
    };
    const [state, plain] = [foreign(source), foreign(source)];
    expect([...checkRows(state)]).toEqual([]);
    const { recording } = record(state, command);
    expect(textOf(state)).toBe(textOf(plain));
    applyRows(state, recording?.bytes as Uint8Array);
    command(plain);
    expect(textOf(state)).toBe(textOf(plain));
  });
});

test('console.log shows the rows of a LargeMap as plain data', () => {
  const text = "LargeMap(1) { 'first' => { tags: [ 'old' ] } }";
  expect(inspect(create().history)).toBe(text);
  expect(record(create(), ({ history }) => inspect(history)).result).toBe(text);
});

describe('a query', () => {
  test.each([
    ['s.seen.add("y")', 'state.seen'],
    ['s.users.delete("ann")', 'state.users'],
    ['s.list.sort((one, other) => other.n - one.n)', 'state.list'],
    ['s.users.getOrInsert("cy", 1)', 'state.users'],
    ['s.users.getOrInsertComputed("cy", () => 1)', 'state.users'],
    ['s.list.shift()', 'state.list'],
    ['s.large.update("a", (row) => row.cents++)', 'state.large'],
    ['s.large.dropIndex("mail")', 'state.large'],
    ['s.history.clear()', 'state.history'],
    ['s.count = 1', 'state'],
    ['delete s.list', 'state'],
  ])('is refused at %s', (body, path) => {
    const state = create();
    expect(() => readOnly(state, sloppy(body))).toThrow(`a query cannot change ${path};`);
    expect(textOf(state)).toBe(textOf(create()));
  });

  test('changes only its copies of rows', () => {
    const state = create();
    const body = `s.users.get('ann').tags.push(1); s.list[0].n = 7; s.config.at.setTime(1);
      s.config.bytes[0] = 9; s.config.names.clear(); return s.list[0].n`;
    expect(readOnly(state, sloppy(body))).toBe(7);
    expect(textOf(state)).toBe(textOf(create()));
    expect(Object.isFrozen(state.config)).toBe(false);
  });
});

describe('checkRows', () => {
  const row = { n: 1 };
  const list: unknown[] = [];
  test.each([
    [{ a: new Map([[1, row]]), b: [[row]] }, 'state.b[0] and state.a.get(1) hold the same object'],
    [{ a: list, b: list }, 'state.b and state.a hold the same object'],
    [{ a: Array(2).fill(Object.freeze({ row })) }, 'state.a[1] and state.a[0] hold the same'],
    [{ a: { maps: [new LargeMap()] } }, 'state.a.maps[0] is a LargeMap, which can only be'],
    [{ a: [{ b: /x/ }] }, 'state.a[0].b is an instance of RegExp, which cannot be encoded; use'],
    [{ a: new Set([{}]) }, 'state.a cannot have an object as a key'],
    [{ a: new Array(2) }, 'state.a is a top-level array, which cannot have holes'],
    [{ a: Object.assign(new Map(), { b: 1 }) }, 'state.a cannot have the property "b"'],
    [{ a: nested(502) }, 'state.a.next is nested more than 500 levels deep'],
    [{ [Symbol('a')]: 1 }, 'state[Symbol(a)] has a symbol as its key'],
    [Object.defineProperty({}, 'a', { get: () => 1 }), 'state.a is a getter'],
    [Object.freeze({ a: 1 }), 'cannot be frozen'],
    [new Date(0), 'state must be a plain object'],
  ])('refuses state %#', (state, text) => {
    expect(() => [...checkRows(state)]).toThrow(text);
    expect(() => [...checkRows(state)]).toThrow(RowError);
  });

  test('gives each row and table its own copy of a Date or a frozen object', () => {
    const at = new Date(0);
    const fromMap = new LargeMap([['k', ['kept']]]).get('k');
    const users = new Map([1, 2].map((id) => [id, { at, roles: FROZEN }]));
    const state = { at, users, a: FROZEN, b: FROZEN, fromMap, deep: nested(500) };
    const expected = textOf({ ...state, fromMap: ['kept'] });
    for (const _ of checkRows(state));
    expect(textOf(state)).toBe(expected);
    // A snapshot keeps objects shared, but not frozen.
    for (const _ of checkRows(structuredClone(state)));
    expect(new Set([state.at, ...[...users.values()].map((user) => user.at)]).size).toBe(3);
    commit(state, (s) => s.a.push('more') && s.fromMap.push('more'));
    expect([state.a, state.b, state.fromMap?.length]).toEqual([['user', 'more'], ['user'], 2]);
  });

  test('yields within a table and within a row', () => {
    const numbers = Array.from({ length: 50_000 }, (_, n) => n);
    expect([...checkRows({ numbers })].length).toBeGreaterThan(4);
    expect([...checkRows({ row: { numbers } })].length).toBeGreaterThan(2);
  });
});
