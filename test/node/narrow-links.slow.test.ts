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

/** Only the link between the leader and `far` is narrow. */
async function startFarSession() {
  const started = await start();
  const { cluster, far, run } = started;
  const { network } = cluster;
  const session = await run(cluster.node(far).openSession());
  const uplink = { commandBytes: 0, losesNext: false };
  const carry = network.carry.bind(network);
  network.carry = (from, to, parts) => {
    network.bytesPerSec = from === far || to === far ? 30_000 : Number.POSITIVE_INFINITY;
    if (from !== far || parts[0].length < 1000) return carry(from, to, parts);
    uplink.commandBytes += parts[0].length;
    if (!uplink.losesNext) return carry(from, to, parts);
    uplink.losesNext = false;
    return true;
  };
  return { ...started, session, uplink };
}

test.each([
  ['a long command', 1, 120_000],
  ['a queue of short commands', 120, 1000],
])('a session sends %s over a narrow link only once', async (_, count, bytes) => {
  const { clock, run, session, uplink } = await startFarSession();
  const calls = [];
  while (calls.length < count) {
    calls.push(session.propose(Buffer.alloc(bytes)));
    await clock.advance(1);
  }
  await run(Promise.all(calls));
  expect(uplink.commandBytes).toBeLessThan(140_000);
});

test('a session takes an answer that has waited behind long entries', async () => {
  const { clock, leader, run, session } = await startFarSession();
  await run(leader.propose(Buffer.alloc(120_000)));
  const call = session.propose('short');
  await clock.advance(1000);
  await run(leader.propose(Buffer.alloc(300_000)));
  await expect(run(call)).resolves.toMatchObject({ result: 0 });
});

test('a session repeats a lost command while later commands are answered', async () => {
  const { clock, run, session, uplink } = await startFarSession();
  uplink.losesNext = true;
  const lost = session.propose(Buffer.alloc(1000), { timeoutMs: 3000 });
  for (let count = 0; count < 6; count++) {
    await clock.advance(400);
    await run(session.propose('later'));
  }
  await expect(run(lost)).resolves.toMatchObject({ result: 0 });
});

test('a proposal on a busy link still ends at its timeout', async () => {
  const { cluster, far, run } = await startFarSession();
  const call = cluster.node(far).propose(Buffer.alloc(120_000), { timeoutMs: 3000 });
  await expect(run(call)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' });
});

test('a refused removal names the link of a voter that is receiving a long entry', async () => {
  const { clock, far, leader, near, run } = await startFarSession();
  await run(leader.propose(Buffer.alloc(300_000)));
  await clock.advance(5500);
  await expect(run(leader.removeMember(near))).rejects.toThrow(
    `${far} has a hung disk or a slow link`,
  );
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
