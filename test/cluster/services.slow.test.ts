// The guarantees in docs/guide/services.md, with the default TTL, on whole members and workers.
import { describe, expect, test } from 'vitest';
import { CALLERS, testCluster } from '../support/cluster/test-cluster.ts';
import { idsOf } from '../support/services/registry-world.ts';

const TTL_MS = 15_000;

/** The process `id` has the node `x`, and the member `c` has `y`. All processes have a view. */
async function registered(id: string) {
  const cluster = await testCluster();
  const { clock, processOf, run } = cluster;
  const register = (by, node) =>
    processOf(by).services.register({ service: 'shop', id: node, address: by });
  const viewOf = (by) => processOf(by).services.view('shop');
  await run(Promise.all([...CALLERS, 'c'].map((by) => viewOf(by).ready())));
  const [own] = await run(Promise.all([register(id, 'x'), register('c', 'y')]));
  const events = [];
  for (const name of ['lost', 'again', 'replaced']) own.on(name, () => events.push(name));
  await clock.advance(100);
  const seen = () => CALLERS.map((by) => idsOf(viewOf(by)));
  return { ...cluster, events, own, register, seen, viewOf };
}

describe.each(CALLERS)('a node of the process %s', (id) => {
  test('leaves every view when it deregisters', async () => {
    const { clock, own, run, seen } = await registered(id);
    expect(seen()).toEqual(['xy', 'xy', 'xy']);
    await run(own.deregister());
    await clock.advance(100);
    expect(seen()).toEqual(['y', 'y', 'y']);
  });

  test('leaves after ttlMs while it is cut off, and registers again', async () => {
    const { clock, events, heal, isolate, seen, viewOf } = await registered(id);
    isolate(id);
    await clock.advance(8100);
    expect([idsOf(viewOf(id)), viewOf(id).isStale]).toEqual(['xy', true]);
    expect(viewOf(id).error).toBeDefined();
    await clock.advance(TTL_MS - 8500);
    expect(idsOf(viewOf('c'))).toBe('xy');
    // A new leader extends the lease at the next heartbeat of `y`, a third of the TTL later.
    await clock.advance(id === 'a' ? 500 + TTL_MS / 3 : 500);
    expect(idsOf(viewOf('c'))).toBe('y');
    heal();
    await clock.until(() => events.length === 2 && seen().join() === 'xy,xy,xy');
    expect(events).toEqual(['lost', 'again']);
  });

  test('is replaced for good by a second process', async () => {
    const { clock, events, register, run, viewOf } = await registered(id);
    await run(register('c', 'x'));
    await clock.advance(TTL_MS + 1000);
    expect([events, viewOf(id).getNode('x').address]).toEqual([['replaced'], 'c']);
  });
});

test('without a majority, a new view waits, and register rejects after 10 s', async () => {
  const { clock, heal, isolate, processOf, register, run, seen } = await registered('c');
  for (const id of 'abc') isolate(id);
  const ends = [];
  const views = CALLERS.map((id) => processOf(id).services.view('other').ready());
  for (const call of [...views, ...CALLERS.map((id) => register(id, id))]) {
    call.then(
      () => ends.push('done'),
      ({ code }) => ends.push(code),
    );
  }
  await clock.advance(9900);
  expect(ends).toEqual([]);
  await clock.advance(200);
  expect([ends, seen()]).toEqual([Array(3).fill('ERR_TIMEOUT'), Array(3).fill('xy')]);
  heal();
  await run(Promise.all(views));
});

test.each([
  ['a', 2 * TTL_MS],
  ['b', TTL_MS],
  ['w1', TTL_MS],
])('a node that dies with %s leaves the views within %i ms', async (id, limitMs) => {
  const { clock, crash, viewOf } = await registered(id);
  const seen = () => ['c', id === 'w1' ? 'b' : 'w1'].map((by) => idsOf(viewOf(by)));
  await crash(id);
  await clock.advance(TTL_MS - 300);
  expect(seen()).toEqual(['xy', 'xy']);
  await clock.advance(limitMs - TTL_MS + 400);
  expect(seen()).toEqual(['y', 'y']);
});

test.each(CALLERS)('a view on %s logs one line for an outage, and one for its end', async (id) => {
  const { clock, heal, isolate, lines, processOf, run } = await testCluster();
  const view = processOf(id).services.view('shop');
  await run(view.ready());
  isolate(id);
  await clock.advance(40_000);
  heal();
  await clock.advance(15_000);
  expect([view.isStale, view.error]).toEqual([false, undefined]);
  expect(lines.filter((line) => line.includes('the view of'))).toEqual([
    expect.stringContaining('may be stale'),
    expect.stringContaining('is current again'),
  ]);
});
