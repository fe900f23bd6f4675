import { readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CoxswainError } from 'coxswain';
import { onLiveState } from 'coxswain/cluster';
import { byteValues, jsonValues, KvMachine, proposeWrites } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { CacheFile } from '../../src/cluster/keys/cache-file.ts';
import { pause } from '../../src/host/index.ts';
import { until } from '../support/http/served.ts';
import { TestMachine } from '../support/kv/machine.ts';
import { proposerOf } from '../support/kv/proposer.ts';
import { backedWorld } from '../support/open-cluster/backends.ts';
import { open, tempFolder } from '../support/open-cluster/members.ts';

const writesOf = (count: number, value: number) =>
  Array.from({ length: count }, (_, at) => {
    return { namespace: 'flags', key: `key ${at}`, content: Buffer.from(`${value}`) };
  });

test('live resolves with every key of a namespace that takes several pages', async () => {
  const { clock, clusterOn, follower, settled } = await backedWorld();
  const cluster = clusterOn(follower);
  await settled(proposeWrites(cluster.proposer, { writes: writesOf(300, 1) }));
  const live = await settled(cluster.live('flags').then((live) => ({ live, size: live.size })));
  expect(live.size).toBe(300);
  await settled(cluster.keys('flags').delete('key 0'));
  await settled(cluster.keys('flags').set('__proto__', null));
  await clock.advance(200);
  expect([live.live.has('key 0'), live.live.get('__proto__')]).toEqual([false, null]);
});

test('live keeps its values in an outage, and never shows a mixed state', async () => {
  const settings = { keepRevisions: 5 };
  const { clock, clusterOn, follower, leader, members, settled } = await backedWorld({ settings });
  const { proposer } = clusterOn(leader);
  await settled(proposeWrites(proposer, { writes: writesOf(300, 1) }));
  const live = await settled(clusterOn(follower).live<number>('flags'));
  members.network.isolate(follower);
  for (const value of [2, 3])
    await settled(proposeWrites(proposer, { writes: writesOf(200, value) }));
  const deletions = writesOf(300, 0).map(({ key, namespace }) => ({ namespace, key }));
  await settled(proposeWrites(proposer, { writes: deletions.slice(200) }));
  members.node(leader).configure({ snapshot: { keepEntries: 0 } });
  await settled(members.node(leader).takeSnapshot());
  await clock.advance(20_000);
  expect(live.state.ageMs).toBeGreaterThanOrEqual(20_000);

  members.network.delayMs = [10, 10];
  members.network.heal();
  const seen = new Set<string>();
  await clock.until(() => {
    seen.add(`${live.size} × ${[...new Set([...live].map(([, value]) => value))]}`);
    return live.state.ageMs < 2000;
  });
  expect([...seen]).toEqual(['300 × 1', '200 × 3']);
});

test('without a majority, live starts from stored keys, and a new member waits', async () => {
  const { clock, clusterOn, follower, leader, members, settled } = await backedWorld();
  await settled(clusterOn(leader).keys('flags').set('stop-payments', true));
  await clock.advance(200);
  for (const id of members.ids) await settled(members.stop(id));
  await settled(members.start(follower));

  const waiting = clusterOn(follower).live('flags', { timeoutMs: 9000 });
  await expect(settled(waiting)).rejects.toThrow(/live: not done in 9000 ms: .*leader/);
  const live = await settled(clusterOn(follower, { hasStoredState: true }).live('flags'));
  expect(live.get('stop-payments')).toBe(true);
  expect(live.state).toMatchObject({ source: 'disk', ageMs: Number.POSITIVE_INFINITY });

  await settled(members.start(leader));
  await clock.until(() => live.state.source === 'cluster');
});

test('a value that live cannot decode is logged, and the key keeps its last value', async () => {
  const { clock, clusterOn, leader, lines, settled } = await backedWorld({ size: 1 });
  const cluster = clusterOn(leader);
  await settled(cluster.keys('flags').set('limit', 5));
  const live = await settled(cluster.live('flags'));
  await settled(cluster.keys('flags', { codec: byteValues() }).set('limit', Buffer.from('{')));
  await clock.advance(10);
  expect(JSON.stringify(live)).toBe('{"limit":5}');
  expect(lines.join()).toContain('flags/limit cannot be decoded');
});

test('live refuses a wrong namespace or option at once', async () => {
  const { clusterOn, leader, settled } = await backedWorld({ size: 1 });
  const { live } = clusterOn(leader);
  for (const call of [() => live('a/b'), () => live(undefined), () => live('a', { cahce: 'x' })]) {
    await expect(settled(call())).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
  }
});

test('live stays current while writes to other namespaces compact the changes', async () => {
  const settings = { keepRevisions: 5 };
  const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1, settings });
  const cluster = clusterOn(leader);
  await settled(cluster.keys('flags').set('beta', true));
  const live = await settled(cluster.live('flags'));
  for (let at = 0; at < 100; at++) await settled(cluster.keys('orders').set(`${at}`, at));
  await clock.advance(10_000);
  expect(live.state.ageMs).toBeLessThan(2000);
  await settled(cluster.keys('flags').set('gamma', true));
  await clock.advance(10);
  expect(live.toJSON()).toEqual({ beta: true, gamma: true });
});

test('live does not skip a change that a remote feed delivers late', async () => {
  const { clock, clusterOn, leader, members, settled } = await backedWorld();
  const machine = members.machine(leader);
  const wakes = [];
  const feed = {
    get revision() {
      return machine.revision;
    },
    changeAfter: (...both) => (wakes.length > 0 ? undefined : machine.changeAfter(...both)),
    onChange: (watched, wake) => machine.onChange(watched, (seen) => wakes.push(() => wake(seen))),
    onGrant: machine.onGrant.bind(machine),
  };
  const cluster = clusterOn(leader, { feed });
  const live = await settled(cluster.live('flags'));
  await settled(cluster.keys('flags').set('beta', true));
  await clock.advance(3000);
  wakes.pop()();
  await clock.settle();
  expect(live.get('beta')).toBe(true);
});

test('live and a view log an outage once, have it as their error, and log the return', async () => {
  const { clock, clusterOn, follower, lines, members, settled } = await backedWorld();
  const cluster = clusterOn(follower);
  const [live, view] = [await settled(cluster.live('flags')), cluster.services.view('shop')];
  await settled(view.ready());
  members.network.isolate(follower);
  await clock.advance(30_000);
  expect([live.state.error?.name, view.error?.name, view.isStale]).toEqual([
    'CoxswainError',
    'CoxswainError',
    true,
  ]);
  members.network.heal();
  await clock.advance(10_000);
  expect([live.state.error, view.error, view.isStale]).toEqual([undefined, undefined, false]);
  expect(lines.sort()).toEqual([
    expect.stringMatching(/^live\('flags'\) cannot follow the cluster/),
    "live('flags') is current again {}",
    expect.stringMatching(/^the view of the service 'shop' cannot follow/),
    "the view of the service 'shop' is current again {}",
  ]);
});

/** A process whose cluster can refuse it, lose its keys, and stop delivering changes. */
async function unreliable() {
  const world = await backedWorld({ size: 1, epochMs: 1_700_000_000_000 });
  const door = { kv: new TestMachine(await KvMachine.create()), error: undefined, reads: 0 };
  const read = async (query, options) => {
    door.reads++;
    if (door.error?.retryable) await pause(world.clock, options.timeoutMs, options.signal);
    if (door.error) throw door.error;
    return proposerOf(door.kv).read(query, options);
  };
  const feed = {
    get revision() {
      return door.kv.machine.revision;
    },
    changeAfter: (...both) => door.kv.machine.changeAfter(...both),
    onChange: (...both) => door.kv.machine.onChange(...both),
    onGrant: () => undefined,
  };
  const process = (more = {}, addresses = ['a', 'b']) =>
    world.clusterOn(world.leader, {
      addresses,
      proposer: { read, propose() {} },
      feed: Object.assign(feed, more),
    });
  const set = (key, value, namespace = 'flags') =>
    door.kv.apply({ type: 'write', writes: [{ namespace, key, content: Buffer.from(value) }] });
  /** Files are written in real time, which the manual clock does not wait for. */
  const eventually = (check) => until(() => world.clock.advance(200).then(check));
  const opened = async (cluster, ...given) => {
    let live: unknown;
    void cluster.live(...given).then((each) => (live = each));
    await eventually(() => expect(live).toBeDefined());
    return live;
  };
  const wipe = async () => Object.assign(door, { kv: new TestMachine(await KvMachine.create()) });
  const cache = join(tempFolder(), 'flags.json');
  return { ...world, cache, door, eventually, opened, process, set, wipe };
}

const stored = (path) => JSON.parse(readFileSync(path, 'utf8'));
const OUTAGE = new CoxswainError('ERR_TIMEOUT', 'no answer', { retryable: true });

test('live backs off while its token is refused, and the ready of a view rejects', async () => {
  const { clock, door, lines, process, settled } = await unreliable();
  const cluster = process();
  const live = await settled(cluster.live('flags'));
  door.error = new CoxswainError('ERR_ACCESS_DENIED', 'unknown token');
  await clock.advance(60_000);
  expect(door.reads).toBeLessThan(20);
  expect([live.state.error, lines]).toEqual([door.error, [expect.stringMatching(/unknown token/)]]);
  await expect(settled(cluster.services.view('shop').ready())).rejects.toBe(door.error);
  door.error = undefined;
  await clock.advance(10_000);
  expect(live.state.error).toBeUndefined();
});

test('live reports changes that do not arrive although reads work, and lists again', async () => {
  const { clock, lines, process, set, settled } = await unreliable();
  const stuck = { changeAfter: () => undefined, onChange: () => () => 0, confirm: (at) => at };
  const live = await settled(process(stuck).live('flags'));
  set('beta', '1');
  await clock.advance(9000);
  expect(live.state.ageMs).toBeGreaterThanOrEqual(9000);
  await clock.advance(4000);
  expect([live.get('beta'), lines[0]]).toEqual([1, expect.stringContaining('long polls')]);
});

test('in a known outage, further namespaces take their defaults after a short wait', async () => {
  const { clock, door, lines, process, settled } = await unreliable();
  const [cluster, startMs] = [process(), clock.now()];
  door.error = OUTAGE;
  for (const name of 'abc') await settled(cluster.live(name, { defaults: { on: true } }));
  expect(clock.now() - startMs).toBe(3600);
  expect(lines.filter((line) => line.includes('starts from its defaults'))).toHaveLength(3);
});

test('the age of a cache counts from the last confirmation, not the last change', async () => {
  const { cache, clock, door, eventually, opened, process, set } = await unreliable();
  set('beta', '1');
  await opened(process(), 'flags', { cache });
  const [{ ino }, quietUntil] = [statSync(cache), clock.wallMs() + 60_000];
  await clock.advance(65_000);
  await eventually(() => expect(stored(cache).confirmedAt).toBeGreaterThan(quietUntil));
  expect(statSync(cache).ino).toBe(ino);
  door.error = OUTAGE;
  const { state } = await opened(process(), 'flags', { cache });
  expect(state).toMatchObject({ source: 'cache', error: OUTAGE });
  expect(state.ageMs).toBeLessThan(clock.wallMs() - quietUntil);
});

test.each([
  ['while it runs', false, 0],
  ['before it starts', true, 0],
  ['and is at a higher revision when it starts', true, 5],
])('live keeps its keys if the cluster loses its disk %s', async (_, restarts, others) => {
  const { cache, clock, eventually, lines, opened, process, set, wipe } = await unreliable();
  for (const key of ['a', 'b']) set(key, '1');
  let live = await opened(process(), 'flags', { cache });
  if (restarts) live.close();
  await wipe();
  for (let at = 0; at < others; at++) set('k', '1', 'other');
  if (restarts) live = await opened(process(), 'flags', { cache, defaults: {} });
  await clock.advance(10_000);
  expect([live.size, stored(cache).keys.length]).toEqual([2, 2]);
  expect(live.state.error).toMatchObject({ code: 'ERR_WRONG_CLUSTER' });
  expect(lines.filter((line) => line.includes('has lost them'))).toHaveLength(1);

  set('c', '2');
  await eventually(() => expect(stored(cache).keys).toEqual([['c', 'Mg==']]));
  expect([live.toJSON(), live.state.error]).toEqual([{ c: 2 }, undefined]);
  expect(stored(`${cache}.revision-2`).keys).toHaveLength(2);
});

test('live takes keys that were deleted while it was away for deleted', async () => {
  const { cache, door, lines, opened, process, set } = await unreliable();
  set('a', '1');
  (await opened(process(), 'flags', { cache })).close();
  door.kv.apply({ type: 'write', writes: [{ namespace: 'flags', key: 'a', delete: true }] });
  const live = await opened(process(), 'flags', { cache });
  expect([live.size, stored(cache).keys, lines]).toEqual([0, [], []]);
});

test('a cache file of many pieces and odd keys is read as written, and not if cut', async () => {
  const cluster = { addresses: Array.from({ length: 500 }, (_, at) => `${at}`), feed: {} };
  const namespace = `,"keys":[é${'\x01'.repeat(1000)}`;
  const file = new CacheFile(join(tempFolder(), 'cache'), namespace, jsonValues(), cluster);
  const values = new Map(Array.from({ length: 3000 }, (_, at) => [`"],\\😀\n${at}`, [at]]));
  const keys = { revision: 7, confirmedAt: 9, values: values.set('long', 'x'.repeat(200_000)) };
  await file.write(keys);
  expect(await file.read()).toEqual(keys);
  writeFileSync(file.path, JSON.stringify(stored(file.path)));
  expect(await file.read()).toEqual(keys);
  truncateSync(file.path, statSync(file.path).size - 2);
  await expect(file.read()).rejects.toThrow('cut short');
});

test('closing a cluster waits for the cache file that is being written', async () => {
  const cluster = await open({ data: ':memory:' });
  await cluster.keys('flags').set('beta', 1);
  const cache = join(tempFolder(), 'flags.json');
  const closed = new Promise((resolve) => {
    const encode = () => {
      resolve(cluster.close());
      return Buffer.from('1');
    };
    cluster.live('flags', { cache, codec: { ...jsonValues(), encode } }).catch(() => undefined);
  });
  await closed;
  expect(readdirSync(dirname(cache))).toEqual(['flags.json']);
});

test('the cache replaces an undecodable value if the history has no good one', async () => {
  const { cache, opened, process, set } = await unreliable();
  set('provider', '"acme"');
  (await opened(process(), 'flags', { cache })).close();
  for (let at = 0; at < 20; at++) set('provider', 'globex');
  const live = await opened(process(), 'flags', { cache, defaults: { provider: 'none' } });
  expect([live.get('provider'), stored(cache).keys]).toEqual([
    'acme',
    [['provider', btoa('"acme"')]],
  ]);
});

test("the cache has the stored keys, and not the defaults of a release's schemas", async () => {
  const { cache, door, opened, process, set } = await unreliable();
  set('later', '1');
  await opened(process(), 'flags', { cache, schemas: { pool: z.number().default(10) } });
  door.error = OUTAGE;
  const schemas = { pool: z.number().default(20), later: z.number() };
  expect((await opened(process(), 'flags', { cache, schemas })).toJSON()).toEqual({
    pool: 20,
    later: 1,
  });
  expect((await opened(process(), 'flags', { defaults: { later: 2 }, schemas })).toJSON()).toEqual({
    pool: 20,
    later: 2,
  });
});

test('onLiveState reports each end and start of an outage once, until cancelled', async () => {
  const { clock, door, process, settled } = await unreliable();
  door.error = OUTAGE;
  const live = await settled(process().live('flags', { defaults: {} }));
  const errors = [];
  onLiveState(live, (): unknown => Promise.reject(new Error('a mistake')));
  const cancel = onLiveState(live, ({ error }) => errors.push(error) === 3 && cancel());
  for (const error of [OUTAGE, undefined, OUTAGE, undefined, OUTAGE]) {
    door.error = error;
    await clock.advance(10_000);
  }
  expect(errors).toEqual([undefined, OUTAGE, undefined]);
});

test('in an outage, a cache serves only a process with an address of its writer', async () => {
  const { cache, door, lines, opened, process, set } = await unreliable();
  set('skipPayment', 'true');
  (await opened(process(), 'flags', { cache })).close();
  door.error = OUTAGE;
  const options = { cache, defaults: { skipPayment: false } };
  const valueAt = async (...addresses) =>
    (await opened(process({}, addresses), 'flags', options)).get('skipPayment');
  expect([await valueAt('b', 'c'), await valueAt('c')]).toEqual([true, false]);
  expect(lines.join()).toContain('a cluster with other addresses');
});

test.each([
  ['another cluster at the same address', 'two.1', ['a'], false],
  ['a restored copy at another address', 'one.2', ['c'], false],
  ['the same cluster at another address', 'one.1', ['c'], true],
])('the cache as a last good value for %s', async (_, birth, addresses, wanted) => {
  const { cache, opened, process, set, wipe } = await unreliable();
  set('skipPayment', 'true');
  (await opened(process({ birth: 'one.1' }), 'flags', { cache })).close();
  await wipe();
  set('skipPayment', 'no JSON');
  const options = { cache, defaults: { skipPayment: false } };
  const live = await opened(process({ birth }, addresses), 'flags', options);
  expect(live.get('skipPayment')).toBe(wanted);
});

test("the keys of another cluster's cache do not count as lost", async () => {
  const { cache, opened, process, set, wipe } = await unreliable();
  set('skipPayment', 'true');
  (await opened(process(), 'flags', { cache })).close();
  await wipe();
  const live = await opened(process({}, ['c']), 'flags', { cache });
  expect([live.size, live.state.error]).toEqual([0, undefined]);
});

test('a kept required key neither hides a loss of the keys, nor passes for one', async () => {
  const { cache, clock, door, lines, opened, process, set, wipe } = await unreliable();
  const options = { cache, schemas: { max: z.number() } };
  set('max', '1');
  door.kv.apply({ type: 'write', writes: [{ namespace: 'flags', key: 'max', delete: true }] });
  (await opened(process(), 'flags', options)).close();
  const live = await opened(process(), 'flags', options);
  expect([live.get('max'), live.state.error]).toEqual([1, undefined]);
  expect(lines.join()).not.toContain('restored');
  set('other', '2');
  await clock.advance(2000);
  await wipe();
  await clock.advance(10_000);
  expect([live.toJSON(), live.state.error.code]).toEqual([
    { max: 1, other: 2 },
    'ERR_WRONG_CLUSTER',
  ]);
});

test('a release may retire a required key, and change the default of another', async () => {
  const { cache, door, lines, opened, process, set } = await unreliable();
  set('max', '1');
  door.kv.apply({ type: 'write', writes: [{ namespace: 'flags', key: 'max', delete: true }] });
  const schemas = { max: z.number(), pool: z.number() };
  (await opened(process(), 'flags', { cache, schemas, defaults: { pool: 5 } })).close();
  const next = { schemas: { ...schemas, max: z.number().default(0) }, defaults: { pool: 50 } };
  const live = await opened(process(), 'flags', { cache, ...next });
  expect([live.toJSON(), live.state.error]).toEqual([{ max: 0, pool: 50 }, undefined]);
  expect(lines.join()).not.toContain('restored');
});

test('in an outage, live waits rather than start without a required key', async () => {
  const { cache, door, eventually, lines, opened, process, set } = await unreliable();
  set('other', '1');
  (await opened(process(), 'flags', { cache })).close();
  set('max', '5');
  door.error = OUTAGE;
  const opening = process().live('flags', { cache, defaults: {}, schemas: { max: z.number() } });
  let first: unknown;
  void opening.then((live) => (first = live.toJSON()));
  await eventually(() => expect(lines.join()).toContain("no good value for the required 'max'"));
  door.error = undefined;
  await eventually(() => expect(first).toEqual({ max: 5, other: 1 }));
});
