// The limits and the format of the recorder, and what it takes to undo a write to a LargeMap.
import { createHash } from 'node:crypto';
import { LargeMap } from 'coxswain';
import { describe, expect, test, vi } from 'vitest';
import { withIndexScope } from '../../../../src/machines/index.ts';
import { decodeChanges } from '../../../../src/machines/recorder/change-format.ts';
import {
  applyRows,
  PendingState,
  readOnly,
  StateDamaged,
} from '../../../../src/machines/recorder/index.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import { contentsOf, marksOf } from '../../../support/defined/row-programs.ts';

const room = () => 2 ** 20;
const UNIQUE = { fields: ['n'], unique: true };
const rows = (length): Untyped[] => Array.from({ length }, (_, n) => [`k${n}`, { n }]);
const storeOf = (map): Untyped => LargeMap.storeOf(map);
/** A hash, because the difference of two long texts takes minutes to print. */
const exactly = (state) =>
  createHash('sha256').update(contentsOf(state)).update(marksOf(state)).digest('hex');

function record(state, command): Untyped {
  const pending = new PendingState(state);
  try {
    return pending.record(command, room);
  } finally {
    pending.drop();
  }
}

/** A map whose changes are tracked, as after a snapshot. */
function tracked(length, options?) {
  const large = new LargeMap<Untyped>(rows(length), options);
  storeOf(large).rebase({}, 0);
  return { large };
}

describe('the limits', () => {
  const tooLarge = (text) =>
    expect.objectContaining({
      code: 'ERR_COMMAND_TOO_LARGE',
      message: expect.stringMatching(text),
    });

  test('a command reads 100,000 rows, and a query any number', () => {
    const state = { map: new Map(rows(100_001)) };
    const count = (s) => [...s.map.values()].length;
    expect(() => record(state, count)).toThrow(tooLarge(/100000 rows, the last in state.map;/));
    expect(readOnly(state, count)).toBe(100_001);
    state.map.delete('k0');
    expect(record(state, count)).toBeUndefined();
  });

  test('the changes may take exactly the room that is left at the end', () => {
    const run = (last) => {
      let left = 999;
      const command = (s) => {
        s.text = 'abc';
        left = last;
      };
      return new PendingState({}).record(command, () => left);
    };
    expect(run(12)?.bytes.length).toBe(12);
    expect(() => run(11)).toThrow(tooLarge(/more than the 11 bytes .* the last in state.text;/));
  });

  test('an endless loop of writes to a LargeMap ends at the limit', () => {
    // With a unique index, each write is made at once, and has to be undone.
    const state = tracked(9, { sorted: true, indexes: { n: UNIQUE } });
    const before = exactly(state);
    const command = ({ large }) => {
      for (let n = 0; ; n++) large.set(`k${n}`, 'x'.repeat(999));
    };
    expect(() => record(state, command)).toThrow(tooLarge(/the last in state.large;/));
    expect(exactly(state)).toBe(before);
  });
});

describe('the cost', () => {
  test('changes at the ends of an array touch only those rows', () => {
    let touched = 0;
    const count = (items, key) => ++touched && items[key];
    const list = new Proxy(rows(100_000), { get: count });
    const pending = new PendingState({ list });
    const rotate = (s) => {
      for (let left = 3; left > 0; left--) s.list.push(s.list.shift());
      s.list.unshift(s.list.pop());
    };
    for (let left = 2; left > 0; left--) {
      const { bytes } = pending.record(rotate, room) as Untyped;
      const kinds = decodeChanges(bytes).map(({ kind }) => kind);
      expect(kinds).toEqual(['splice', 'splice', 'splice', 'put', 'put', 'put']);
    }
    expect(touched).toBeLessThan(100);
  });

  test('deleting the first key of a Map again and again is linear', () => {
    const has = vi.spyOn(Set.prototype, 'has');
    record({ map: new Map(rows(2000)) }, ({ map }) => {
      while (map.size > 0) map.delete(map.keys().next().value);
    });
    const { length } = has.mock.calls;
    has.mockRestore();
    expect(length).toBeLessThan(20_000);
  });
});

test('the format stays as it was released', () => {
  const create = () => ({
    map: new Map(rows(1)),
    list: [1, 2],
    large: new LargeMap<Untyped>([['a', 1]], { sorted: true }),
  });
  const command = (s) => {
    s.map.clear();
    s.map.set(5n, { at: new Date(1) });
    s.list.shift();
    s.large.set('b', { n: 1 }).delete('a');
    s.large.setSorted(false);
    s.large.addIndex('n', UNIQUE);
    s.set = new Set(['x']);
  };
  const hex =
    '0006036d617003010801350f0109026174123ff00000000000000006046c69737404040004010400' +
    '0006056c61726765090106000000120601620f0109016e0401e8ca720ce7857f6007000000030601' +
    '61080c0306016e0c0106016e03000105060373657404020006037365740106017800';
  expect(Buffer.from(record(create(), command).bytes).toString('hex')).toBe(hex);
  const [plain, follower] = [create(), create()];
  command(plain);
  const bytes = new Uint8Array(Buffer.from(hex, 'hex'));
  applyRows(follower, bytes);
  expect(contentsOf(follower)).toBe(contentsOf(plain));
  expect(() => decodeChanges(bytes.subarray(0, 60))).toThrow(/truncated/);
  expect(() => decodeChanges(Buffer.of(99))).toThrow(/unknown kind 99/);
  expect(() => applyRows({ map: [] }, bytes)).toThrow('"clear" does not fit state.map');
});

test('names that share a place in the cache of the decoder stay apart', () => {
  const names = ['', 'Ã©', 'é', ...rows(999).map(([key]) => key)];
  const create = () => Object.fromEntries(names.map((name) => [name, name]));
  const { bytes } = record({}, (s) => Object.assign(s, { row: create() }));
  for (const state of [{}, {}]) {
    applyRows(state, bytes);
    expect(state).toEqual({ row: create() });
  }
});

describe('a write to a LargeMap with indexes', () => {
  const INDEXED = { sorted: true, indexes: { n: 'n' } };
  const keysIn = (range) => Array.from(range, ([key]: Untyped) => key);

  test('is neither made nor undone if nothing reads it', () => {
    const state = tracked(9, INDEXED);
    const set = vi.spyOn(storeOf(state.large), 'set');
    const { bytes } = record(state, ({ large }) => large.set('a', { n: 1 }).set('b', { n: 1 }));
    expect(set).not.toHaveBeenCalled();
    applyRows(state, bytes);
    expect(keysIn(state.large.range({ index: 'n', equals: 1 }))).toEqual(['a', 'b', 'k1']);
  });

  test('is in a later range, also in the next command of the turn', () => {
    const pending = new PendingState(tracked(3, INDEXED));
    const seen: unknown[] = [];
    const look = (large) => seen.push(keysIn(large.range({ index: 'n', equals: 1 })));
    pending.record(({ large }: Untyped) => look(large.set('a', { n: 1 })), room);
    pending.record(({ large }: Untyped) => large.set('b', { n: 1 }).delete('k1'), room);
    pending.record(({ large }: Untyped) => look(large), room);
    expect(seen).toEqual([
      ['a', 'k1'],
      ['a', 'b'],
    ]);
  });

  test('is seen by a range that is already open', () => {
    const seen: string[] = [];
    record(tracked(4, INDEXED), ({ large }) => {
      for (const [key] of large.range()) {
        if (seen.push(key) === 1) large.set('k11', { n: 7 }).delete('k2');
      }
    });
    expect(seen).toEqual(['k0', 'k1', 'k11', 'k3']);
  });

  test('counts for a unique index at once, also in the next command of the turn', () => {
    const pending = new PendingState(tracked(3, { indexes: { n: UNIQUE } }));
    const run = (command) => pending.record(({ large }: Untyped) => command(large), room);
    expect(() => run((large) => large.set('a', { n: 7 }).set('b', { n: 7 }))).toThrow(/is unique/);
    run((large) => large.set('a', { n: 7 }).delete('k1'));
    expect(() => run((large) => large.set('b', { n: 7 }))).toThrow(/is unique/);
    expect(run((large) => large.set('b', { n: 1 }))).toBeDefined();
  });
});

describe('the undo of a LargeMap', () => {
  test('puts back deletions that have emptied and merged many pages', () => {
    const state = tracked(5000, { indexes: { n: 'n' } });
    state.large.set('k7', { n: -1 });
    const before = exactly(state);
    record(state, ({ large }) => {
      for (let n = 0; n < 4500; n++) large.delete(`k${(n * 7919) % 5000}`);
      // A write is made only when something reads it.
      large.set('k1', { n: -2 }).set('new', { n: -3 }).get('new');
    });
    expect(exactly(state)).toBe(before);
  });

  test('takes back the mark of a replaced entry, and the trees of a clear', () => {
    const state = tracked(9, { indexes: { n: 'n' } });
    const before = exactly(state);
    record(state, ({ large }) => large.set('k1', { n: -1 }).clear());
    expect(exactly(state)).toBe(before);
  });

  test.each([{ sorted: true }, {}])('leaves no trace of a stack overflow, with %j', (options) => {
    const state = tracked(9, options);
    const before = exactly(state);
    const outcomes = new Set();
    // This stands for a function that V8 compiles in mid-write, which takes 40 KiB of stack.
    const [page] = storeOf(state.large).pages;
    const replace = page.replace;
    let unfinished = 0;
    page.replace = (...given) => {
      unfinished++;
      if (Math.max(...Array(5120).fill(1)) === 1) unfinished--;
      replace.apply(page, given);
    };
    // The writes begin this many frames above the end of the stack, and the command catches all.
    for (let frames = 3000; frames > 0; frames -= 1 + (frames >>> 4)) {
      let left = frames;
      const descend = (large) => {
        try {
          descend(large);
        } catch {}
        if (--left === 0) large.set('k1', { list: [{ n: 1 }] }).delete('k2') && large.get('k1');
      };
      try {
        outcomes.add(record(state, ({ large }) => descend(large)) ? 'recorded' : 'unchanged');
      } catch (error) {
        outcomes.add(error.message);
      }
      expect(exactly(state)).toBe(before);
      expect(new LargeMap([['a', { n: 1 }]]).get('a')).toEqual({ n: 1 });
    }
    expect(unfinished).toBe(0);
    outcomes.delete('a stack overflow has interrupted a write to state.large; use less recursion');
    // An overflow may also come before the write, while its value is encoded.
    outcomes.delete(
      'a write was refused, and the step has caught that error: Maximum call stack size exceeded',
    );
    expect([...outcomes].sort()).toEqual(['recorded', 'unchanged']);
  });

  test('reports an interrupted write, even if the command catches the error', () => {
    const state = tracked(9, { sorted: true });
    vi.spyOn(storeOf(state.large).pages[0], 'replace').mockImplementation(() => {
      throw new RangeError('Array buffer allocation failed');
    });
    const pending = new PendingState(state);
    const command = ({ large }: Untyped) => expect(() => large.set('k1', {}).get('k1')).toThrow();
    expect(() => pending.record(command, room)).toThrow(StateDamaged);
    expect(() => pending.record(() => undefined, room)).toThrow(/allocation failed/);
    expect(() => pending.drop()).toThrow(StateDamaged);
  });
});

describe('an index whose build is deferred', () => {
  function deferring(step): Untyped {
    const builds: (() => boolean)[] = [];
    const nothing = () => undefined;
    const scope = { supports: () => true, accepts: () => true, warn: nothing, admit: nothing };
    return [withIndexScope({ ...scope, defer: (build) => builds.push(build) }, step, 0), builds];
  }

  function withDuplicate() {
    const state = tracked(5000, { indexes: { n: 'n' } });
    state.large.set('twin', { n: 4999 });
    return state;
  }

  const replaceIndex = ({ large }: Untyped) => {
    large.set('k1', { n: -1 }).dropIndex('n');
    large.addIndex('n', UNIQUE);
    large.delete('k2');
  };

  test.each([0, 1, 99])('is undone after %i slices, and its build then does nothing', (slices) => {
    const state = withDuplicate();
    const before = exactly(state);
    const pending = new PendingState(state);
    const [{ addsIndex }, [build]] = deferring(() => pending.record(replaceIndex, room));
    expect(addsIndex).toBe(true);
    const run = () => Array.from({ length: slices }, build);
    if (slices === 99) expect(run).toThrow(/is unique/);
    else expect(run()).not.toContain(true);
    pending.drop();
    expect(build()).toBe(true);
    expect(exactly(state)).toBe(before);
  });

  test('is added after the command has removed the duplicates, also without a scope', () => {
    const [leader, follower] = [withDuplicate(), withDuplicate()];
    const before = exactly(leader);
    const pending = new PendingState(leader);
    const command = (s) => [replaceIndex(s), s.large.delete('twin')];
    const [{ bytes }, [build]] = deferring(() => pending.record(command, room));
    while (!build());
    const after = contentsOf(leader);
    pending.drop();
    expect(exactly(leader)).toBe(before);
    expect(deferring(() => applyRows(leader, bytes))[1]).toHaveLength(1);
    applyRows(follower, bytes);
    expect([contentsOf(leader), contentsOf(follower)]).toEqual([after, after]);
  });

  test('is not logged if the command has caught its duplicate', () => {
    const command = ({ large }) => {
      large.addIndex('unique', UNIQUE);
      expect(() => large.set('k1', { n: -1 })).toThrow(/is unique/);
    };
    expect(deferring(() => record(withDuplicate(), command))[0]).toBeUndefined();
  });

  test('fails its command at once if its map is new', () => {
    const command = (s) => {
      s.large = withDuplicate().large;
      s.large.addIndex('unique', UNIQUE);
    };
    expect(() => deferring(() => record({}, command))).toThrow(/^LargeMap: the index "unique"/);
  });
});
