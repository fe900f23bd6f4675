// A version keeps the large tables that `migrate` does not read, and builds their indexes ahead.

import { inspect } from 'node:util';
import { isMap, isSet } from 'node:util/types';
import { defineMachine, LargeMap } from 'coxswain';
import cloneDeep from 'lodash/cloneDeep.js';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DefinedPart } from '../../src/machines/hosting/core/defined-part.ts';
import { NextStates } from '../../src/machines/hosting/supervision/next-states.ts';
import { Notices } from '../../src/machines/hosting/supervision/notices.ts';
import { VersionTrials } from '../../src/machines/hosting/supervision/version-trials.ts';
import { TransactionalMachine } from '../../src/machines/index.ts';
import { MapIndex } from '../../src/machines/values/large-map/map-index.ts';
import { releasing } from '../support/cluster/releasing.ts';

const ROWS = 260;
const UNIQUE = { fields: ['n'], unique: true };
const isWhole = ({ n }) => Number.isInteger(n);
const empty = () => ({ sum: 0, map: new Map(), set: new Set(), list: [], large: new LargeMap() });
function fill({ large, list, map, set }) {
  for (let n = 0; n < ROWS; n++) {
    for (const table of [map, large]) table.set(`k${n}`, { n });
    set.add(n);
    list.push({ n });
  }
}
const box = (more = {}) =>
  defineMachine({
    transactional: true,
    state: empty,
    commands: {
      fill,
      put: ({ large }, [key, n]) => void large.set(key, { n }),
    },
    queries: {
      sizes: (state) => Object.values(state).map((each) => each.size ?? each.length ?? each),
      find: ({ large }, n) => [...large.range({ index: 'n', equals: n })].map(([key]) => key),
      row: ({ map }, key) => map.get(key),
    },
    ...more,
  });
const indexed = {
  state: () => ({ ...empty(), large: new LargeMap([], { indexes: { n: UNIQUE } }) }),
  migrate: ({ large }) => void large.addIndex('n', UNIQUE),
};

/** `afterTrial` runs once, between the trial and the pause. It gets the machine of the source. */
async function release(more, { afterTrial, earlier = {}, ids = 'abc' } = {}) {
  const previous = box(earlier);
  const cluster = await releasing(previous, { size: ids.length });
  await cluster.run(cluster.box('a').fill());
  onTestFinished(() => vi.restoreAllMocks());
  const starts = vi.spyOn(DefinedPart.prototype, 'startVersion');
  const trials = vi.spyOn(NextStates.prototype, 'trial');
  const notices = vi.spyOn(Notices.prototype, 'once');
  const { attempt } = VersionTrials.prototype;
  vi.spyOn(VersionTrials.prototype, 'attempt').mockImplementationOnce(async function (...given) {
    const hasPassed = await attempt.apply(this, given);
    await afterTrial?.(cluster, trials.mock.calls[0][0].supervised);
    return hasPassed;
  });
  await cluster.deploy(ids, box({ previous, ...earlier, ...more }));
  await cluster.clock.advance(7000);
  const stage = starts.mock.calls.find(([{ pause }]) => pause.version === 2)?.[0];
  const kept = stage && (stage.outline?.kept ?? []).map(([field]) => field).join();
  async function all(name, input?) {
    const answers = await cluster.run(
      Promise.all([...ids].map((id) => cluster.box(id)[name](input))),
    );
    expect(answers).toEqual(answers.map(() => answers[0]));
    return answers[0];
  }
  const named = notices.mock.calls.flatMap(([, { tables = [] }]) => tables);
  return { ...cluster, all, kept, named };
}

const caught = (read) => (state) => {
  try {
    return read(state);
  } catch {
    return -1;
  }
};

test.each([
  ['reads nothing', () => 7, 'map,set,list,large'],
  ['counts rows', ({ large, list }) => 7 + large.size - list.length, 'map,set,list,large'],
  ['reads a row', ({ large }) => large.get('k7').n, 'map,set,list'],
  ['reads two tables', ({ list, set }) => list[[...set][7]].n, 'map,large'],
  ['catches errors', caught(({ map }) => map.get('k7').n), 'set,list,large'],
  ['clones a Map', caught(({ map }) => structuredClone(map).get('k7').n), 'set,list,large'],
  ['clones a list', caught(({ list }) => structuredClone(list)[7].n), 'map,set,large'],
  ['asks the runtime for a type', ({ map }) => isMap(map) && map.get('k7').n, 'set,list,large'],
  ['only tests types', ({ map, set }) => isMap(map) && isSet(set) && 7, 'map,set,list,large'],
  ['prints a Map', ({ map }) => inspect(map).includes('k7') && 7, 'set,list,large'],
  ['prints a list', ({ list }) => inspect(list).includes('n: 7') && 7, 'map,set,large'],
  [
    'borrows an iterator after a test of the type',
    ({ map }) => isMap(map) && Map.prototype.values.call(map).next().value.n + 7,
    'set,list,large',
  ],
  ['borrows a lookup that cannot throw', ({ set }) => Set.prototype.has.call(set, 7) && 7, ''],
  ['borrows a method', ({ map }) => Map.prototype.get.call(map, 'k7').n, ''],
  ['clones with lodash', (state) => cloneDeep(state).map.get('k7').n, ''],
])(
  'a migration that %s gets the same state, and its copies are named',
  async (_, sumOf, wanted) => {
    const migrate = (state) => ({ ...state, sum: sumOf(state) });
    const { all, kept, named, said } = await release({ migrate }, { ids: 'a' });
    const copied = ['map', 'set', 'list', 'large'].filter((field) => !wanted.includes(field));
    expect(named).toEqual(copied.map((field) => `state.${field}`));
    expect([kept, await all('sizes')]).toEqual([wanted, [7, ROWS, ROWS, ROWS, ROWS]]);
    expect(said(/differs|suspended|failed/)).toEqual([]);
  },
);

test('tables that are passed on or nested after a test of their type keep their rows', async () => {
  const { all, kept } = await release(
    {
      state: () => ({ map: new Map(), deep: { set: new Set() } }),
      migrate: ({ map, set }) => ({
        map: isMap(map) ? map : new Map(),
        deep: { set: isSet(set) ? set : new Set() },
      }),
    },
    { ids: 'a' },
  );
  const [rows, { set }] = await all('sizes');
  expect([kept, rows, set.size]).toEqual(['map', ROWS, ROWS]);
});

test('tables are renamed, dropped and nested, and a replay needs no earlier code', async () => {
  const state = () => ({ renamed: new Map(), deep: { list: [] } });
  const cluster = await release({
    state,
    migrate: ({ list, map }) => ({ renamed: map, deep: { list } }),
  });
  const before = await cluster.all('sizes');
  expect([cluster.kept, before[0], before[1].list.length]).toEqual(['renamed', ROWS, ROWS]);
  for (const id of 'abc') await cluster.crash(id);
  for (const id of 'abc')
    await cluster.start(id, { machines: { box: box({ previous: 1, state }) } });
  expect(await cluster.all('sizes')).toEqual(before);
});

test('a new index has the writes since the trial, also after a replay and a snapshot', async () => {
  const adopted = vi.spyOn(MapIndex.prototype, 'adopt');
  const cluster = await release(indexed, { afterTrial: ({ box }) => box('w1').put(['k7', -7]) });
  // No member has built that index in the pause.
  expect(adopted).toHaveBeenCalledTimes(3);
  await cluster.run(cluster.member('b').node.takeSnapshot());
  await cluster.deploy('bc', box({ previous: 1, state: indexed.state }));
  const found = [await cluster.all('find', 7), await cluster.all('find', -7)];
  expect([cluster.kept, found]).toEqual(['map,set,list,large', [[], ['k7']]]);
  expect((await cluster.failureOf(cluster.box('a').put(['other', 8]))).code).toBe('ERR_CONDITION');
});

test('a duplicate since the trial holds the version back until it is gone', async () => {
  const { all, box, clock, kept, run } = await release(indexed, {
    afterTrial: ({ box }) => box('w1').put(['k7', 8]),
  });
  expect(kept).toBeUndefined();
  await run(box('a').put(['k8', -8]));
  await clock.advance(15_000);
  expect(await all('find', 8)).toEqual(['k7']);
});

test.each([
  ['the same constraint is kept', isWhole, 'map,set,list,large'],
  ['a new constraint is copied', ({ n }) => n >= 0, 'set,list,large'],
  ['a broken constraint stops the version', ({ n }) => n !== 7, undefined],
])('a table with %s', async (_, map, wanted) => {
  const { kept } = await release(
    { constraints: { map } },
    { ids: 'a', earlier: { constraints: { map: isWhole } } },
  );
  expect(kept).toBe(wanted);
});

test.each([
  ['its outline', ({ machine }) => (machine.state.sum = 99)],
  ['a kept table', ({ machine }) => machine.state.map.set('k7', { n: 99 })],
])('damage in the source does not spread from %s', async (_, damage) => {
  const { all, kept } = await release(
    {},
    {
      afterTrial(cluster, source) {
        damage(source);
        return cluster.box('w1').put(['k1', 1]);
      },
    },
  );
  expect(kept).toBeDefined();
  expect([(await all('sizes'))[0], await all('row', 'k7')]).toEqual([0, { n: 7 }]);
});

test.each([
  ['passes', 0, 'map,set,list,large'],
  ['still fails if migrate breaks the older rows', -1, undefined],
])('a trial during which rows and their counter grow %s', async (_, change, wanted) => {
  const rule = (row, { state }) => (row.n ?? row) < state.sum;
  function add(state) {
    const n = state.sum++;
    for (const table of [state.map, state.large]) table.set(`k${n}`, { n });
    state.set.add(n);
    state.list.unshift({ n });
  }
  const fill = (state) => void Array.from({ length: ROWS }, () => add(state));
  const constraints = { map: rule, set: rule, list: rule, large: rule };
  const { outlineWithout } = TransactionalMachine.prototype;
  vi.spyOn(TransactionalMachine.prototype, 'outlineWithout').mockImplementationOnce(function (
    ...given
  ) {
    const outline = outlineWithout.apply(this, given);
    const entry = { index: this.position.head, timeMs: 0, machineVersion: 1 };
    for (const _ of [1, 2]) this.commit(this.record(['add', 1], entry), entry);
    return outline;
  });
  const { kept } = await release(
    { migrate: (state) => ({ ...state, sum: state.sum + change }) },
    { ids: 'a', earlier: { commands: { add, fill }, constraints } },
  );
  expect(kept).toBe(wanted);
});

/** The next version lowers the limit for the rows from 1000 to 500. */
async function releaseWithLateWrite(write, afterTrial = (_, { machine }) => writeTo(machine)) {
  const checked = [];
  const rule = (row, { kind, state }) => {
    if (kind === 'migrate') checked.push(row);
    return (row.n ?? row) < 1000 - state.sum;
  };
  const constraints = { map: rule, set: rule, list: rule, large: rule };
  const { kept } = await release(
    { migrate: (state) => ({ ...state, sum: 500 }) },
    {
      ids: 'a',
      earlier: { constraints, commands: { fill, write: (state) => void write(state) } },
      afterTrial(cluster, source) {
        checked.length = 0;
        return afterTrial(cluster, source);
      },
    },
  );
  return { checked, kept };
}

function writeTo(machine) {
  const entry = { index: machine.position.head, timeMs: 0, machineVersion: 1 };
  machine.commit(machine.record(['write', 1], entry), entry);
}

test.each([
  ['a Map', ({ map }) => map.set('k7', { n: 700 })],
  ['a Set', ({ set }) => set.add(700)],
  ['an array', ({ list }) => list.splice(7, 0, { n: 700 })],
  ['a LargeMap', ({ large }) => large.set('late', { n: 700 })],
  ['a replaced table', (state) => (state.list = [{ n: 700 }])],
])('a late row in %s stops a version whose state refuses that row', async (_, write) => {
  expect((await releaseWithLateWrite(write)).kept).toBeUndefined();
});

test('a row that is written during the trial is checked against the migrated state', async () => {
  const { outlineWithout } = TransactionalMachine.prototype;
  vi.spyOn(TransactionalMachine.prototype, 'outlineWithout').mockImplementationOnce(function (
    ...given
  ) {
    const outline = outlineWithout.apply(this, given);
    writeTo(this);
    return outline;
  });
  const write = ({ set }) => set.add(700);
  expect((await releaseWithLateWrite(write, () => undefined)).kept).toBeUndefined();
});

test('the pause checks only the late rows that still exist', async () => {
  const write = ({ large, map }) => {
    if (large.delete('late')) map.set('late', { n: 400 });
    else large.set('late', { n: 700 });
  };
  const twice = (_, { machine }) => [machine, machine].forEach(writeTo);
  const result = await releaseWithLateWrite(write, twice);
  expect(result).toEqual({ checked: [{ n: 400 }], kept: 'map,set,list,large' });
});

test('the pause checks all kept rows if an entry since the trial was no change set', async () => {
  const patch = (_, { machine }) => {
    machine.state.set.add(700);
    machine.position.head++;
  };
  expect((await releaseWithLateWrite(() => undefined, patch)).kept).toBeUndefined();
});

test('a migration may change tables in place', async () => {
  function migrate({ list, map }) {
    map.get('k7').n = 70;
    list.length = 3;
  }
  const { all, kept } = await release({ migrate }, { ids: 'a' });
  expect([kept, await all('row', 'k7')]).toEqual(['set,large', { n: 70 }]);
  expect(await all('sizes')).toEqual([0, ROWS, ROWS, 3, ROWS]);
});

test('a migration may catch the error for a duplicate', async () => {
  const probe = caught(({ large }) => large.addIndex('n', UNIQUE) && large.dropIndex('n'));
  const migrate = (state) => ({ ...state, sum: probe(state) });
  const state = () => ({ ...empty(), large: new LargeMap([['twin', { n: 7 }]]) });
  const { all } = await release({ migrate }, { ids: 'a', earlier: { state } });
  expect((await all('sizes'))[0]).toBe(-1);
});

test('a member that is suspended in the pause is repaired, and keeps no stale table', async () => {
  const { startVersion } = DefinedPart.prototype;
  const afterTrial = () =>
    vi.spyOn(DefinedPart.prototype, 'startVersion').mockImplementationOnce(function (...given) {
      this.supervised.machine.state.map.delete('k7');
      this.supervised.suspend(new Error('out of memory'), 1);
      startVersion.apply(this, given);
    });
  const { all, kept, said } = await release({}, { afterTrial });
  expect([kept, await all('row', 'k7')]).toEqual(['map,set,list,large', { n: 7 }]);
  expect(said(/has diverged/)).toEqual([]);
});

test('a table that a skipped release has renamed does not look empty to migrate', async () => {
  const state = () => ({ renamed: new Map() });
  const previous = box({ strict: true, state });
  const migrate = (stored) => {
    for (const field of ['sum', 'set', 'list', 'large']) delete stored[field];
    return { renamed: stored.renamed ?? stored.map };
  };
  const { all, kept } = await release(
    { previous, state, migrate },
    { ids: 'a', earlier: { strict: true } },
  );
  expect([kept, await all('sizes')]).toEqual(['renamed', [ROWS]]);
});
