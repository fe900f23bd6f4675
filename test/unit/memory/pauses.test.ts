// A memory cluster whose process is paused. A pause is a jump of the system's two clocks.

import { performance } from 'node:perf_hooks';
import { replayMachine } from 'coxswain';
import { afterEach, expect, test, vi } from 'vitest';
import { openCluster } from '../../../src/cluster/index.ts';
import { createMemoryCluster, defineMachine } from '../../../src/index.ts';

const Tickets = defineMachine({
  state: () => ({ last: 0 }),
  commands: { next: (state) => ++state.last },
  queries: { last: (state) => state.last },
});

afterEach(() => void vi.restoreAllMocks());

/** Returns a function that pauses the process after a number of turns of the event loop. */
function pausing() {
  const [now, wall] = [performance.now.bind(performance), Date.now];
  let pausedMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => now() + pausedMs);
  vi.spyOn(Date, 'now').mockImplementation(() => wall() + pausedMs);
  return function pause(ms: number, turns = 0) {
    if (turns > 0) setImmediate(pause, ms, turns - 1);
    else pausedMs += ms;
  };
}

test.each([400, 11_000, 3_600_000])(
  'after a pause of %i ms at any turn, a memory cluster keeps its leader and fails no call',
  async (ms) => {
    const pause = pausing();
    await using cluster = await createMemoryCluster({ stateMachine: () => replayMachine(Tickets) });
    const electing = cluster.leader();
    pause(ms);
    const leader = await electing;
    const { term } = leader.status();
    let last = 0;
    for (let turns = 0; turns < 8; turns++) {
      for (const node of cluster.nodes) {
        pause(ms, turns);
        expect(await Tickets.on(node).next()).toBe(++last);
        pause(ms, turns);
        expect(await Tickets.on(node).last()).toBe(last);
      }
    }
    expect(leader.status()).toMatchObject({ role: 'leader', term });
  },
);

test("after a pause of an hour at any turn, a cluster in ':memory:' fails no call", async () => {
  const pause = pausing();
  await using cluster = await openCluster({ data: ':memory:', machines: { tickets: Tickets } });
  for (let turns = 0; turns < 6; turns++) {
    pause(3_600_000, turns);
    expect(await cluster.machines.tickets.next()).toBe(turns + 1);
    pause(3_600_000, turns);
    await cluster.keys('app').set('turns', turns);
  }
});

test('a leader of a memory cluster does not answer by its lease after a pause', async () => {
  const pause = pausing();
  await using cluster = await createMemoryCluster({ stateMachine: () => replayMachine(Tickets) });
  const leader = await cluster.leader();
  const tickets = Tickets.on(leader);
  await tickets.next();
  await tickets.last();
  cluster.network.isolate(leader.id);
  pause(400);
  const read = leader.read(['last', 1], { consistency: 'lease', timeoutMs: 50 });
  await expect(read).rejects.toMatchObject({ outcome: 'not-applied' });
});

test('a memory cluster reports a pause as a stall if stall.loopMs is given', async () => {
  const pause = pausing();
  const options = { size: 1, stateMachine: () => replayMachine(Tickets), stall: { loopMs: 1000 } };
  await using cluster = await createMemoryCluster(options);
  const leader = await cluster.leader();
  const stall = new Promise((resolve) => leader.once('stall', resolve));
  pause(5000);
  expect(await stall).toMatchObject({ what: 'loop' });
});
