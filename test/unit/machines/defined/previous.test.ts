// What `defineMachine` accepts as `previous`, and what `replayMachine` does with it.
import { Readable } from 'node:stream';
import { createMemoryCluster, defineMachine, LargeMap, replayMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { Deleted, First, Second, secondWith } from '../../../support/cluster/seats.ts';

const entry = (machineVersion) => ({
  index: 1,
  term: 1,
  timeMs: 0,
  machineVersion,
  random: () => 0,
});
const least = { state: () => ({}), commands: {} };

test.each([
  [{ previous: {} }, 'previous'],
  [{ previous: 0 }, 'previous'],
  [{ previous: 'self', version: 2 }, "In place of 'self', give the earlier definition"],
  [{ version: 3 }, /previous is undefined.*or the number 2/],
  [{ previous: 1, version: 3 }, '2, which follows previous'],
  [{ previous: First }, 'timers.expire'],
])('%o is refused', (more, words) => {
  expect(() => defineMachine({ ...least, ...more })).toThrow(words);
});

test('since has to agree with the earlier definition', () => {
  const run = () => 0;
  expect(() => secondWith({ queries: { owner: { since: 2, run } } })).toThrow('needs a new name');
  expect(() => secondWith({ commands: { added: { since: 1, run } } })).toThrow(
    'agree with previous',
  );
  expect(secondWith({ commands: { added: run } }).call('added')[1]).toBe(2);
});

test('a chain of three migrates step by step, each with its own migrate', () => {
  const Third = secondWith({ previous: Second, migrate: (box, from) => ({ ...box, from }) });
  const machine = Third.create();
  machine.apply(First.call('book', ['1A', 'Ann']), entry(1));
  machine.apply(Third.call('book', ['2A', 'Ben']), entry(3));
  expect(Third.version).toBe(3);
  expect(machine.state).toMatchObject({
    from: 2,
    byName: new Map([
      ['Ann', '1A'],
      ['Ben', '2A'],
    ]),
  });
});

test('a replay refuses the logged call of an old caller, once its command has changed', () => {
  const state = () => ({ sum: 0 });
  const Old = defineMachine({ state, commands: { add: (it, n) => (it.sum += n) } });
  const add = { since: 2, run: (it, { n }) => (it.sum += n) };
  const New = defineMachine({ previous: Old, state, commands: { add } });
  const machine = replayMachine(New);
  machine.apply(Old.call('add', 2), entry(1));
  const reply = machine.apply(Old.call('add', 4), entry(2));
  machine.apply(New.call('add', { n: 3 }), entry(2));
  expect(machine.state).toEqual({ sum: 5 });
  expect(reply).toContainEqual(expect.stringContaining('has changed it; upgrade this caller'));
});

test('the commands and snapshots of a deleted definition are refused by name', async () => {
  const call = First.call('book', ['1A', 'Ann']);
  expect(() => replayMachine(Deleted).apply(call, entry(1))).toThrow('Put it back as previous');
  async function* chunks() {
    yield* replayMachine(First).snapshot();
  }
  await expect(Deleted.create().restore(chunks())).rejects.toThrow('Put it back as previous');
});

test('an incremental snapshot of a replay may begin in a deleted version', async () => {
  const shop = {
    state: () => new LargeMap(),
    commands: { add: (rows, key) => void rows.set(key, 1) },
  };
  const Old = defineMachine(shop);
  const New = defineMachine({ ...shop, previous: Old });
  const source = replayMachine(New);
  source.apply(Old.call('add', 'early'), entry(1));
  const first = [...source.snapshot()];
  source.apply(New.call('add', 'late'), { ...entry(2), index: 2 });
  const changes = [...source.changesSince(1)];

  const machine = replayMachine(defineMachine({ ...shop, previous: 1 }));
  await expect(machine.restore(Readable.from(first))).rejects.toThrow('Put it back as previous');
  await machine.restore(Readable.from(first), { hasMore: true });
  await machine.restoreChanges(Readable.from(changes));
  expect([...machine.state.keys()]).toEqual(['early', 'late']);
});

test.each([Second, Deleted])('a new cluster of bare nodes gets the newest state', async (Box) => {
  await using cluster = await createMemoryCluster({ stateMachine: () => replayMachine(Box) });
  const box = Box.on(await cluster.leader());
  await box.book(['1A', 'Ann']);
  expect(await box.seatOf('Ann')).toBe('1A');
});
