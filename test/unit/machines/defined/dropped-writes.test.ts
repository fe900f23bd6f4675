// A command that would confirm a write without storing it fails, and similar correct code works.
// biome-ignore-all lint/suspicious/noAssignInExpressions: users write commands like these.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { openReply } from '../../../../src/machines/envelopes/open-reply.ts';
import { bareScope } from '../../../../src/machines/values/bare-scope.ts';
import { withIndexScope } from '../../../../src/machines/values/large-map/index-scope.ts';

const ROW = { cents: 5, at: new Date(6), paid: true, tags: new Set(['a']), deep: { list: [1] } };
const EFFECTS = { timers: { tick: () => undefined }, outbox: { mail: {} } };
const entryAt = (index, machineVersion = 1) => ({ index, term: 1, timeMs: 1, machineVersion });
const accounts = () => ({ runs: 0, rows: new LargeMap([['ann', ROW]], { indexes: { n: 'n' } }) });

/** Returns the result and the state. If the command fails, the state must be as it was. */
function run(command, state = accounts) {
  const Machine = defineMachine({ state, commands: { command }, ...EFFECTS });
  const machine = Machine.create();
  const digest = machine.digest();
  try {
    return [
      openReply('command', machine.apply(Machine.call('command'), entryAt(1))),
      machine.state,
    ];
  } catch (error) {
    expect(machine.digest()).toBe(digest);
    throw error;
  }
}

const updating = (change) => (state) => ++state.runs && state.rows.update('ann', change);

test.each([
  (row) => row.cents + 100,
  (row) => row.cents + 1,
  (row) => row.at.getTime() + 1,
  (row) => row.deep.list.length * 2,
  (row) => BigInt(row.cents) + 1n,
])('update refuses %s', (change) => {
  expect(() => run(updating(change))).toThrow('state.rows.get("ann") has assigned nothing');
});

test.each([
  (row) => (row.cents = 5),
  (row) => [(row.cents += 0)].length,
  (row) => (row.paid = true),
  (row) => (row.deep.list[0] = 1),
  (row) => (row.cents ??= 0),
  (row) => row.cents > 9 && row.cents--,
  (row) => row.deep.list.push(),
  (row) => row.tags.add('a').size,
  (row) => delete row.missing,
  (row) => row.at.setUTCHours(0),
  (row) => row.deep.list.includes(1) || row.deep.list.push(1),
  (row) => (row.paid ? 'already' : (row.paid = true)),
])('update accepts %s, and its command counts once', (change) => {
  const [result, { rows, runs }] = run(updating(change));
  expect([result, runs, rows.get('ann').cents]).toEqual([true, 1, 5]);
});

test('update of a missing key returns false', () => {
  expect(run(({ rows }) => rows.update('bob', (row) => row.cents + 1))[0]).toBe(false);
});

test('a command that returns a new state fails, unless it has changed the state too', () => {
  const state = () => ({ n: 1, users: {} });
  expect(() => run((s) => ({ ...s, n: s.n + 1 }), state)).toThrow('Assign state.n instead');
  expect(() => run((s) => ({ ...s, users: { ann: 1 } }), state)).toThrow('Assign state.users');
  expect(run((s) => ({ n: s.n++, users: {} }), state)[1].n).toBe(2);
  for (const result of [{ n: 1, users: {} }, { n: 2 }, { n: 1, users: 0 }]) {
    expect(run(() => result, state)[0]).toEqual(result);
  }
});

test('a result that only has the names of the fields is no new state', () => {
  const claim = ({ jobs }) => ({ jobs: jobs.filter((job) => !job.isTaken) });
  expect(run(claim, () => ({ jobs: [{ isTaken: true }] }))[0]).toEqual({ jobs: [] });
  const state = () => ({ n: 1 });
  const take = (s) => {
    s.n -= 0;
    return { n: 0 };
  };
  expect(run(take, state)[0]).toEqual({ n: 0 });
  expect(() => run(({ n }) => ({ n: n + 1 }), state)).toThrow('Assign state.n instead');
});

test.each([
  [Float64Array.of(1, Number.NaN), Float64Array.of(1, 2)],
  [Float32Array.of(1, Number.NaN), Float32Array.of(1, 2)],
  [new Date(Number.NaN), new Date(0)],
  [Number.NaN, 'NaN'],
])('%o is refused in a row, a message and a timer', (bad, good) => {
  for (const write of [
    (state, value) => void (state.runs = [value]),
    (state, value) => void state.rows.set('bob', { value }),
    (_, value, { enqueue }) => void enqueue('mail', { value }),
    (_, value, { after }) => void after(1, 'tick', { value }),
  ]) {
    expect(() => run((state, _, context) => write(state, bad, context))).toThrow('with NaN');
    run((state, _, context) => write(state, good, context));
  }
});

test('NaN is refused in a command and in a migration, but stored rows may have it', () => {
  const state = () => ({ prices: { tea: Number.NaN, jam: 1 } });
  expect(run(({ prices }) => ++prices.jam, state)[0]).toBe(2);
  expect(() => run(({ prices }) => prices.egg++, state)).toThrow('state.prices.egg would be');
  const previous = defineMachine({ strict: true, state: () => ({ n: 1 }), commands: {} });
  const migrate = ({ n, typo }) => ({ n: n * typo });
  const next = { strict: true, previous, version: 2, state: () => ({ n: 1 }), commands: {} };
  const machine = defineMachine({ ...next, migrate }).create();
  expect(() => machine.apply(['', 1, undefined], entryAt(1, 2))).toThrow('state.n would be');
});

test('a row that an index cannot hold is refused', () => {
  expect(() => run(({ rows }) => void rows.set('bob', { n: [1] }))).toThrow(
    'the index "n" cannot hold the entry "bob"',
  );
});

const asOldCommand = (step) =>
  withIndexScope(
    bareScope(() => undefined),
    step,
    undefined,
  );

test('a range finds the rows whose later field is null, and those are no duplicates', () => {
  const indexes = { due: { fields: ['project', 'dueAt'], unique: true } };
  const tasks = new LargeMap([], { indexes });
  tasks.set('a', { project: 'web', dueAt: null }).set('b', { project: 'web' });
  tasks.set('c', { project: 'web', dueAt: 3 }).set('d', { dueAt: 3 });
  const find = (options = {}) => {
    const all = { index: 'due', equals: 'web', ...options };
    return [tasks.count(all), ...Array.from(tasks.range(all), ([key]) => key)];
  };
  expect([find(), find({ gte: 0 }), asOldCommand(find)]).toEqual([
    [3, 'c', 'a', 'b'],
    [1, 'c'],
    [1, 'c'],
  ]);
  tasks.set('a', { project: 'web', dueAt: 1 }).delete('b');
  expect(find()).toEqual([2, 'a', 'c']);
  expect(() => tasks.count({ index: 'due', equals: 7 })).toThrow('equals is a number');
  expect(asOldCommand(() => tasks.count({ index: 'due', equals: 7 }))).toBe(0);
});

test('the error for a duplicate names the other row only in the replay of an old command', () => {
  const indexes = { nick: { fields: ['nick'], unique: true } };
  const signUp = () => new LargeMap([['ann', { nick: 1 }]], { indexes }).set('eve', { nick: 1 });
  expect(signUp).toThrow(/the entry "eve" has the same nick as another entry$/);
  expect(() => asOldCommand(signUp)).toThrow(/as the entry "ann"$/);
});
