// Indexes in a cluster: when they are allowed, and how large ones are built.
import { defineMachine, LargeMap } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { ClusterMachine } from '../../src/machines/hosting/core/cluster-machine.ts';
import { releasing } from '../support/cluster/releasing.ts';
import type { Untyped } from '../support/defined/bank.ts';

const UNIQUE = { fields: ['n'], unique: true };
const parts = (options?: object): Untyped => ({
  state: () => ({ map: new LargeMap<Untyped>([], options) }),
  commands: {
    fill({ map }, count: number) {
      for (let n = 0; n < count; n++) map.set(`k${n}`, { n });
    },
    set: ({ map }, [key, n]) => void map.set(key, { n }),
    index: ({ map }, index) => map.addIndex('n', index),
    indexAndUse({ map }, index) {
      map.addIndex('n', index);
      map.set('k1', { n: -1 }).delete('k0');
      return map.range({ index: 'n' }).next().value[0];
    },
    purge({ map }, lt) {
      for (const [key] of map.range({ index: 'n', lt })) map.delete(key);
      return map.size;
    },
    later: (_, index, { after }) => after(10, 'index', index),
  },
  timers: { index: ({ map }, index) => map.addIndex('n', index) },
  queries: {
    find: ({ map }, equals) => [...map.range({ index: 'n', equals })].map(([key]) => key),
  },
});
const Plain: Untyped = defineMachine(parts());
const second = (options: object | undefined, previous: Untyped = Plain): Untyped =>
  defineMachine({
    ...parts(options),
    version: 2,
    previous,
    migrate: ({ map }) => void map.addIndex('n', UNIQUE),
  } as Untyped);
const Indexed = second({ indexes: { n: UNIQUE } });

async function alone(Machine: Untyped, keysVersion: number, version = 1) {
  const clock = new ManualClock();
  const machine = new ClusterMachine(await KvMachine.create(), new Map([['m', Machine]]), {
    clock,
    replayEditedCommands: true,
  });
  const entry = { index: 1, term: 1, timeMs: 0, machineVersion: keysVersion, random: () => 0 };
  const raise = (to) => machine.apply({ type: 'raise-machines', versions: [['m', to]] }, entry);
  const wrap = (name, input): Untyped => ({
    type: 'machine',
    machine: 'm',
    call: Machine.call(name, input),
  });
  raise(version);
  return {
    own: machine.find('m') as Untyped,
    raise,
    apply: (name, input): Untyped => machine.apply(wrap(name, input), entry),
    query: (name, input): Untyped => machine.query(wrap(name, input)),
    clock,
  };
}

test.each(['a command', 'migrate'])('%s builds a large index in many turns', async (where) => {
  const { apply, clock, own, query, raise } = await alone(Indexed, 11);
  apply('fill', 20_000);
  if (where === 'migrate') raise(2);
  else void apply('index', UNIQUE);
  const index = LargeMap.storeOf(own.machine.state.map).indexes;
  const sizes = new Set<number>();
  const look = () => {
    sizes.add(index.externalBytes);
    if (own.isBusy) clock.soon(look);
  };
  look();
  const found = query('find', 19_999);
  expect(found).toBeInstanceOf(Promise);
  expect(await clock.run(found)).toEqual([0, ['k19999']]);
  expect(sizes.size).toBeGreaterThan(3);
});

test.each([UNIQUE, 'n'])(
  'a command can use the large index %j that it has added',
  async (index) => {
    const { apply, clock } = await alone(Plain, 11);
    apply('fill', 5000);
    expect(await clock.run(apply('indexAndUse', index))).toEqual([0, 'k1']);
  },
);

test('a duplicate fails the command or the timer that adds a large unique index', async () => {
  const { box, clock, failureOf, run, said } = await releasing(Plain);
  await run(box('a').fill(5000));
  await run(box('a').set(['twin', 7]));
  const message = expect.stringContaining('"twin" has the same n as the entry "k7"');
  expect(await failureOf(box('b').index(UNIQUE))).toMatchObject({
    code: 'ERR_CONDITION',
    message,
    uniqueIndex: 'n',
  });
  await run(box('a').later(UNIQUE));
  await clock.advance(1000);
  expect(said(/the timer 'index' .* is unique/)).toHaveLength(3);
  expect(await failureOf(box('c').find(7))).toMatchObject({ code: 'ERR_INVALID_OPTION' });
  expect(await run(box('b').index('n'))).toBe(true);
  expect(await run(box('c').find(7))).toEqual(['k7', 'twin']);
  await clock.advance(3000);
  expect(said(/differ|suspended/)).toEqual([]);
});

test('a release waits while its migration would break a large unique index', async () => {
  const { box, clock, deploy, run, said } = await releasing(Plain);
  await run(box('a').fill(5000));
  await run(box('a').set(['twin', 7]));
  await deploy('abc', Indexed);
  await clock.advance(2000);
  expect(said(/version 1 of the machine 'box' stays active.* is unique/)).not.toEqual([]);
  await run(box('a').set(['twin', -7]));
  await clock.advance(10_000);
  expect(await run(box('c').find(-7))).toEqual(['twin']);
});

const NESTED = [['n', 'city']];
const _Nested: Untyped = defineMachine({
  ...parts({ indexes: { n: NESTED } }),
  version: 2,
  previous: Plain,
  migrate: ({ map }) => void map.addIndex('n', NESTED),
} as Untyped);

test.each([
  [11, 0],
  [12, 3],
])('under version %i of the keys, a purge by a text leaves %i numbers', async (version, left) => {
  const { apply } = await alone(Plain, version);
  apply('fill', 3);
  apply('index', 'n');
  expect(apply('purge', '2')).toEqual([0, left]);
});

test('each member warns once of a value that a large new index leaves out', async () => {
  const { box, clock, run, said } = await releasing(Plain);
  await run(box('a').fill(5000));
  await run(box('a').set(['list', [1]]));
  await run(box('a').index(UNIQUE));
  await clock.advance(500);
  expect(said(/in the machine 'box', .* leaves out the entry \W+list/)).toHaveLength(3);
});
