// Whole nodes with the default timeouts, on links that carry less than is written.
import { createMemoryCluster } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';

async function start(size = 3) {
  const clock = new ManualClock();
  const stateMachine = () => ({ apply: () => 0, snapshot: () => Buffer.of(), restore() {} });
  const run = (promise) => clock.run(promise, 300_000);
  const timing = { heartbeatMs: 100, electionTimeoutMs: [1000, 2000] };
  const cluster = await run(createMemoryCluster({ size, clock, stateMachine, ...timing }));
  onTestFinished(() => run(cluster.close()));
  const leader = await run(cluster.leader());
  await run(leader.propose('first'));
  const { id: far, term } = leader.status();
  const near = cluster.ids.filter((id) => id !== far);
  const { network } = cluster;
  /** The bytes per second of the links between the first leader and each other member. */
  const speeds = new Map();
  const carry = network.carry.bind(network);
  network.carry = (from, to, parts) => {
    const speed = from === far ? speeds.get(to) : to === far ? speeds.get(from) : undefined;
    network.bytesPerSec = speed ?? speeds.get('all') ?? Number.POSITIVE_INFINITY;
    return carry(from, to, parts);
  };
  const terms = () => Math.max(...cluster.ids.map((id) => cluster.node(id).status().term)) - term;
  /** Writes on one member, and returns the number of the writes that were confirmed meanwhile. */
  const write = async (id, seconds, bytes, everyMs = 200) => {
    let confirmed = 0;
    for (let ms = 0; ms < seconds * 1000; ms += everyMs) {
      const proposal = cluster.node(id).propose(Buffer.alloc(bytes));
      proposal.then(() => confirmed++).catch(() => undefined);
      await clock.advance(everyMs);
    }
    return confirmed;
  };
  return { cluster, far, near, run, speeds, terms, write };
}

test.each([
  [3, 4000],
  [3, 8000],
  [3, 60_000],
  [5, 8000],
])(
  '%i members replace a congested leader within 20 s, with writes of %i bytes',
  async (size, bytes) => {
    const { far, near, speeds, terms, write } = await start(size);
    for (const id of near) speeds.set(id, 15_000);
    await write(far, 9, bytes);
    expect(terms()).toBe(0);
    await write(far, 10, bytes);
    expect(await write(near[0], 1, bytes)).toBe(5);
  },
);

test.each([3, 7, 12, 25])(
  'a leader whose second link is congested %i s later is replaced too',
  async (laterS) => {
    const { far, near, speeds, write } = await start();
    speeds.set(near[0], 15_000);
    await write(far, laterS, 8000);
    speeds.set(near[1], 15_000);
    await write(far, 19, 8000);
    expect(await write(near[1], 1, 8000)).toBe(5);
  },
);

test('one congested follower causes no election', async () => {
  const { far, near, speeds, terms, write } = await start();
  speeds.set(near[0], 15_000);
  expect([await write(far, 70, 8000), terms()]).toEqual([350, 0]);
});

test('long frames that leave the links free for most of the time cause no election', async () => {
  const { far, speeds, terms, write } = await start();
  speeds.set('all', 15_000);
  expect([await write(far, 60, 3000, 600), terms()]).toEqual([100, 0]);
});

test.each([
  [9.5, 0],
  [12, 1],
  [35, 1],
])(
  'on slow links, a command that takes %d s completes after %i elections',
  async (seconds, count) => {
    const { cluster, run, speeds, terms } = await start();
    speeds.set('all', 10_000);
    const propose = async () => {
      const leader = await cluster.leader();
      await leader.propose(Buffer.alloc(seconds * 10_000), { timeoutMs: 60_000 });
    };
    await run(propose().catch(propose));
    expect(terms()).toBe(count);
  },
);

test('after a doubt in vain, a member follows again in the middle of a long frame', async () => {
  const { cluster, far, near, speeds, write } = await start();
  speeds.set(near[0], 10_000);
  await write(far, 13, 300_000, 13_000);
  expect(cluster.node(near[0]).status().leader).toBeUndefined();
  await write(far, 4, 1);
  expect(cluster.node(near[0]).status().leader).toBe(far);
});
