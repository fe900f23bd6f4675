// Whole nodes on links that are narrow or long.
import { createMemoryCluster } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';

async function start(options = {}, stateBytes = 0) {
  const clock = new ManualClock();
  const stateMachine = () => ({
    apply: () => 0,
    snapshot: () => Buffer.alloc(stateBytes),
    restore() {},
  });
  const run = (promise) => clock.run(promise, 60_000);
  const cluster = await run(createMemoryCluster({ size: 3, clock, stateMachine, ...options }));
  onTestFinished(() => run(cluster.close()));
  const leader = await run(cluster.leader());
  await run(leader.propose('first'));
  await clock.advance(500);
  const [near, far] = cluster.ids.filter((id) => id !== leader.status().id);
  return { clock, cluster, far, leader, near, run };
}

test.each(['leader', 'follower'])(
  'a command of the %s that outlasts the election timeout deposes nobody',
  async (role) => {
    const { clock, cluster, far, leader, near, run } = await start();
    const [{ term }, startMs] = [leader.status(), clock.now()];
    cluster.network.isolate(far);
    cluster.network.bytesPerSec = 30_000;
    await run((role === 'leader' ? leader : cluster.node(near)).propose(Buffer.alloc(90_000)));
    expect(clock.now() - startMs).toBeGreaterThan(3000);
    expect(leader.status()).toMatchObject({ role: 'leader', term });
  },
);

test('a long queue of short forwarded commands does not depose the leader', async () => {
  const { clock, cluster, far, leader, near, run } = await start();
  const { term } = leader.status();
  cluster.network.isolate(far);
  cluster.network.bytesPerSec = 30_000;
  const calls = [];
  for (let count = 0; count < 80; count++) {
    calls.push(cluster.node(near).propose(Buffer.alloc(1000)));
    await clock.advance(1);
  }
  await run(Promise.all(calls));
  expect(leader.status()).toMatchObject({ role: 'leader', term });
});

test.each([
  ['by default', {}, {}, 12],
  ['with maxInflightChunks', { maxInflightChunks: 4 }, {}, 4],
  ['with chunkBytes', { chunkBytes: 256 * 1024 }, {}, 4],
  ['after configure has set maxInflightChunks', {}, { maxInflightChunks: 2 }, 2],
  ['after configure has set something else', {}, { everyEntries: 999 }, 12],
])('a snapshot of 16 chunks has its window %s', async (_, snapshot, later, chunks) => {
  const { clock, cluster, far, leader, run } = await start(
    { snapshot: { keepEntries: 0, ...snapshot } },
    4 * 1024 ** 2 - 9999,
  );
  const { network } = cluster;
  leader.configure({ snapshot: later });
  network.isolate(far);
  await run(leader.propose('missed'));
  await run(leader.takeSnapshot());
  await clock.advance(1000);
  const sentMs = [];
  const carry = network.carry.bind(network);
  network.carry = (from, to, parts) => {
    if (parts[1]?.length > 100_000) sentMs.push(clock.now());
    return carry(from, to, parts);
  };
  network.delayMs = [75, 75];
  network.heal();
  await clock.until(() => cluster.node(far).status().applied === leader.status().applied, 60_000);
  const inFlight = sentMs.map(
    (ms) => sentMs.filter((each) => each >= ms && each < ms + 149).length,
  );
  expect(Math.max(...inFlight)).toBe(chunks);
});
