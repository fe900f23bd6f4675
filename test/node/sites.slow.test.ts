// Two sites that are clusters of three, and replicate to each other while leaders are killed.
import { KvClient } from 'coxswain/kv';
import { SyncObserver } from 'coxswain/sync';
import { ManualClock } from 'coxswain/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SiteCluster } from '../support/sync/site-cluster.ts';
import { SyncLines } from '../support/sync/sync-lines.ts';

let clock: ManualClock;
let lines: SyncLines;
let eu: SiteCluster;
let us: SiteCluster;

beforeEach(async () => {
  clock = new ManualClock();
  lines = new SyncLines(clock);
  eu = await SiteCluster.open({ clock, lines }, 'eu');
  us = await SiteCluster.open({ clock, lines }, 'us');
  const all = eu.ids.flatMap((id) => [eu.startEngine(id, 'us'), us.startEngine(id, 'eu')]);
  await value(Promise.all(all));
});
afterEach(async () => {
  await value(Promise.all([eu.close(), us.close()]));
  await clock.settle();
  expect(clock.pendingTimers, 'timers that are left after everything was closed').toBe(0);
});

async function value<T>(promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const settle = () => {
    isSettled = true;
  };
  promise.then(settle, settle);
  await clock.until(() => isSettled);
  return promise;
}

/** All running members of both sites have the same keys. */
function isSame(): boolean {
  const texts = [eu, us].flatMap((site) => [...site.engines.keys()].map((id) => site.text(id)));
  return new Set(texts).size === 1;
}

/** Writes, with another member if one is down, and returns when it is acknowledged. */
async function write(site: SiteCluster, key: string): Promise<void> {
  for (;;) {
    const [id] = site.engines.keys();
    try {
      await site.keys(id ?? '').set(key, `${key} of ${site.name}`);
      return;
    } catch (error) {
      if ((error as { retryable?: boolean }).retryable !== true) throw error;
      await new Promise<void>((resolve) => void clock.after(50, resolve));
    }
  }
}

test('only the leaders ask, and all members of both sites get all keys', async () => {
  await value(Promise.all([write(eu, 'a'), write(us, 'b')]));
  await clock.until(isSame);
  expect(eu.text('b').split('\n')).toHaveLength(2);
  await clock.advance(30_000);
  const askers = new Set(lines.asked.map(({ asker }) => asker));
  expect([...askers].sort()).toEqual([`eu/${eu.leader}`, `us/${us.leader}`]);
});

test('each member of a site answers while the others cannot be reached', async () => {
  for (const id of us.ids) {
    for (const other of us.ids) if (other !== id) lines.cut(`us/${other}`);
    const key = `only ${id} can be reached`;
    await value(write(eu, key));
    await clock.until(() => us.ids.every((each) => us.text(each).includes(key)), 120_000);
    lines.heal();
  }
});

test('both sites have every acknowledged write after the leaders of both were killed', async () => {
  const written: string[] = [];
  const writing = [eu, us].map(async (site) => {
    for (let at = 0; at < 60; at++) {
      const key = `${site.name} ${at}`;
      await write(site, key);
      written.push(key);
      await new Promise<void>((resolve) => void clock.after(20, resolve));
    }
  });
  const killing = (async () => {
    for (const [site, peer] of [
      [eu, 'us'],
      [us, 'eu'],
      [eu, 'us'],
    ] as const) {
      await new Promise<void>((resolve) => void clock.after(300, resolve));
      const id = site.leader ?? 'a';
      await site.kill(id);
      await new Promise<void>((resolve) => void clock.after(500, resolve));
      await site.restart(id, peer);
    }
  })();
  await value(Promise.all([...writing, killing]));
  await clock.until(isSame, 120_000);
  const text = us.text('a');
  expect(written.filter((key) => !text.includes(`${key} false`))).toEqual([]);
  expect(written).toHaveLength(120);
});

test('an engine closes at once, also while its cluster has no leader', async () => {
  await eu.kill('b');
  await eu.kill('c');
  await value(write(us, 'nobody at eu can take this'));
  await clock.advance(3000);
  expect(eu.leader).toBeUndefined();
  const now = clock.now();
  await value(eu.engines.get('a')?.close() ?? Promise.reject(new Error('it does not run')));
  expect(clock.now() - now).toBeLessThan(200);
});

test('an engine that starts during an election waits for the leader', async () => {
  for (const id of ['a', 'b', 'c']) await eu.kill(id);
  const starting = eu.restart('a', 'us');
  starting.catch(() => undefined);
  await clock.advance(15_000);
  await value(Promise.all([eu.restart('b', 'us'), starting]));
  await value(write(us, 'later'));
  await clock.until(isSame, 120_000);
});

test('a site and an observer leave a member that answers but has lost its cluster', async () => {
  // Only `us` asks, as if it were behind a firewall.
  for (const engine of eu.engines.values()) engine.pause();
  await clock.advance(1000);
  const asked = lines.asked.filter(({ to }) => to === 'eu').at(-1)?.address ?? '';
  const [lost = '', other = ''] = [asked.slice(-1), eu.ids.find((id) => !asked.endsWith(id))];
  const observer = new SyncObserver({
    name: 'edge',
    source: 'eu',
    addresses: [asked, `eu/${other}`],
    namespace: 'shop',
    carrier: lines.carrier('edge'),
    clock,
    random: () => 0.5,
  });
  await value(observer.start());
  eu.isolate(lost);
  await clock.advance(3000);
  await value(eu.keys(other).set('news', 1));
  await clock.advance(45_000);
  const found = { site: us.text('a').includes('news'), observer: observer.get('news') === 1 };
  await value(observer.close());
  expect(found).toEqual({ site: true, observer: true });
});

test('waitForAll resolves on every member, and only once the peer has the write', async () => {
  for (const id of eu.ids) {
    for (const point of [{}, undefined]) {
      const key = `by ${id}, ${point === undefined}`;
      const { revision } = await value(eu.keys(eu.leader).set(key, 1));
      const peers = await value(eu.engines.get(id).waitForAll(point ?? { sent: revision }));
      expect(peers.map(({ site }) => site)).toEqual(['us']);
      expect(us.ids.some((each) => us.text(each).includes(key))).toBe(true);
    }
  }
});

test('waitForAll on a member that lacks the write does not take the peer for current', async () => {
  await value(eu.engines.get('a').waitForAll());
  const follower = eu.ids.find((id) => id !== eu.leader);
  const engine = eu.engines.get(follower);
  await value(engine.waitForAll());
  eu.isolate(follower);
  eu.engines.get(eu.leader).pause();
  us.engines.get(us.leader).pause();
  await value(eu.keys(eu.leader).set('late', 1));
  await expect(value(engine.waitForAll({}, { timeoutMs: 2000 }))).rejects.toThrow(/catch up/);
});

test('waitForAll names an unreachable peer, stops asking, and checks its revision', async () => {
  const { revision } = await value(eu.keys('a').set('first', 1));
  const follower = eu.ids.find((id) => id !== eu.leader);
  const engine = eu.engines.get(follower);
  await expect(value(engine.waitForAll({ sent: revision + 1000 }))).rejects.toThrow(/only at rev/);
  for (const id of us.ids) lines.cut(`us/${id}`);
  await value(eu.keys('a').set('second', 1));
  await expect(value(engine.waitForAll({}, { timeoutMs: 5000 }))).rejects.toMatchObject({
    code: 'ERR_TIMEOUT',
    message: expect.stringMatching(/us did not apply revision \d+/),
  });
  const waiting = Promise.all(Array.from({ length: 50 }, () => engine.waitForAll()));
  const asks = () => lines.asked.filter(({ asker }) => asker === `eu/${follower}`).length;
  lines.heal();
  await value(waiting);
  const before = asks();
  await clock.advance(10_000);
  expect(asks()).toBe(before);
});

/** Restarts the engines, so that `us` connects only to `eu/a`, and `eu` has no addresses. */
async function connectOneWay(): Promise<void> {
  const engines = [...eu.engines.values(), ...us.engines.values()];
  await value(Promise.all(engines.map((engine) => engine.close())));
  const start = (id) => [eu.startEngine(id, 'us', []), us.startEngine(id, 'eu', ['a'])];
  await value(Promise.all(eu.ids.flatMap(start)));
}

test('waitForAll resolves on members that a peer without addresses never contacts', async () => {
  await connectOneWay();
  const wait = async (id: string, key: string) => {
    const { revision } = await eu.keys(id).set(key, 1);
    const [peer] = await eu.engines.get(id).waitForAll({ sent: revision }, { timeoutMs: 3000 });
    expect(peer.sent).toBeGreaterThanOrEqual(revision);
    expect(us.ids.some((each) => us.text(each).includes(key))).toBe(true);
  };
  for (const round of [1, 2]) await value(Promise.all(eu.ids.map((id) => wait(id, id + round))));
  await clock.advance(1000);
  const { revision } = eu.machine('a');
  await clock.advance(5000);
  expect(eu.machine('a').revision, 'an idle site writes nothing').toBe(revision);
});

test('a receipt covers no later write, and an overdue one delays no earlier write', async () => {
  await connectOneWay();
  const [b, c] = ['b', 'c'].map((id) => eu.engines.get(id));
  const first = await value(eu.keys('b').set('first', 1));
  await value(b.waitForAll());
  for (const engine of us.engines.values()) engine.pause();
  await clock.advance(100);
  await value(eu.keys('b').set('second', 1));
  const late = b.waitForAll({}, { timeoutMs: 5000 }).catch((error) => error);
  await clock.advance(500);
  await value(c.waitForAll({ sent: first.revision }, { timeoutMs: 1000 }));
  const { revision } = eu.machine('a');
  expect(await value(late)).toMatchObject({ code: 'ERR_TIMEOUT' });
  expect(eu.machine('a').revision - revision, 'requests are not repeated').toBeLessThan(3);
});

test('a member answers a request for a receipt in format 1', async () => {
  await connectOneWay();
  const stored = new KvClient({ proposer: eu.node('b'), namespace: '.sync' });
  await value(stored.set('receipt-request us', { format: 1, revision: 1 }));
  await clock.advance(1000);
  const receipt = await value(stored.get('receipt us'));
  expect(receipt?.content).toEqual({ format: 1, revision: expect.any(Number) });
});

test('a leader that has lost its cluster stops asking, and its successor sends', async () => {
  const deposed = eu.leader ?? '';
  for (const engine of us.engines.values()) engine.pause();
  eu.isolate(deposed);
  const successor = () =>
    eu.ids.find((id) => eu.node(id).status().role === 'leader' && id !== deposed);
  await clock.until(() => successor() !== undefined);
  await value(eu.keys(successor() ?? '').set('after', 1));
  await clock.until(() => us.text('a').includes('after'), 120_000);
  await clock.advance(10_000);
  const before = lines.asked.length;
  await clock.advance(60_000);
  const askers = new Set(lines.asked.slice(before).map(({ asker }) => asker));
  expect([...askers]).toEqual([`eu/${successor()}`]);
});
