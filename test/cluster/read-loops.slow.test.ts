// A loop of reads from memory lets the event loop turn.
import { defineMachine } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { open } from '../support/open-cluster/members.ts';

const box = defineMachine({
  strict: true,
  state: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
  queries: { count: ({ count }) => count, broken: () => JSON.parse('') },
});
const KINDS = ['lease', 'local', { maxStalenessMs: 60_000 }, { atLeastIndex: 1 }];
const LOCAL = { consistency: 'local' } as const;
/** Far more reads than fit into a slice of time. */
const MANY = 20_000;

async function started(options = {}) {
  const cluster = await open({ data: ':memory:', machines: { box }, ...options });
  const written = Promise.all([cluster.keys('flags').set('go', 1), cluster.machines.box.add()]);
  await (options.clock?.run(written) ?? written);
  return cluster;
}

/** Reads until the event loop has turned three times. False if it never does. */
async function turnsDuring(read: () => Promise<unknown>): Promise<boolean> {
  for (let turn = 0; turn < 3; turn++) {
    let hasTurned = false;
    setImmediate(() => {
      hasTurned = true;
    });
    for (let count = 0; count < 10 * MANY && !hasTurned; count++) await read();
    if (!hasTurned) return false;
  }
  return true;
}

test.each([...KINDS.map((kind) => [kind, {}]), ['lease', { readLeaseMs: 100 }]])(
  'the event loop turns during a loop of reads with %j and %j',
  async (consistency, options) => {
    const cluster = await started(options);
    const { box: machine } = cluster.machines;
    expect(await turnsDuring(() => cluster.keys('flags').get('go', { consistency }))).toBe(true);
    expect(await turnsDuring(() => machine.count(undefined, { consistency }))).toBe(true);
    const failing = () => machine.broken(undefined, { consistency }).catch(() => undefined);
    expect(await turnsDuring(failing)).toBe(true);
  },
);

test('reads are answered in their order, also around a turn', async () => {
  const flags = (await started()).keys('flags');
  let [begun, answered, misplaced] = [0, 0, 0];
  const loop = async () => {
    while (begun < MANY) {
      const place = begun++;
      await flags.get('go', LOCAL);
      if (place !== answered++) misplaced++;
    }
  };
  await Promise.all([loop(), loop(), loop()]);
  expect(misplaced).toBe(0);
});

test('a loop of reads needs no step of a ManualClock', async () => {
  const clock = new ManualClock();
  const cluster = await started({ clock });
  for (let round = 0; round < 2; round++) {
    for (let count = 0; count < MANY; count++) await cluster.keys('flags').get('go', LOCAL);
    await clock.advance(1000);
  }
  expect(cluster.node.metrics().counters.readsAnswered.local).toBeGreaterThanOrEqual(2 * MANY);
  await clock.run(cluster.close());
});

test('a read needs no step of a clock whose time has jumped', async () => {
  const clock = new ManualClock();
  const cluster = await started({ clock });
  await cluster.keys('flags').get('go', LOCAL);
  vi.spyOn(clock, 'now').mockReturnValue(clock.now() + 100);
  const read = cluster.keys('flags').get('go', LOCAL);
  let isAnswered = false;
  void read.then(() => (isAnswered = true));
  for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setImmediate(resolve));
  vi.mocked(clock.now).mockRestore();
  const wasAnswered = isAnswered;
  await clock.advance(100);
  await clock.run(cluster.close());
  expect(wasAnswered).toBe(true);
});

test('a loop of reads needs no step of fake timers', async () => {
  const cluster = await started();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  for (let count = 0; count < MANY; count++) await cluster.keys('flags').get('go', LOCAL);
  vi.runOnlyPendingTimers();
  expect(cluster.node.metrics().counters.readsAnswered.local).toBeGreaterThanOrEqual(MANY);
  // Closing may wait for a fake timer, which would never fire once the real ones are back.
  let isClosed = false;
  void cluster.close().finally(() => (isClosed = true));
  while (!isClosed) await vi.advanceTimersByTimeAsync(10);
});

test('under a ManualClock, the event loop turns after about 500 reads', async () => {
  const clock = new ManualClock();
  const cluster = await started({ clock });
  await clock.advance(1000);
  let [count, hasTurned] = [0, false];
  setImmediate(() => (hasTurned = true));
  for (; count < MANY && !hasTurned; count++) await cluster.keys('flags').get('go', LOCAL);
  expect(count).toBeCloseTo(500, -2);
  await clock.run(cluster.close());
});

test('the event loop turns once reads have kept it for 2 ms', async () => {
  const clock = new ManualClock();
  const now = clock.now.bind(clock);
  let spentMs = 0;
  clock.now = () => now() + spentMs;
  const cluster = await started({ clock });
  await clock.advance(1000);
  let hasTurned = false;
  setImmediate(() => (hasTurned = true));
  for (; spentMs < 100 && !hasTurned; spentMs += 0.25) await cluster.keys('flags').get('go', LOCAL);
  expect(spentMs).toBe(2.5);
  await clock.run(cluster.close());
});
