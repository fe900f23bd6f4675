// Each shortcut for common values gives the bytes, digests and errors of the general path.
import { defineMachine, LargeMap, msgpack } from 'coxswain';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MsgpackReader, MsgpackWriter } from '../../../../src/encoding/msgpack/index.ts';
import { readOnlyView } from '../../../../src/encoding/msgpackr/index.ts';
import {
  changesEntry,
  projectionOfCommand,
} from '../../../../src/machines/hosting/core/change-entries.ts';
import { packChanges, unpackChanges } from '../../../../src/machines/machine/logged-changes.ts';
import { ChangeWriter, decodeChanges } from '../../../../src/machines/recorder/change-format.ts';
import {
  applyRows,
  checkRows,
  PendingState,
  readOnly,
} from '../../../../src/machines/recorder/index.ts';
import { copyEntry, encodeEntry } from '../../../../src/machines/values/large-map/entry-codec.ts';
import { encodeSlices } from '../../../../src/machines/values/slices/encode-slices.ts';
import { utf8Text } from '../../../../src/machines/values/slices/utf8-text.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import { contentsOf } from '../../../support/defined/row-programs.ts';
import { howMany } from '../../../support/how-many.ts';

const RUNS = { numRuns: howMany(100, 2000) };
const ROOM = () => 2 ** 30;
/** A record with this prototype counts as one from another realm, and takes no shortcut. */
const FOREIGN = Object.create(null, { valueOf: { value: Object.prototype.valueOf } });

const text = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 4 }),
  fc.constantFrom('a', 'b', '7', '', '__proto__', '\ud800', 'é'.repeat(40), 'x'.repeat(300)),
);
const leaf = fc.oneof(
  text,
  fc.double(),
  fc.nat(),
  fc.constantFrom<unknown>(undefined, null, true, false, -0, -(2n ** 63n), 2n ** 70n),
);
const fields = fc.oneof(
  { weight: 4, arbitrary: fc.array(fc.tuple(text, leaf)) },
  { weight: 1, arbitrary: fc.array(fc.tuple(text, fc.oneof(leaf, fc.array(leaf)))) },
);
/** What the user's code may do to a record. */
const TWISTS = {
  nothing: () => undefined,
  freeze: (row) => Object.freeze(row),
  set: (row) => Object.assign(row, { a: 1 }),
  remove: (row) => delete row[Object.keys(row)[0]],
  nest: (row) => Object.assign(row, { a: {} }),
  enlarge: (row) => Object.assign(row, { a: '€'.repeat(22_000) }),
  method: (row) => Object.assign(row, { a() {} }),
  symbol: (row) => Object.assign(row, { [Symbol.for('s')]: 1 }),
  hide: (row) => Object.defineProperty(row, 'hidden', { value: 1 }),
  getter: (row) => Object.defineProperty(row, 'got', { get: () => 1, enumerable: true }),
};
const twist = fc.oneof(fc.constant('nothing'), fc.constantFrom(...Object.keys(TWISTS)));
const hexOf = (bytes) => Buffer.from(bytes ?? []).toString('hex');

/** Runs `use` with ordinary records and with foreign ones. */
function expectSame(use: (recordOf: (entries, twisted?: string) => Untyped) => unknown): void {
  const [fast, general] = [Object.prototype, FOREIGN].map((prototype) => {
    try {
      return use((entries, twisted = 'nothing') => {
        const record = Object.setPrototypeOf(
          Object.fromEntries(structuredClone(entries)),
          prototype,
        );
        TWISTS[twisted](record);
        return record;
      });
    } catch (error) {
      if (error.code === undefined) throw error;
      return error.message;
    }
  });
  expect(fast).toEqual(general);
}

function drain(steps) {
  const yielded = [];
  for (;;) {
    const { done, value } = steps.next();
    if (done) return { yielded, value };
    yielded.push(value);
  }
}

function walked(state, options?) {
  const { value, yielded } = drain(encodeSlices(state, options));
  return { slices: [...yielded, value[0]].map(hexOf), summary: value[1] };
}

test('a flat value of a LargeMap has the same bytes and hash', async () => {
  const holds = fc.property(text, fields, twist, (key, entries, twisted) =>
    expectSame((recordOf) => hexOf(copyEntry(encodeEntry(key, recordOf(entries, twisted)), 0))),
  );
  await fc.assert(holds, RUNS);
});

test('flat rows are logged with the same numbers of names and objects', async () => {
  const holds = fc.property(fc.array(fc.tuple(leaf, fields)), (rows) =>
    expectSame((recordOf) => {
      const writer = new ChangeWriter();
      for (const [key, entries] of rows)
        writer.add({ kind: 'put', field: 't', key, row: recordOf(entries) });
      const twice = {};
      writer.add({ kind: 'put', field: null, key: 'k', row: { a: twice, b: twice } });
      return hexOf(writer.finish());
    }),
  );
  await fc.assert(holds, RUNS);
});

test('a command that reads, changes, shares or stores flat rows has the same outcome', async () => {
  const action = fc.constantFrom('change', 'store', 'share', 'nest');
  const holds = fc.property(fields, twist, action, (entries, twisted, what) =>
    expectSame((recordOf) => {
      const command = (map: Untyped) => {
        if (what === 'store') return map.set(1, recordOf(entries, twisted));
        TWISTS[twisted](map.get(1));
        if (what !== 'change') map.set(2, what === 'share' ? map.get(1) : [map.get(1)]);
      };
      const state = new Map([[1, recordOf(entries)]]);
      return [
        hexOf(new PendingState(state).record(command, ROOM, undefined, { keepsNaN: true })?.bytes),
        walked(state),
      ];
    }),
  );
  await fc.assert(holds, RUNS);
});

test('the check of a state refuses, reports and separates the same flat rows', async () => {
  const limit = fc.constantFrom(undefined, 100, 20_000);
  const holds = fc.property(
    fields,
    twist,
    fc.boolean(),
    limit,
    (entries, twisted, isShared, most) =>
      expectSame((recordOf) => {
        const row = recordOf(entries, twisted);
        const state = { map: new Map([[1, row]]), list: isShared ? [row] : [] };
        return [drain(checkRows(state, most)).value, walked(state)];
      }),
  );
  await fc.assert(holds, RUNS);
});

test('changes do the same from bytes as from a list, also after a malformed list', async () => {
  const create = () => ({ map: new Map(), large: new LargeMap(), set: new Set(), list: [] });
  const holds = fc.property(fc.array(fc.tuple(text, fields), { minLength: 1 }), (rows) => {
    const command = ({ large, list, map, set }: Untyped) => {
      for (const [key, entries] of rows) {
        for (const table of [map, large]) table.set(key, Object.fromEntries(entries));
        list.push(set.add(key).size);
      }
    };
    const { bytes, changes } = new PendingState(create()).record(command, ROOM, undefined, {
      keepsNaN: true,
    });
    expect(() => applyRows(create(), bytes.subarray(0, -1))).toThrow();
    const results = [bytes, decodeChanges(bytes), changes].map((given) => {
      const state = create();
      applyRows(state, given);
      return contentsOf(state);
    });
    expect(new Set(results).size).toBe(1);
  });
  await fc.assert(holds, { numRuns: howMany(20, 500) });
});

test('a checked state has the same slices, digest and sizes', async () => {
  const holds = fc.property(fc.array(fields), fc.boolean(), (all, isTable) => {
    const twice = { a: 1 };
    const rows = [...all.map(Object.fromEntries), [twice, twice], readOnlyView({ a: 1 })];
    const state = isTable ? rows : { map: new Map(rows.entries()) };
    expect(walked(state, { isPlain: true, hasSeparateRows: true })).toEqual(walked(state));
    expect(walked([state, ...rows], { isPlain: true })).toEqual(walked([state, ...rows]));
  });
  await fc.assert(holds, RUNS);
});

test.each([
  ['items', 5000, 1],
  ['bytes', 300, 4000],
])('a slice that is full of %s ends at the same place', (_, length, units) => {
  const state = Array.from({ length }, (_, n) => ({ text: 'x'.repeat(units), n, more: n }));
  const general = walked(state);
  expect(general.slices.length).toBeGreaterThan(1);
  expect(walked(state, { isPlain: true, hasSeparateRows: true })).toEqual(general);
});

test('an object that a patch has given to two rows is still shared after a restore', async () => {
  const { create } = defineMachine({
    transactional: true,
    state: () => ({ list: [] }),
    commands: { nothing() {} },
  });
  const [machine, restored]: Untyped[] = [create(), create()];
  const entry = { index: 1, term: 1, timeMs: 0, machineVersion: 1 };
  const change = { path: 'list', old: '[]', value: '[{"a":1},{"$same":"0"}]' };
  machine.apply(
    ['', 1, { type: 'patch', by: 'ann', reason: 'a test', version: 1, ...change }],
    entry,
  );
  await restored.restore(machine.snapshot(), entry);
  expect(restored.state.list).toEqual([{ a: 1 }, { a: 1 }]);
  expect(restored.state.list[0]).toBe(restored.state.list[1]);
});

test('a query has one copy of each row of a Map, in any order of walks and lookups', async () => {
  const holds = fc.property(fc.array(fc.nat(9), { minLength: 12 }), (steps) => {
    const create = () => new Map([{ n: 0 }, undefined, { n: 0, in: [] }, { n: 0 }].entries());
    const query = (map: Untyped) => {
      const walks = [map.values(), map.entries(), map[Symbol.iterator]()];
      return steps.map((step) => {
        const found = step < 5 ? { value: map.get(step) } : walks[step % 3].next();
        const row = Array.isArray(found.value) ? found.value[1] : found.value;
        if (row !== undefined) row.n++;
        row?.in?.push(step);
        return structuredClone(found);
      });
    };
    const state = create();
    expect(readOnly(state, query)).toEqual(query(create()));
    expect(state).toEqual(create());
  });
  await fc.assert(holds, RUNS);
});

test('decoding for apply skips only the inputs, and copies all bytes but the rows', async () => {
  const value = fc
    .oneof(fc.jsonValue(), fc.uint8Array(), fc.date(), fc.array(fc.nat(), { minLength: 16 }))
    .filter((each) => !JSON.stringify(each).includes('__proto__'));
  const length = fc.constantFrom(0, 1, 300);
  const steps = fc.array(fc.tuple(value, length), { maxLength: 20, size: 'max' });
  const holds = fc.property(steps, (all) => {
    const entryOf = (hasInputs: boolean, byte: number) => {
      const logged = all.map(([input, bytes]) => [
        1,
        'ring',
        hasInputs ? [input] : 0,
        bytes === 0 ? undefined : Buffer.alloc(bytes, byte),
        [[2, 'id', 'mail', undefined, input]],
      ]);
      const set: Untyped = [1, 2, 3, 4, 'ann', logged, [0, Buffer.from('reply')]];
      expect(packChanges(unpackChanges(set))).toStrictEqual(set);
      return changesEntry('box', set, 5);
    };
    const { at, block, length } = new MsgpackWriter().writeBody(entryOf(true, 1));
    const read = new MsgpackReader().readBody(
      block,
      at,
      length,
      false,
      projectionOfCommand(block.bytes, at),
    );
    const { encode } = msgpack();
    expect(hexOf(encode(read))).toBe(hexOf(encode(entryOf(false, 1))));
    block.bytes.fill(9);
    expect(hexOf(encode(read))).toBe(hexOf(encode(entryOf(false, 9))));
  });
  await fc.assert(holds, { numRuns: howMany(10, 300) });
});

test('a short text is decoded as the runtime decodes it', async () => {
  const holds = fc.property(
    fc.uint8Array({ minLength: 14, max: 135 }),
    fc.nat(16),
    (given, end) => {
      const bytes = Buffer.from(given);
      expect(utf8Text(bytes, 1, 1 + end)).toBe(bytes.toString('utf8', 1, 1 + end));
    },
  );
  await fc.assert(holds, RUNS);
});
