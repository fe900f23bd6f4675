// A snapshot file that stays open keeps its descriptor and its disk space after it is deleted.
import { combineMachines, defineMachine, MemoryStorage, replayMachine } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { expect, onTestFinished, test, vi } from 'vitest';
import { World } from '../support/cluster/nodes.ts';
import { testCluster } from '../support/cluster/test-cluster.ts';

const Counter = defineMachine({
  state: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
});

function countReaders() {
  const prototype = Object.getPrototypeOf(new MemoryStorage().snapshots);
  const { read } = prototype;
  const readers = { begun: 0, open: 0 };
  const spy = vi.spyOn(prototype, 'read').mockImplementation(async function* (...args) {
    readers.begun++;
    readers.open++;
    try {
      yield* read.apply(this, args);
    } finally {
      readers.open--;
    }
  });
  onTestFinished(() => spy.mockRestore());
  return readers;
}

test.each([
  ['keys alone', {}],
  ['a custom machine', { counter: Counter }],
])('members with %s close a snapshot that they have sent or restored', async (_, machines) => {
  const node = { snapshot: { keepEntries: 1, keepBytes: 1 } };
  const { clock, leader, members, run, start, stop } = await testCluster({ machines, node });
  const first = await leader();
  const behind = members.find((member) => member !== first).node.id;
  await stop(behind);
  for (let value = 0; value < 5; value++) await run(first.keys('a').set('x', value));
  await run(first.node.takeSnapshot());
  const readers = countReaders();
  const back = await start(behind);
  await run(back.ready());
  await clock.advance(5000);
  expect((await run(back.keys('a').get('x'))).content).toBe(4);
  expect(readers.begun).toBeGreaterThan(1);
  expect(readers.open).toBe(0);
});

test.each([
  ['KvMachine', () => KvMachine.create()],
  ['a defined machine', () => replayMachine(Counter)],
  [
    'combined machines',
    () => combineMachines({ counter: replayMachine(Counter) }, [{ counter: 1 }]),
  ],
])('a bare node with %s closes the snapshot from which it starts', async (_, create) => {
  const world = new World('a');
  onTestFinished(() => world.close());
  const storage = new MemoryStorage();
  await world.open('a', { storage, stateMachine: await create() });
  const first = await world.elect('a');
  await world.value(first.takeSnapshot());
  await world.value(first.close());
  const readers = countReaders();
  await world.value(world.open('a', { storage, stateMachine: await create() }));
  await world.clock.advance(1000);
  expect(readers).toEqual({ begun: 1, open: 0 });
});
