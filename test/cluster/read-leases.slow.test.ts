// Reads by a read lease on whole members: which unapplied entries make them ask the leader, and how
// leases are turned on and observed.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  checkClusterOptions,
  checkWorkerOptions,
} from '../../src/cluster/options/check-options.ts';
import { changesEntry } from '../../src/machines/hosting/core/change-entries.ts';
import { DefinedPart } from '../../src/machines/hosting/core/defined-part.ts';
import { footprintOf, writtenFor } from '../../src/machines/hosting/core/footprints.ts';
import { SupervisedMachine } from '../../src/machines/hosting/core/supervised-machine.ts';
import { readsNone, unpackChanges } from '../../src/machines/index.ts';
import { nodeMetrics } from '../../src/monitor/index.ts';
import { releasing } from '../support/cluster/releasing.ts';
import { ISSUES, trackerWith } from '../support/cluster/tracker.ts';
import { open } from '../support/open-cluster/members.ts';

const LEASE = { consistency: 'lease' };

const QUERIES = {
  mapX: ({ map }) => map.get('x'),
  mapY: ({ map }) => map.has('y'),
  mapSize: ({ map }) => map.size,
  mapAll: ({ map }) => map,
  setX: ({ set }) => set.has('x'),
  setY: ({ set }) => set.has('y'),
  largeX: ({ large }) => large.get('x'),
  largeY: ({ large }) => large.has('y'),
  largeAll: ({ large }) => [...large.values()],
  largeRange: ({ large }) => [...large.range({ index: 'n', equals: 1 })],
  largeCount: ({ large }) => large.count({ index: 'n', equals: 1 }),
  list: ({ list }) => list[0],
  field: (state) => state.field,
};
const Box = defineMachine({
  strict: true,
  state: () => ({
    map: new Map(),
    set: new Set(),
    large: new LargeMap([], { indexes: { n: 'n' } }),
    list: [],
    field: 0,
  }),
  commands: {
    put: (state, table) => void state[table].set('x', { n: 1 }),
    remove: (state, table) => void state[table].delete('x'),
    clear: (state, table) => void state[table].clear(),
    replace: (state) => void Object.assign(state, { map: new Map([['z', 1]]) }),
    index: ({ large }) => void large.addIndex('m', 'm'),
    add: ({ set }) => void set.add('x'),
    push: ({ list }) => list.push(1),
    bump: (state) => ++state.field,
  },
  queries: QUERIES,
});
const total = () => ({ apply: () => 1, query: async () => 0, snapshot: () => [], restore() {} });

const byLease = ({ node }) => node.metrics().counters.readsAnswered.lease;

async function leasing(box, options = {}) {
  const cluster = await releasing(box, { node: { lease: { readMs: 100 } }, ...options });
  const { clock, member, run } = cluster;
  const lease = async (id) => {
    await clock.advance(200);
    await run(member(id).keys('k').get('k', LEASE));
  };
  /** Returns the reads that b does not answer while it has the write, but no word of its commit. */
  const conflictsOf = async (write, reads) => {
    await lease('b');
    await run(member('c').keys('k').get('k', LEASE));
    // The commit waits for the holder c.
    cluster.isolate('c');
    const written = write();
    await clock.advance(5);
    const { applied, last } = member('b').node.status();
    expect(last).toBeGreaterThan(applied);
    const asking = [];
    for (const [name, read] of Object.entries(reads)) {
      const before = byLease(member('b'));
      await run(read());
      if (byLease(member('b')) === before) asking.push(name);
    }
    expect(member('b').node.status().applied).toBe(applied);
    cluster.heal();
    await run(written);
    await clock.advance(1100);
    return asking;
  };
  return { ...cluster, conflictsOf, lease };
}

test('a holder asks the leader only about what an unapplied entry may change', async () => {
  const { box, conflictsOf, member, run } = await leasing(Box, { machines: { box: Box, total } });
  const [a, b] = [member('a'), member('b')];
  const names = Object.keys(QUERIES);
  const reads = {
    ...Object.fromEntries(names.map((name) => [name, () => box('b')[name](undefined, LEASE)])),
    key: () => b.keys('k').get('other', LEASE),
    total: () => b.machines.total.read(0, LEASE),
  };
  await run(Promise.all([box('a').bump(), a.keys('k').set('k', 0), a.machines.total.propose(1)]));
  await run(Promise.all([reads.field(), reads.total()]));
  const all = (table) => names.filter((name) => name.startsWith(table));
  const ofX = (table) => all(table).filter((name) => !name.endsWith('Y'));
  const split = { type: 'configure', settings: {}, lineage: { lines: {} } };
  for (const [write, expected] of [
    [() => box('a').put('map'), ofX('map')],
    [() => box('a').remove('map'), ofX('map')],
    [() => box('a').replace(), all('map')],
    [() => box('a').put('large'), ofX('large')],
    [() => box('a').index(), all('large')],
    [() => box('a').clear('large'), all('large')],
    [() => box('a').add(), ['setX']],
    [() => box('a').push(), ['list']],
    [() => box('a').bump(), ['field']],
    [() => a.keys('k').set('k', 1), ['key']],
    [() => a.machines.total.propose(1), ['total']],
    [() => a.proposer.propose(split), Object.keys(reads)],
    [() => a.node.propose({ type: 'of a later release' }), Object.keys(reads)],
  ]) {
    expect(await conflictsOf(write, reads), String(write)).toEqual(expected);
  }
});

test('a holder asks the leader behind more than 64 entries, or one over 256 KiB', async () => {
  const { box, conflictsOf, member, run } = await leasing(Box);
  const keys = member('a').keys('k');
  const reads = { field: () => box('b').field(undefined, LEASE) };
  await run(Promise.all([box('a').bump(), keys.set('k', 0)]));
  await run(reads.field());
  const grants = (count) => () =>
    Promise.all(Array.from({ length: count }, () => keys.grant(600_000)));
  const long = (kib) => () => keys.set('k', 'x'.repeat(kib * 1024));
  const asking = [];
  for (const write of [grants(64), grants(65), long(255), long(256)])
    asking.push(await conflictsOf(write, reads));
  expect(asking).toEqual([[], ['field'], [], ['field']]);
});

test('a holder asks the leader about a tick, which may end a key', async () => {
  const { clock, isolate, member, run } = await leasing(Box);
  const get = (id) => run(member(id).keys('k').get('k', LEASE));
  await run(member('a').keys('k').set('k', 1, { ttlMs: 1000 }));
  await clock.advance(980);
  for (const id of 'bc') await get(id);
  isolate('c');
  await get('b');
  await clock.advance(40);
  await get('b');
  expect(byLease(member('b'))).toBe(1);
});

test("an index that only the holder's build declares conflicts with a write", async () => {
  const { box, clock, conflictsOf, deploy, run } = await leasing(trackerWith({ parent: 'org' }));
  await deploy('b', trackerWith({ parent: 'project' }, { defaults: { issues: { size: 1 } } }));
  await run(box('a').put(ISSUES));
  await clock.advance(1000);
  const reads = {
    list: () => box('b').list({ index: 'parent', equals: 2 }, LEASE),
    seen: () => box('b').seen(undefined, LEASE),
  };
  expect(await run(reads.list())).toEqual(['ours']);
  expect(await conflictsOf(() => box('a').put([['new', { project: 2 }]]), reads)).toEqual(['list']);
});

test('defaults and edited indexes conflict with all queries of their machine', async () => {
  const { box, clock, deploy, run } = await leasing(trackerWith({ parent: 'org' }), { size: 1 });
  await run(box('a').put(ISSUES));
  const commit = vi.spyOn(DefinedPart.prototype, 'commit');
  onTestFinished(() => commit.mockRestore());
  await deploy('a', trackerWith({ parent: 'project' }, { defaults: { issues: { size: 1 } } }));
  await clock.advance(2000);
  await run(box('a').remove(['ours']));
  const query = { type: 'machine', machine: 'box', call: ['seen', 0, undefined] };
  const verdicts = commit.mock.calls.map(([set]) => {
    const footprint = footprintOf(changesEntry('box', set, 0), () => true);
    return [unpackChanges(set).steps[0]?.name, writtenFor(query, [footprint]) === undefined];
  });
  const conflicts = { 'state()': true, 'defaults()': true, remove: false };
  expect(Object.fromEntries(verdicts)).toMatchObject(conflicts);
});

test('an unknown query conflicts, and so does one that reports no reads', () => {
  expect(writtenFor({ type: 'of a later release' }, [])).toBeUndefined();
  expect(readsNone([new Map()], () => undefined)).toBe(false);
});

test('the queries of a strict machine cause no digest of its state', async () => {
  const { box, clock, run } = await leasing(Box, { size: 1 });
  await run(box('a').bump());
  await clock.advance(2000);
  const capture = vi.spyOn(SupervisedMachine.prototype, 'capture');
  onTestFinished(() => capture.mockRestore());
  await run(box('a').field());
  await clock.advance(2000);
  expect(capture).not.toHaveBeenCalled();
});

test('steady reads renew the lease in time, also those of a worker', async () => {
  const { clock, members, run, workers } = await leasing(Box, { workers: 1 });
  await clock.advance(1000);
  for (let reads = 0; reads < 30; reads++) {
    await run(workers[0].keys('k').get('k', LEASE));
    await clock.advance(10);
  }
  expect(members.reduce((sum, each) => sum + byLease(each), 0)).toBe(29);
});

test.each([
  ['crash', 100],
  ['stop', 0],
])("after a holder's %s, the leader's metrics show a delay of %i ms", async (how, value) => {
  const cluster = await leasing(Box);
  const { box, lease, member, run } = cluster;
  await lease('b');
  await cluster[how]('b');
  await run(box('a').bump());
  const { samples } = nodeMetrics(member('a').node)
    .collect()
    .find(({ name }) => name === 'coxswain_peer_lease_wait_seconds_total');
  expect(samples).toMatchObject([{ labels: { peer: 'b' }, value }]);
});

test('the option consistency is the default for the reads of keys and machines', async () => {
  const cluster = await open({ data: ':memory:', machines: { box: Box, total }, ...LEASE });
  const [keys, { box, total: own }] = [cluster.keys('k'), cluster.machines];
  await Promise.all([box.bump(), own.propose(1)]);
  const read = async (options) => {
    await Promise.all([keys.get('k', options), keys.history('k', options)]);
    await Promise.all([box.field(undefined, options), own.read(0, options)]);
    for await (const _ of keys.list('', options));
    return cluster.node.metrics().counters.readsBegun.lease;
  };
  expect(await read({ consistency: 'linearizable' })).toBe(0);
  expect([await read(undefined), await read({ timeoutMs: 5000 })]).toEqual([5, 10]);
});

test('two variables turn leases on, and a worker takes the consistency', () => {
  const env = { COXSWAIN_READ_LEASE_MS: '100', COXSWAIN_CONSISTENCY: 'lease' };
  const node = { lease: { readMs: 100 } };
  expect(checkClusterOptions({ data: 'd' }, env)).toMatchObject({ ...LEASE, node });
  expect(checkWorkerOptions({ urls: 'http://localhost' }, env)).toMatchObject(LEASE);
});

test.each([
  [{}, { COXSWAIN_READ_LEASE_MS: '101' }, /^COXSWAIN_READ_LEASE_MS .*at most 100, a tenth/],
  [{}, { COXSWAIN_CONSISTENCY: 'local' }, /^COXSWAIN_CONSISTENCY .*'lease'/],
  [{ readLeaseMs: 12 }, {}, /^readLeaseMs .*more than the 12/],
  [{ readLeaseMs: '100' }, {}, /^readLeaseMs /],
  [{ readLeaseMs: 50, node: { lease: { readMs: 60 } } }, {}, /give only one/],
  [{ node: { electionTimeoutMs: [500, 900], lease: { readMs: 60 } } }, {}, /readMs .*at most 50/],
])('openCluster refuses %j with the variables %j', (options, env, message) => {
  expect(() => checkClusterOptions({ data: 'd', ...options }, env)).toThrow(message);
});

test('a member whose lease the leader refuses says why, once', async () => {
  const node = { electionTimeoutMs: [500, 1000] };
  const { deploy, lease, member, said } = await leasing(Box, { node });
  Object.assign(node, { electionTimeoutMs: [1000, 2000], lease: { readMs: 100 } });
  await deploy('b', Box);
  for (let reads = 0; reads < 6; reads++) await lease('b');
  expect(said(/no read lease.*a tenth of the leader's/)).toHaveLength(1);
  expect(byLease(member('b'))).toBe(0);
});

test('a loop of reads by lease sees a write, although the clock stands still', async () => {
  const { lease, member, run } = await leasing(Box, { node: {}, readLeaseMs: 100 });
  await lease('a');
  let reads = 0;
  const poll = async () => {
    while (reads < 50_000 && !(await member('a').keys('k').get('go', LEASE))) reads++;
  };
  await run(Promise.all([poll(), member('b').keys('k').set('go', 1)]));
  expect(reads).toBeLessThan(50_000);
});

test('with the default consistency lease, members and workers read by lease', async () => {
  const options = { node: {}, readLeaseMs: 100, consistency: 'lease', workers: 1 };
  const { lease, member, run, workers } = await leasing(Box, options);
  await lease('a');
  const before = byLease(member('a'));
  for (let reads = 0; reads < 100; reads++) await member('a').keys('k').get('k');
  await run(workers[0].keys('k').get('k'));
  expect(byLease(member('a')) - before).toBe(101);
});

test('the discarded first run of a query is not reported as a bug', async () => {
  const Rows = defineMachine({
    strict: true,
    state: () => ({ rows: new Map() }),
    commands: { put: ({ rows }, key) => void rows.set(key, { n: 1 }) },
    queries: { n: ({ rows }, key) => rows.get(key).n },
  });
  const { box, lease, member, run, said } = await leasing(Rows);
  await run(box('a').put('first'));
  await run(box('b').n('first'));
  await lease('b');
  const putAndRead = async () => {
    await box('a').put('x');
    const { applied, last } = member('b').node.status();
    return [last > applied, await box('b').n('x', LEASE)];
  };
  expect(await run(putAndRead())).toEqual([true, 1]);
  expect(said(/looks like a bug/)).toEqual([]);
});

test.each(['a', 'b'])(
  '%s gives no stale answer by a read lease while it is cut off',
  async (id) => {
    const { clock, isolate, lease, member, run } = await leasing(Box);
    const get = () =>
      member(id)
        .keys('k')
        .get('k', { ...LEASE, timeoutMs: 1 });
    await run(member('c').keys('k').set('k', 'old'));
    await lease(id);
    isolate(id);
    let isConfirmed = false;
    const written = member('c').keys('k').set('k', 'new');
    void written.then(() => (isConfirmed = true));
    const answers = new Set();
    for (let readsAfter = 0; readsAfter < 20; await clock.advance(5)) {
      const when = isConfirmed ? 'after' : 'before';
      if (isConfirmed) readsAfter++;
      get().then(({ content }) => answers.add(`${content} ${when}`), String);
    }
    expect(answers).toContain('old before');
    expect(answers).not.toContain('old after');
  },
);

const EVENTS = {
  'a holder crashes': ({ crash }) => crash('b'),
  'a holder is cut off': ({ isolate }) => isolate('b'),
  'leadership moves, unheard by a holder': ({ isolate, member, run }) => {
    isolate('b');
    return run(member('a').node.transferLeadership('c'));
  },
};

test.each(Object.keys(EVENTS))('if %s, writes pause only for the rest of a lease', async (name) => {
  const pauses = [];
  for (const idleMs of [0, 60, 101]) {
    const cluster = await leasing(Box);
    const { clock, lease, member, run } = cluster;
    const write = () => run(member('c').keys('k').set('k', 1));
    await write();
    await lease('b');
    await clock.advance(idleMs);
    const startMs = clock.now();
    await EVENTS[name](cluster);
    await write();
    pauses.push(Math.round((clock.now() - startMs) / 10) * 10);
  }
  expect(pauses).toEqual([100, 40, 0]);
});
