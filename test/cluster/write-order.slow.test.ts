// The writes of one process are applied in the order of their calls, although it awaits none.
import { defineMachine } from 'coxswain';
import { describe, expect, test } from 'vitest';
import { testCluster } from '../support/cluster/test-cluster.ts';

const LIST = {
  state: () => ({ items: [] as number[] }),
  commands: {
    add({ items }, item: number) {
      if (item < 0) throw new RangeError('negative');
      return items.push(item);
    },
  },
};
const List = defineMachine(LIST);

/** Each resolves with the place of its write among all that were applied. A negative one fails. */
const WRITES = {
  keys: async (cluster, item: number) => {
    const options = item < 0 ? { ifRevision: 1_000_000 } : {};
    return (await cluster.keys('app').set('item', item, options)).version;
  },
  machine: (cluster, item: number) => cluster.machines.list.add(item),
};

const upTo = (count: number) => Array.from({ length: count }, (_, at) => at + 1);

describe.each([
  ['member', 'keys'],
  ['member', 'machine'],
  ['worker', 'keys'],
  ['worker', 'machine'],
] as const)('the writes of a %s (%s)', (role, target) => {
  async function begin() {
    const cluster = await testCluster({ machines: { list: List } });
    const caller = role === 'member' ? cluster.members[1] : cluster.workers[0];
    return { ...cluster, write: (item: number) => WRITES[target](caller, item) };
  }

  test.each(['crash', 'isolate'] as const)(
    'keep their order when the leader is lost (%s)',
    async (how) => {
      const cluster = await begin();
      const { clock, run, write } = cluster;
      const places = [await run(write(1))];
      // Some writes are lost with the leader, some wait for the election, and some follow it.
      for (let item = 2; item <= 40; item++) {
        places.push(write(item));
        if (item === 10) await cluster[how]('a');
        await clock.advance(item < 15 ? 1 : 100);
      }
      expect(await run(Promise.all(places))).toEqual(upTo(40));
      expect(await cluster.leader()).not.toBe(cluster.members[0]);
    },
  );

  test('keep their order around one that fails, also during an election', async () => {
    const { crash, run, write } = await begin();
    const send = (items: number[]) => items.map((item) => write(item).catch(() => 'failed'));
    const before = send([1, -1, 2]);
    await crash('a');
    const places = await run(Promise.all([...before, ...send([3, -1, 4])]));
    expect(places).toEqual([1, 'failed', 2, 3, 'failed', 4]);
  });
});

test.each(['b', 'w1'])('on %s, an inactive command delays others by at most 2 s', async (id) => {
  const { clock, processOf, run, start, stop } = await testCluster({ machines: { list: List } });
  const commands = { ...LIST.commands, clear: { since: 2, run: ({ items }) => items.splice(0) } };
  await stop(id);
  await start(id, { machines: { list: defineMachine({ ...LIST, commands, previous: List }) } });
  const { add, clear } = processOf(id).machines.list;
  await run(add(1));
  const startMs = clock.now();
  clear().catch(() => undefined);
  expect(await run(add(2))).toBe(2);
  expect(clock.now() - startMs).toBeLessThan(2050);
});

test.each(['keys', 'machine'])('writes of a replaced leader keep their order (%s)', async (to) => {
  const { clock, heal, isolate, members, run } = await testCluster({ machines: { list: List } });
  const places = [await run(WRITES[to](members[0], 1))];
  // The leader logs some writes that are never committed, and learns of its successor later.
  for (let item = 2; item <= 60; item++) {
    places.push(WRITES[to](members[0], item));
    if (item === 10) isolate('a');
    if (item === 50) heal();
    await clock.advance(item < 15 ? 1 : 100);
  }
  expect(await run(Promise.all(places))).toEqual(upTo(60));
  expect(members[0].node.status().role).toBe('follower');
});
