// An option that guards or narrows a call is either absent or valid.
import { defineMachine, LargeMap } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { exportKeys, importKeys } from 'coxswain/config';
import { compactHistory, KeyIndex, KvClient } from 'coxswain/kv';
import { machineHistory, previewRestore } from 'coxswain/maintenance';
import { SyncObserver, VersionManager } from 'coxswain/sync';
import { afterAll, expect, test } from 'vitest';
import { tableOf } from '../../src/http/access/tokens.ts';
import { bareScope } from '../../src/machines/values/bare-scope.ts';
import { withIndexScope } from '../../src/machines/values/large-map/index-scope.ts';

const logger = { debug() {}, info() {}, warn() {}, error() {} };
const Rows = defineMachine({
  strict: true,
  state: () => ({ rows: new LargeMap([['a/1', 1]], { sorted: true }) }),
  commands: {
    drop({ rows }, name) {
      for (const [key] of rows.range({ [name]: undefined })) rows.delete(key);
    },
  },
  queries: { size: ({ rows }) => rows.size },
});

const cluster = await openCluster({ data: ':memory:', logger, machines: { rows: Rows } });
const keys = cluster.keys('n');
const file = { proposer: cluster.proposer, namespace: 'n', format: 'json' };
await keys.set('a', 0);
await keys.set('a', 1);
afterAll(() => cluster.close());

const load = (more) =>
  importKeys({ ...file, content: '{"b":1}', overwrite: true, deleteMissing: true, ...more });
const manager = () => new VersionManager({ proposer: cluster.proposer, namespace: 'n' });
const token = { name: 't', token: 'a-token-of-enough-length', may: 'read' };
async function inIndex(options) {
  const index = await KeyIndex.open(keys, { terms: String });
  return index.range(options).finally(() => index.close());
}

const CALLS = {
  'set: ifRevision condition': (more) => keys.set('a', 2, more),
  'delete: ifRevision condition': (more) => keys.delete('a', more),
  'rollbackVersion: ifRevision condition': (more) => manager().rollbackVersion('a', 2, more),
  'transaction: condition': (more) => cluster.transaction((tx) => tx.set('n', 'a', 2), more),
  'deletePrefix: ifRevision': (more) => keys.deletePrefix('', more),
  'rollbackPrefix: ifRevision': (more) => keys.rollbackPrefix('', 0, more),
  'get: revision version': (more) => keys.get('a', more),
  'list: revision': (more) => keys.list('', more).next(),
  'list: prefix': ({ prefix }) => keys.list(prefix).next(),
  'watch: after': (more) => keys.watch({ prefix: '' }, more).next(),
  'importKeys: prefix except ifRevision': load,
  'exportKeys: prefix revision': (more) => exportKeys({ ...file, ...more }),
  'compactHistory: revision': (more) => compactHistory(cluster.proposer, more),
  'KeyIndex.open: prefix': (more) => KeyIndex.open(keys, { terms: String, ...more }),
  'KeyIndex.range: prefix from before': inIndex,
  'evict: token': (more) => cluster.locks.evict('lock', more),
  'changeMembers: ifVersion': (more) => cluster.node.changeMembers({ remove: ['b'] }, more),
  'a token: namespaces grants': async (more) => tableOf([{ ...token, ...more }]),
  'SyncObserver: prefixes': async (more) => new SyncObserver(more),
  'previewRestore: until untilMs': (more) => previewRestore('backups', more),
  'machineHistory: path by until': async (more) =>
    machineHistory('backups', { machine: 'rows', ...more }).next(),
  'range: prefix gt gte lt lte': (more) => cluster.machines.rows.drop(Object.keys(more)[0]),
};

test.each(
  Object.entries(CALLS).flatMap(([title, call]) => {
    const [subject, names] = title.split(': ');
    return names.split(' ').map((name) => [subject, name, call]);
  }),
)('%s refuses an undefined %s, and changes nothing', async (_, name, call) => {
  await expect(call({ [name]: undefined })).rejects.toThrow(`${name} is undefined`);
  expect((await keys.history('a')).map(({ content }) => content)).toEqual([1, 0]);
  expect(await cluster.machines.rows.size()).toBe(1);
});

test('the first page needs no cursor, and a watch from the start no revision', async () => {
  expect(await keys.history('a', { before: undefined, limit: undefined })).toHaveLength(2);
  expect(await inIndex({ after: undefined })).toHaveLength(1);
  const rows = new LargeMap([['a', 1]], { sorted: true });
  expect([...rows.range({ cursor: undefined, after: undefined })]).toHaveLength(1);
  const watch = keys.watch({ prefix: '' }, { after: undefined, sendInitialEvents: true });
  expect((await watch.next()).value.isInitial).toBe(true);
  await watch.return();
});

test('a logged range with an undefined bound replays as it ran before version 18', () => {
  const rows = new LargeMap([['a', 1]], { sorted: true });
  const count = (supports) => {
    const scope = { ...bareScope(() => undefined), supports };
    return withIndexScope(scope, () => rows.count({ prefix: undefined }), undefined);
  };
  expect(count((rule) => rule !== 'definedBounds')).toBe(1);
  expect(() => count(() => true)).toThrow('prefix is undefined');
});

test.each([
  ['a deletion', (ifRevision) => keys.deletePrefix('', { ifRevision })],
  ['a rollback', (ifRevision) => keys.rollbackPrefix('', 0, { ifRevision })],
  ['an import', (ifRevision) => load({ ifRevision })],
  ['a get', (revision) => keys.get('a', { revision })],
  ['a list', (revision) => keys.list('', { revision }).next()],
  ['an export', (revision) => exportKeys({ ...file, revision })],
  ['a compaction', (revision) => compactHistory(cluster.proposer, { revision })],
])('%s refuses the first revision that the cluster does not have', async (_, call) => {
  const next = (await keys.list().revision()) + 1;
  await expect(call(next)).rejects.toThrow(`revision ${next} does not exist yet`);
  expect(await keys.history('a')).toHaveLength(2);
});

test('a local read waits for a revision that only its own member lacks', async () => {
  const { revision } = await keys.get('a');
  const lagging = { revision: revision - 1, versions: [], more: false };
  const read = async (query, options) =>
    options.consistency === 'local' ? lagging : cluster.proposer.read(query, options);
  const proposer = { propose: expect.unreachable, read };
  const local = new KvClient({ proposer, namespace: 'n', consistency: 'local' });
  expect((await local.get('a', { revision })).content).toBe(1);
  expect((await local.list('', { revision }).next()).value.content).toBe(1);
});

test('a deletion refuses a plan whose revision a restore has skipped', async () => {
  const { revision } = await keys.get('a');
  await cluster.proposer.propose({ type: 'skip', to: revision + 1000 });
  const deleting = keys.deletePrefix('', { ifRevision: revision + 1 });
  await expect(deleting).rejects.toMatchObject({ code: 'ERR_COMPACTED' });
});
