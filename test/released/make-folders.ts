// Writes folders as the library at hand does, and JSON of what is in them, into a new folder:
// tsx --tsconfig tsconfig.dev.json test/released/make-folders.ts FOLDER level|file
// The last word names the storage: LevelStorage or FileStorage.
// To keep what a release wrote, copy this file and contents.ts into a checkout of it and run them
// there. Then add its `examples`, without what is not TypeScript, and pack the folder.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createMemoryCluster, MemoryNetwork, RaftNode, systemClock } from 'coxswain';
import { resolvers } from 'coxswain/conflicts';
import { FileStorage, FileVersionStore } from 'coxswain/file';
import { byteValues, KvClient, KvMachine, type KvProposer } from 'coxswain/kv';
import { LevelStorage, LevelVersionStore } from 'coxswain/level';
import { VersionReceiver } from 'coxswain/sync';
import { MADE_MS, MEMBERS, NAMESPACE, readConflicts, readContents, SITE } from './contents.ts';

const [, , root = '', kind = 'level'] = process.argv;
const [storage, versionStore] =
  kind === 'file' ? [FileStorage, FileVersionStore] : [LevelStorage, LevelVersionStore];
mkdirSync(root);

const save = (name: string, value: unknown) =>
  writeFileSync(join(root, name), JSON.stringify(value));

async function fill(proposer: KvProposer): Promise<void> {
  const keys = new KvClient<unknown>({ proposer, namespace: NAMESPACE, by: 'anna' });
  for (let hour = 6; hour < 12; hour++) {
    await keys.set('opening', { hour, days: ['mon', 'tue'] }, { reason: 'summer' });
  }
  await keys.rollback('opening', 2, { labels: { ticket: '17' } });
  await keys.set('grüße', '\uFEFFGrüß Gott 👋', { ifRevision: 0 });
  const bytes = new KvClient({ proposer, namespace: NAMESPACE, codec: byteValues() });
  await bytes.set(
    'logo',
    Uint8Array.from({ length: 256 }, (_, at) => at),
  );
  await keys.set('gone', 'soon');
  await keys.delete('gone');
  await keys.set('gone', 'again');
  await keys.delete('gone', { reason: 'closed' });
  for (const text of ['first', 'second', 'third']) await keys.set('pinned', text);
  const name = { namespace: NAMESPACE, key: 'pinned' };
  await proposer.propose({ type: 'pin', ...name, version: 1, tag: 'audit' });
  await proposer.propose({ type: 'pin', ...name, version: 2, tag: 'short' });
  await proposer.propose({ type: 'unpin', ...name, version: 2 });
}

/** Another site has changed two keys at the same time: one conflict is resolved, one stays open. */
async function disagree(proposer: KvProposer): Promise<void> {
  const machine = await KvMachine.create({ site: 'tokyo@1' });
  const cluster = await createMemoryCluster({ size: 1, stateMachine: () => machine });
  const other = await cluster.leader();
  const there = new KvClient<unknown>({ proposer: other, namespace: NAMESPACE });
  const here = new KvClient<unknown>({ proposer, namespace: NAMESPACE });
  const raw = new KvClient({ proposer: other, namespace: NAMESPACE, codec: byteValues() });
  for (const [key, resolver] of [
    ['opening', resolvers.lastWriterWins()],
    ['closing', resolvers.manual()],
  ] as const) {
    await here.set(key, { hour: 18 });
    await there.set(key, { hour: 20 });
    const [version] = await raw.history(key, { limit: 1 });
    if (version === undefined) throw new Error(`${key} was not written`);
    await new VersionReceiver({ proposer, namespace: NAMESPACE, resolver }).receive(version);
  }
  await cluster.close();
}

const store = await versionStore.open(join(root, 'store'), { site: SITE });
await fill(store);
await disagree(store);
save('store.json', await readContents(store));
save('conflicts.json', await readConflicts({ proposer: store, namespace: NAMESPACE }));
await store.close();

const network = new MemoryNetwork();
const clock = { ...systemClock, wallMs: () => MADE_MS + systemClock.now() };

async function open(member: (typeof MEMBERS)[number]) {
  return RaftNode.open({
    cluster: 'members',
    ...member,
    bootstrap: MEMBERS,
    clock,
    stateMachine: await KvMachine.create({ site: SITE }),
    storage: await storage.open(join(root, member.id)),
    transport: network.transport(member.id),
    snapshot: { everyEntries: 40, expansionFactor: 1, keepEntries: 5 },
  });
}

const nodes = await Promise.all(MEMBERS.map(open));
const [first, second, third] = nodes;
if (first === undefined || second === undefined) throw new Error('there are three members');
await first.waitFor('leader');
await fill(first);
const keys = new KvClient<unknown>({ proposer: second, namespace: NAMESPACE });
const granted = await first.propose({ type: 'grant', ttlMs: 24 * 3600 * 1000 });
const lease = granted.result.ok ? (granted.result.lease ?? 0) : 0;
await keys.set('leased', 'for a day', { lease });
const session = await second.openSession();
const counter = { namespace: NAMESPACE, key: 'counter', content: Buffer.from('1') };
await session.propose({ type: 'write', writes: [counter] });
for (let count = 0; count < 60; count++) await keys.set('counter', count);
const leader = nodes.find((node) => node.status().role === 'leader');
await leader?.transferLeadership(leader === second ? 'a' : 'b');
// This one has to hear of the last write later.
await third?.close();
await keys.set('counter', 'the second leader');
save('members.json', { ...(await readContents(second)), lease });
await Promise.all([first.close(), second.close()]);
// FileStorage begins a segment at each start.
for (const member of MEMBERS) await (await open(member)).close();
