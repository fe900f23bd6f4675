// Walks over tables keep their rows by position, and copy small rows without a Map. Each case must
// give the result and the state that it gives on plain data.
// biome-ignore-all lint/suspicious/noAssignInExpressions: users write commands like these.
import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import {
  applyRows,
  copyOf,
  PendingState,
  readOnly,
} from '../../../../src/machines/recorder/index.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import { recordStep } from '../../../support/defined/record-step.ts';

type Command = (state: Untyped) => unknown;

const times = (length: number, make) => Array.from({ length }, (_, n) => make(n));
const row = (n: number) => ({ n, tags: [{ n }] });
const textOf = (value: unknown) => inspect(value, { depth: 9, maxArrayLength: null });

/** The first and the last object of `wide` are one, with too many between them for a search. */
function oddRow() {
  const [shared, wide] = [{ n: 0 }, times(40, row)];
  const odd: Untyped = {
    left: shared,
    right: [shared],
    wide: [...wide, wide[0], wide[39]],
    holes: Object.assign(new Array(3), { 1: { n: 1 } }),
    named: Object.assign(new Array(2), { 0: 'first', extra: { n: 2 } }),
    names: new Map([[shared, new Set([shared])]]),
  };
  odd.self = odd;
  return odd;
}

const create = (): Untyped => ({
  map: new Map(times(6, (n) => [`k${n}`, row(n)])),
  list: times(6, row),
  odd: new Map([['odd', oddRow()]]),
});

function record(state, command: Command) {
  const pending = new PendingState(state);
  let result: unknown;
  try {
    const recording = recordStep(pending, (draft) => (result = copyOf(command(draft), 'result')));
    return { result, recording };
  } finally {
    pending.drop();
  }
}

const odd = (s) => [...s.odd.values()][0];
const seenBy = (walk: (visit) => unknown, change: (at: number) => unknown = () => undefined) => {
  const seen: unknown[] = [];
  const result = walk((item, at, list) => {
    seen.push([item?.n, at, list.length]);
    change(at);
    return item?.n === 4;
  });
  return [seen, result];
};
const ARRAY_METHODS = ['find', 'findIndex', 'filter', 'map', 'forEach', 'some', 'every'];

const READS: Record<string, Command> = {
  'a row keeps its cycles, shared objects, holes and Maps'(s) {
    const { left, names, right, self, wide } = odd(s);
    const shared = [self === odd(s), left === right[0], names.get(left).has(left)];
    return [shared, wide[0] === wide[40], wide[39] === wide[41], odd(s)];
  },
  'structuredClone takes a walked row': (s) =>
    [[...s.map.values()], [...s.list], odd(s)].map((rows) => structuredClone(rows)),
  'get returns the copy of the walk'({ map }) {
    const before = map.get('k3');
    const walked = [...map.values()];
    return [before === walked[3], [...map].map(([key], at) => map.get(key) === walked[at])];
  },
  'two walks at once share their copies'({ map }) {
    const [one, other] = [map.values(), map.values()];
    const first = [one.next().value, one.next().value];
    const second = [...other];
    return [...first, ...one].map((item, at) => item === second[at]);
  },
  'a walk over the rows follows one over the keys': ({ map }) => [[...map.keys()], [...map]],
  'a walk meets the rows that were read before'({ list }) {
    const read = [list[4], list[1], list[2]];
    return list.map((item) => read.indexOf(item));
  },
  'callbacks get their `this`': ({ list }) =>
    ARRAY_METHODS.map((name) =>
      list[name](function (this: number, item) {
        return item.n === this;
      }, 2),
    ),
  'reduce works with and without a first value': ({ list }) => [
    list.reduce((sum, item, at, all) => sum + item.n * at + all.length, 0),
    list.reduce((sum) => sum, undefined),
    list.reduce((best, item) => (item.n === 3 ? item : best)),
  ],
  'the methods can be borrowed, and refuse a callback that is none': ({ list, map }) => [
    list.map.call([1, 2], (n) => 2 * n),
    list.reduce.call([1, 2], (sum, n) => sum + n, 0),
    [...list.values.call(['a'])],
    list.find.call(map, () => true),
    [...ARRAY_METHODS, 'reduce'].map((name) => expect(() => list[name](1, 0)).toThrow(TypeError))
      .length,
  ],
};

const WRITES: Record<string, Command> = {
  'a change in a shared object': (s) => odd(s).right[0].n++,
  'a change in the last object of a wide row': (s) => odd(s).wide[39].tags[0].n++,
  'a hole gets the value undefined': (s) => (odd(s).holes[0] = undefined),
  'an array loses its named property and its hole'(s) {
    delete odd(s).named.extra;
    odd(s).named[1] = undefined;
  },
  'an equal object replaces a shared one': (s) => (odd(s).left = { n: 0 }),
  'a field moves to the end'({ list }) {
    for (const item of list) if (delete item.n) item.n = item.tags[0].n;
  },
  'a walk deletes, reads and writes rows'({ map }) {
    const same: boolean[] = [];
    for (const [key, item] of map) {
      item.n += 10;
      if (key === 'k1') map.delete('k0') && map.delete('k2');
      if (key === 'k3') map.set('k5', row(50)).set('k0', row(60));
      same.push(map.get(key) === item);
    }
    return same;
  },
  'a walked row is changed and deleted, and its key is set again'({ map }) {
    for (const item of map.values()) item.n++;
    map.delete('k2');
    map.set('k2', row(9));
  },
  'a walked row is changed before the table is cleared'({ map }) {
    for (const item of map.values()) item.n++;
    map.clear();
  },
  'a table is rebuilt from its walk'(s) {
    s.map = new Map([...s.map].filter(([, item]) => item.n !== 1 && (item.n !== 3 || ++item.n)));
  },
  'an iterator that has ended stays at its end'({ list, map }) {
    const ended = [list.values(), map.values()];
    const counts = ended.map((rows) => [...rows].length);
    list.push(row(6));
    map.set('k6', row(6));
    return [counts, ended.map((rows) => rows.next())];
  },
  'for-of follows an array that shifts and grows'({ list }) {
    const seen: number[] = [];
    for (const item of list) if (seen.push(item.n++) < 3) list.push(list.shift(), row(9));
    return seen;
  },
};
for (const name of ARRAY_METHODS) {
  const walkOf = (list) => (visit) =>
    list[name](name === 'every' ? (...all) => !visit(...all) : visit);
  WRITES[`${name} meets a hole`] = ({ list }) => {
    delete list[1];
    return [seenBy(walkOf(list)), (list[1] = null)];
  };
  WRITES[`${name} shortens the array`] = ({ list }) => seenBy(walkOf(list), () => list.pop());
  WRITES[`${name} extends the array`] = ({ list }) =>
    seenBy(walkOf(list), (at) => list.unshift(row(at + 10)));
}

describe('a command does what it does on plain data', () => {
  test.each(Object.entries({ ...READS, ...WRITES }))('%s', (name, command) => {
    const [plain, stored] = [create(), create()];
    const { recording, result } = record(stored, command);
    expect(textOf(stored)).toBe(textOf(create()));
    expect(textOf(result)).toBe(textOf(command(plain)));
    expect(recording === undefined).toBe(name in READS);
    if (recording !== undefined) applyRows(stored, recording.bytes);
    expect(textOf(stored)).toBe(textOf(plain));
  });
});

describe('a query', () => {
  test.each(Object.entries(READS))('%s', (_, query) => {
    const result = readOnly(create(), (state) => copyOf(query(state), 'result'));
    expect(textOf(result)).toBe(textOf(query(create())));
  });

  test('changes only its own copies of the rows that it walks', () => {
    const stored = create();
    readOnly(stored, (s: Untyped) => {
      for (const item of [...s.map.values(), ...odd(s).wide]) item.tags[0].n++;
      for (const name of ARRAY_METHODS) s.list[name]((item) => void item.tags.push(1));
      odd(s).named.extra.n++;
      odd(s).names.clear();
    });
    expect(textOf(stored)).toBe(textOf(create()));
  });
});

describe('a command is refused', () => {
  const hidden = (item) => Object.defineProperty(item, 'hidden', { value: 1 });
  const symbol = (item) => Object.assign(item, { [Symbol('key')]: 1 });
  const parts = { row: (item) => item, 'nested object': (item) => item.tags[0] };

  describe.each(['map', 'list'])('after a walk over the %s', (field) => {
    const third = (s) => [...s[field].values()][2];

    test.each(Object.entries(parts))('if a %s has got a hidden or symbol property', (_, part) => {
      expect(() => record(create(), (s) => void hidden(part(third(s))))).toThrow('not enumerable');
      expect(() => record(create(), (s) => void symbol(part(third(s))))).toThrow('has a symbol');
    });

    test('if a nested array has got a symbol property', () => {
      expect(() => record(create(), (s) => void symbol(third(s).tags))).toThrow('has a symbol');
    });

    test.each(Object.entries(parts))('if a new row holds an unchanged %s', (_, part) => {
      const share = (s) => void s.odd.set('new', { held: part(third(s)) });
      expect(() => record(create(), share)).toThrow(field === 'map' ? /\.get\(.k2.\)/ : '.list[2]');
    });
  });
});

test('an iterator of a command that has ended is refused', () => {
  let kept: Untyped;
  record(create(), (s) => void (kept = [s.map.values(), s.list.values()]));
  for (const rows of kept)
    expect(() => rows.next()).toThrow('after its command or query had ended');
});

test('a field on the prototype of all objects is neither copied nor a change', () => {
  const stored = create();
  const walk = (s) => [...s.map.values()].some((item) => Object.hasOwn(item, 'added'));
  Object.assign(Object.prototype, { added: {} });
  let outcome: unknown;
  try {
    outcome = record(stored, walk);
  } finally {
    Reflect.deleteProperty(Object.prototype, 'added');
  }
  expect(outcome).toEqual({ result: false, recording: undefined });
});
