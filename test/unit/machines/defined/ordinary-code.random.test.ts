// Runs ordinary JavaScript on the drafts of a leader and on plain data. The results, the leader's
// uncommitted state and a follower's state must all equal those of the plain data.
// biome-ignore-all lint/suspicious/noAssignInExpressions: users write commands like these.
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  applyRows,
  copyOf,
  PendingState,
  readOnly,
} from '../../../../src/machines/recorder/index.ts';
import { recordStep } from '../../../support/defined/record-step.ts';
import { howMany } from '../../../support/how-many.ts';

const KEYS = ['a', 'b', 'c', 'd', '0', '7', '10', '-1', '1.5', '4294967295', '', 'length'];
const INHERITED = ['constructor', 'toString', '__proto__'];
const user = (n) => ({ n, tags: [n] });
const create = () => ({
  users: { b: user(1), 7: user(2), a: user(3), c: { n: 4 } },
  counts: Object.assign(Object.create(null), { d: 1 }),
  game: { players: [user(1), user(2)], current: null },
  rows: [1, 2, 3, 4, 5, 6].map(user),
  numbers: [1, 2, 1, 0, -0, 3, 2],
  map: new Map(KEYS.map((key, n) => [key, user(n)])),
  set: new Set(KEYS),
});
const own = (object, key) => (Object.hasOwn(object, key) ? object[key] : undefined);
const without = (object, key) => Object.entries(object).filter(([other]) => other !== key);

/** Each gets the state, a key and a number. */
const COMMANDS = {
  // On plain data, an assignment to `__proto__` would replace the prototype.
  assign: (s, k, n) => k !== '__proto__' && (s.users[k] = user(n)),
  assignPrimitive: (s, k, n) => k !== '__proto__' && (s.users[k] = n % 2 ? n : undefined),
  changeRow: (s, k, n) => own(s.users, k)?.tags?.push(n),
  delete: (s, k) => delete s.users[k],
  moveToEnd(s, k) {
    const row = own(s.users, k);
    if (delete s.users[k] && k !== '__proto__') s.users[k] = row;
  },
  count: (s, k) => (s.counts[k] = (s.counts[k] ?? 0) + 1),
  has: (s, k) => [k !== '__proto__' && k in s.users, Object.hasOwn(s.users, k), k in s.counts],
  inherited: (s) => [typeof s.users.constructor, typeof s.counts.valueOf],
  keys: (s) => [Object.keys(s.users), Object.getOwnPropertyNames(s.counts)],
  values: (s) => Object.values(s.users).map((row) => row?.tags && ++row.n),
  entries: (s) => Object.entries(s.users),
  forIn(s, k) {
    const seen = [];
    for (const key in s.users) seen.push(key, delete s.users[k]);
    return seen;
  },
  json: (s) => JSON.stringify([s.users, s.counts, s.game]),
  identity: (s, k) => own(s.users, k) === own({ ...s.users }, k),
  objectAssign: (s, _, n) => void Object.assign(s.users, { d: user(n), 10: user(n) }),
  spreadLast: (s, k, n) => void (s.users = { ...s.users, [k]: user(n) }),
  spreadFirst: (s, k, n) => void (s.users = { [k]: user(n), ...s.users }),
  rest(s, k) {
    const { [k]: _, ...rest } = s.users;
    s.users = rest;
  },
  filterKeys: (s, k) => void (s.users = Object.fromEntries(without(s.users, k))),
  reverseKeys: (s) => void (s.users = Object.fromEntries(Object.entries(s.users).reverse())),
  writeThenReplace(s, k, n) {
    s.users.a = user(n);
    delete s.users.b;
    s.users = Object.fromEntries(without(s.users, k));
    s.users.c = user(n);
  },
  empty: (s) => void (s.users = {}),
  swap: (s) => void ([s.users, s.spare] = [s.spare ?? {}, s.users]),
  throughJson: (s) => void (s.users = JSON.parse(JSON.stringify(s.users))),
  clone(s, _, n) {
    const before = structuredClone(s.users);
    s.users.d = user(n);
    return before;
  },
  share: (s, _, n) => void (s.game.current = s.game.players[n % 2]),
  shareInCopy: (s, _, n) => void (s.game = { ...s.game, current: s.game.players[n % 2] }),
  part: (s) => void (s.game.current = null),
  writeShared: (s) => s.game.current && s.game.current.n++,
  filter: (s, _, n) => void (s.rows = s.rows.filter((row) => row.n % 3 !== n % 3)),
  filterAndChange: (s, _, n) => void (s.rows = s.rows.filter((row) => ++row.n % 4 !== n % 4)),
  append: (s, _, n) => void (s.rows = [...s.rows, user(n), user(n + 1)]),
  prepend: (s, _, n) => void (s.rows = [user(n), ...s.rows].slice(0, 8)),
  map: (s, _, n) => void (s.rows = s.rows.map((row) => (row.n % 2 ? user(n) : row))),
  flatMap: (s, _, n) => void (s.rows = s.rows.flatMap((r, at) => [[], r, [user(n), r]][at % 3])),
  sort: (s) => void (s.rows = [...s.rows].sort((a, b) => a.n - b.n)),
  sortInPlace: (s, _, n) => s.rows.push(user(n)) && s.rows.sort((a, b) => a.n - b.n)[0].n++,
  sortThenSplice: (s, _, n) => s.rows.sort((a, b) => b.n - a.n).splice(n % 3, 1, user(n)),
  sortNumbers: (s, _, n) => s.numbers.unshift(n % 4) && s.numbers.sort().pop(),
  toFront: (s, _, n) => void (s.rows = [...s.rows.splice(n % 6, 1), ...s.rows]),
  shiftThenFilter(s, _, n) {
    s.rows.shift();
    s.rows.push(user(n));
    s.rows[0] = user(n + 1);
    s.rows = s.rows.filter((row) => row.n !== 4);
  },
  splices: (s, _, n) => [s.rows.splice(n % 3, 1), s.rows.splice(n % 5, 1), s.rows.pop()],
  filterNumbers: (s, _, n) => void (s.numbers = s.numbers.filter((_, at) => at % 3 !== n % 3)),
  addNumbers: (s, _, n) => void (s.numbers = [n % 3, -0, ...s.numbers, 0].slice(0, 12)),
  reverseNumbers: (s) => void (s.numbers = [...s.numbers].reverse()),
  filterMap: (s, k) => void (s.map = new Map([...s.map].filter(([key]) => key !== k))),
  extendMap: (s, k, n) => void (s.map = new Map([[k, user(n)], ...s.map, ['a', user(n)]])),
  toggle: (s, k) => void (s.set = new Set([...s.set, k].filter((it) => it !== k || !s.set.has(k)))),
};

const textOf = (value) => inspect(value, { depth: 9 });
const viewOf = (s) => [textOf(copyOf(s, 'state')), s.game.players.indexOf(s.game.current)];

function record(pending: PendingState, command) {
  let result: unknown;
  const run = (state) => (result = copyOf(command(state), 'result'));
  return { bytes: recordStep(pending, run)?.bytes, result };
}

const call = fc.tuple(
  fc.constantFrom(...Object.keys(COMMANDS)),
  fc.constantFrom(...KEYS, ...INHERITED),
  fc.nat(9),
);
const turns = fc.array(fc.array(call, { maxLength: 6 }), { minLength: 3, maxLength: 6 });

test('ordinary code gives the results and the state that it gives on plain data', async () => {
  const property = fc.property(turns, (turns) => {
    const [plain, stored] = [create(), create()];
    for (const calls of turns) {
      const pending = new PendingState(stored);
      const logged = calls.map(([name, key, n]) => {
        const command = (state) => COMMANDS[name](state, key, n);
        const { bytes, result } = record(pending, command);
        expect(textOf(result), name).toBe(textOf(command(plain)));
        return bytes;
      });
      expect(record(pending, viewOf)).toEqual({ bytes: undefined, result: viewOf(plain) });
      pending.drop();
      for (const bytes of logged) if (bytes !== undefined) applyRows(stored, bytes);
      expect(readOnly(stored, viewOf)).toEqual(viewOf(plain));
    }
  });
  await fc.assert(property, { numRuns: howMany(120, 20_000) });
});
