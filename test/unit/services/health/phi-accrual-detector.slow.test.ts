// Failure detection by heartbeats: who has failed, and when it is only we who hear nobody.
import { PhiAccrualDetector } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { createPrng, nextFloat } from '../../../../src/lib/prng.ts';
import { changesOf, node } from '../../../support/services/nodes.ts';

/** Nodes that send a heartbeat every `everyMs`, up to 5 % late, while they are in `alive`. */
function setUp(ids: readonly string[], { everyMs = 1000, ...options } = {}) {
  const clock = new ManualClock();
  const detector = new PhiAccrualDetector({ clock, ...options });
  const alive = new Set(ids);
  const prng = createPrng(1);
  const beat = (id) => {
    if (alive.has(id)) detector.heartbeat(id);
    clock.after(everyMs * (1 + 0.05 * nextFloat(prng)), () => beat(id));
  };
  for (const [at, id] of ids.entries()) clock.after((at * everyMs) / ids.length, () => beat(id));
  const statusOf = (id) => detector.statusOf(node(id));
  return { alive, changes: changesOf(detector), clock, detector, statusOf };
}

test('a node that falls silent is suspect and then failed, within a few seconds', async () => {
  const { alive, changes, clock, statusOf } = setUp(['a', 'b', 'c']);
  await clock.advance(30_000);
  alive.delete('a');
  await clock.advance(1500);
  expect(statusOf('a')).toBe('healthy');
  await clock.advance(2500);
  expect([statusOf('a'), statusOf('b'), statusOf('c')]).toEqual(['failed', 'healthy', 'healthy']);
  expect(changes.slice(3)).toEqual(['a: healthy to suspect', 'a: suspect to failed']);
});

test('a failed node is healthy again after three heartbeats', async () => {
  const { alive, clock, detector, statusOf } = setUp(['b', 'c']);
  const beat = async () => {
    detector.heartbeat('a');
    await clock.advance(1000);
  };
  for (let count = 0; count < 10; count++) await beat();
  await clock.advance(60_000);
  expect(statusOf('a')).toBe('failed');
  await beat();
  await beat();
  expect(statusOf('a')).toBe('failed');
  await beat();
  expect(statusOf('a')).toBe('healthy');
  expect(alive.size).toBe(2);
});

test('a long outage does not make the next one harder to notice', async () => {
  const { alive, clock, statusOf } = setUp(['a', 'b', 'c']);
  for (let outage = 0; outage < 2; outage++) {
    await clock.advance(10_000);
    expect(statusOf('a')).toBe('healthy');
    alive.delete('a');
    await clock.advance(4000);
    expect(statusOf('a')).toBe('failed');
    await clock.advance(40_000);
    alive.add('a');
  }
});

test.each([2, 3, 10])(
  'when all %i nodes fall silent at once, none of them fails for a minute',
  async (count) => {
    const ids = Array.from({ length: count }, (_, at) => `n${at}`);
    const { alive, changes, clock, statusOf } = setUp(ids);
    await clock.advance(30_000);
    alive.clear();
    await clock.advance(50_000);
    expect(new Set(ids.map(statusOf))).toEqual(new Set(['suspect']));
    for (const id of ids) alive.add(id);
    await clock.advance(2000);
    expect(new Set(ids.map(statusOf))).toEqual(new Set(['healthy']));
    alive.clear();
    await clock.advance(70_000);
    expect(new Set(ids.map(statusOf))).toEqual(new Set(['failed']));
    expect(changes).toHaveLength(count * 5);
  },
);

test('nodes that failed long ago do not protect others', async () => {
  const old = Array.from({ length: 20 }, (_, at) => `old-${at}`);
  const { alive, clock, statusOf } = setUp([...old, 'a', 'b', 'c']);
  await clock.advance(10_000);
  for (const id of old) alive.delete(id);
  await clock.advance(100_000);
  alive.delete('a');
  await clock.advance(5000);
  expect([statusOf('old-7'), statusOf('a'), statusOf('b')]).toEqual([
    'failed',
    'failed',
    'healthy',
  ]);
});

test('after a pause of this process, no node is suspect', async () => {
  let pausedMs = 0;
  const inner = new ManualClock();
  const clock = { now: () => inner.now() + pausedMs, after: inner.after.bind(inner) };
  const detector = new PhiAccrualDetector({ clock });
  const changes = changesOf(detector);
  const run = async (seconds) => {
    for (let second = 0; second < seconds; second++) {
      for (const id of ['a', 'b', 'c']) detector.heartbeat(id);
      await inner.advance(1000);
    }
  };
  await run(10);
  pausedMs = 120_000;
  expect(detector.phi('a')).toBeLessThan(1);
  await inner.advance(500);
  await run(10);
  expect(changes).toHaveLength(3);
});

test('a burst of messages does not make the silence after it suspicious', async () => {
  const clock = new ManualClock();
  const detector = new PhiAccrualDetector({ clock });
  const changes = changesOf(detector);
  for (let round = 0; round < 20; round++) {
    for (let message = 0; message < 300; message++) {
      for (const id of ['a', 'b']) detector.heartbeat(id);
      if (message % 30 === 0) await clock.advance(2);
    }
    await clock.advance(3000);
  }
  expect(changes).toEqual(['a: unknown to healthy', 'b: unknown to healthy']);
});

test('a node whose heartbeats become slower for good is healthy in the end', async () => {
  const { clock, detector, statusOf } = setUp(['b', 'c']);
  const beat = async (count, everyMs) => {
    for (let each = 0; each < count; each++) {
      detector.heartbeat('a');
      await clock.advance(everyMs);
    }
  };
  await beat(200, 1000);
  await beat(1, 10_000);
  expect(statusOf('a')).toBe('failed');
  await beat(30, 10_000);
  expect(statusOf('a')).toBe('healthy');
});

test('phi stays a number, however long the silence', async () => {
  const { alive, clock, detector } = setUp(['a'], { everyMs: 1000 });
  await clock.advance(10_000);
  expect(detector.phi('a')).toBeGreaterThanOrEqual(0);
  alive.clear();
  let last = detector.phi('a');
  for (let hour = 0; hour < 3; hour++) {
    await clock.advance(100_000);
    expect(Number.isFinite(detector.phi('a'))).toBe(true);
    expect(detector.phi('a')).toBeGreaterThan(last);
    last = detector.phi('a');
  }
  expect(detector.phi('x')).toBe(0);
});

test('the silence of a follower, as a leader reports it, counts as heartbeats', async () => {
  const clock = new ManualClock();
  const detector = new PhiAccrualDetector({ clock });
  const heardMs = { b: 0, c: 0 };
  for (let step = 0; step < 300; step++) {
    heardMs.b = clock.now();
    if (step < 200) heardMs.c = clock.now();
    await clock.advance(40);
    for (const id of ['b', 'c']) detector.heartbeat(id, clock.now() - heardMs[id]);
  }
  expect(detector.statusOf(node('b'))).toBe('healthy');
  expect(detector.statusOf(node('c'))).toBe('failed');
});

test('a follower that was silent for long before the first report is never healthy', async () => {
  const clock = new ManualClock();
  const detector = new PhiAccrualDetector({ clock });
  const changes = changesOf(detector);
  for (let report = 0; report < 50; report++) {
    detector.heartbeat('b', 20);
    detector.heartbeat('c', 100_000 + clock.now());
    await clock.advance(100);
  }
  expect(changes).toEqual([
    'b: unknown to healthy',
    'c: unknown to suspect',
    'c: suspect to failed',
  ]);
});

test('a node that is draining is shutting down, one that was forgotten is unknown', async () => {
  const { clock, detector, statusOf } = setUp(['a']);
  await clock.advance(5000);
  expect(detector.statusOf(node('a', { state: 'draining' }))).toBe('shuttingDown');
  detector.stop();
  expect(statusOf('a')).toBe('unknown');
});

test.each([
  [() => new PhiAccrualDetector({ treshold: 8 }), "there is no option 'treshold'"],
  [() => new PhiAccrualDetector().heartbeat(7), 'heartbeat: id is 7; accepted: a string'],
  [() => new PhiAccrualDetector().heartbeat('a', -1), 'heartbeat: agoMs is -1'],
])('a detector refuses wrong arguments, case %#', (call, message) => {
  expect(call).toThrow(message);
});

test('heardAt is the time of day of the latest heartbeat, not of its report', async () => {
  const clock = new ManualClock();
  const detector = new PhiAccrualDetector({ clock });
  detector.heartbeat('a');
  await clock.advance(5000);
  detector.heartbeat('a', 1000);
  detector.heartbeat('a', 3000);
  expect([detector.heardAt('a'), detector.heardAt('b')]).toEqual([
    clock.wallMs() - 1000,
    undefined,
  ]);
});
