// VersionManager does the same over every store: one member in memory, one on disk, a cluster.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createMemoryCluster } from 'coxswain';
import { KvClient, KvMachine, type KvProposer } from 'coxswain/kv';
import { LevelVersionStore } from 'coxswain/level';
import { VersionManager } from 'coxswain/sync';
import { describe, expect, it } from 'vitest';
import { Site } from '../../support/sync/site.ts';

interface Opened extends AsyncDisposable {
  readonly proposer: KvProposer;
  readonly machine: KvMachine;
}

async function openCluster(size: number): Promise<Opened> {
  const machines = await Promise.all(Array.from({ length: size }, () => KvMachine.create()));
  const [machine] = machines;
  if (machine === undefined) throw new Error('a cluster has members');
  const left = [...machines];
  const cluster = await createMemoryCluster({
    size,
    stateMachine: () => left.shift() ?? machine,
    // The first leader stays, though this machine may have much else to do.
    electionTimeoutMs: [800, 1000],
  });
  const [proposer = await cluster.leader()] = cluster.nodes;
  proposer.campaign();
  return { proposer, machine, [Symbol.asyncDispose]: () => cluster.close() };
}

async function openLevel(): Promise<Opened> {
  const folder = await mkdtemp(join(tmpdir(), 'coxswain-versions-'));
  const store = await LevelVersionStore.open(folder);
  const close = async () => {
    await store.close();
    await rm(folder, { recursive: true });
  };
  return { proposer: store, machine: store.machine, [Symbol.asyncDispose]: close };
}

const stores: readonly (readonly [string, () => Promise<Opened>])[] = [
  ['one member in memory', () => openCluster(1)],
  ['one member on disk', openLevel],
  ['a cluster', () => openCluster(3)],
];

describe.each(stores)('VersionManager over %s', (_title, open) => {
  it('gives each version its own number, also to concurrent writers', async () => {
    await using opened = await open();
    const versions = new VersionManager<number>({ ...opened, namespace: 'n' });
    const writes = Array.from({ length: 20 }, (_, value) => versions.createVersion('k', value));
    const made = await Promise.all(writes);
    const numbers = made.map(({ version }) => version).sort((a, b) => a - b);
    expect(numbers).toEqual(Array.from({ length: 20 }, (_, at) => at + 1));
    for (const [at, { content }] of made.entries()) expect(content).toBe(at);
  });

  it('lets one of two writers win that have read the same version', async () => {
    await using opened = await open();
    const versions = new VersionManager<string>({ ...opened, namespace: 'n' });
    const { revision } = await versions.createVersion('k', 'first');
    const write = (text: string) => versions.createVersion('k', text, { ifRevision: revision });
    const settled = await Promise.allSettled([write('a'), write('b')]);
    expect(settled.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    const [refused] = settled.filter(({ status }) => status === 'rejected');
    expect(refused).toMatchObject({ reason: { code: 'ERR_CONDITION', outcome: 'not-applied' } });
  });

  it('rolls back by writing a new version, which is current at once', async () => {
    await using opened = await open();
    const versions = new VersionManager<string>({ ...opened, namespace: 'n', by: 'ann' });
    for (const text of ['good', 'bad']) await versions.createVersion('k', text);
    const back = await versions.rollbackVersion('k', 1, { reason: 'alarm' });
    expect(back).toMatchObject({ version: 3, rolledBackTo: 1, createdBy: 'ann', reason: 'alarm' });
    expect(await versions.getCurrent('k')).toEqual(back);
    expect(await versions.rollbackVersion('k', 1), 'it is current already').toEqual(back);
    const gone = versions.rollbackVersion('k', 9);
    await expect(gone).rejects.toMatchObject({ code: 'ERR_CONDITION' });
  });

  it('tells a temporary version from a permanent one in a rollback', async () => {
    await using opened = await open();
    const versions = new VersionManager<string>({ ...opened, namespace: 'n' });
    const keys = new KvClient({ proposer: opened.proposer, namespace: 'n' });
    const lease = await keys.grant(60_000);
    await keys.set('k', 'same');
    await keys.set('k', 'same', { lease });
    expect(await versions.rollbackVersion('k', 1)).not.toHaveProperty('lease');
    await keys.revoke(lease);
    expect(await versions.rollbackVersion('k', 2)).toMatchObject({ version: 4, deleted: true });
    await expect(versions.rollbackVersion('k', 2)).rejects.toThrow('has expired');
  });

  it('reads a long history page by page, from either end', async () => {
    await using opened = await open();
    const versions = new VersionManager<number>({ ...opened, namespace: 'n' });
    const writes = Array.from({ length: 2001 }, (_, value) => versions.createVersion('k', value));
    await Promise.all(writes);
    const numbers = async (range: object) => {
      const found: number[] = [];
      for await (const { version } of versions.getVersionHistory('k', range)) found.push(version);
      return found;
    };
    const all = Array.from({ length: 2001 }, (_, at) => at + 1);
    expect(await numbers({ after: 0 })).toEqual(all);
    expect(await numbers({})).toEqual([...all].reverse());
    expect(await numbers({ before: 4 })).toEqual([3, 2, 1]);
    expect(await numbers({ after: 1, before: 5 })).toEqual([2, 3, 4]);
  });

  it('keeps pinned versions, and removes those that the policy does not keep', async () => {
    await using opened = await open();
    const versions = new VersionManager<number>({ ...opened, namespace: 'n' });
    for (const value of [1, 2, 3, 4]) await versions.createVersion('k', value);
    await versions.pin('k', 1, 'release 1.0');
    expect(await versions.prune({ maxVersions: 2 })).toEqual({ removed: 2 });
    const left = [1, 2, 3, 4].map(
      async (version) => (await versions.getVersion('k', version))?.content,
    );
    expect(await Promise.all(left)).toEqual([1, undefined, 3, 4]);
    await versions.unpin('k', 1);
    expect(await versions.getVersion('k', 1)).toBeUndefined();
  });

  it('gives equal values the same checksum, and equal states the same digest', async () => {
    await using opened = await open();
    const versions = new VersionManager<object>({ ...opened, namespace: 'n' });
    const a = await versions.createVersion('a', { x: 1, y: 2 });
    const b = await versions.createVersion('a', { y: 2, x: 1 });
    expect(versions.compareVersions(a, b)).toEqual({ type: 'identical' });
    expect(await versions.findBase(a, b)).toMatchObject({ type: 'found', version: { version: 1 } });
    await versions.deleteCurrent('a');
    expect(await versions.getCurrent('a')).toBeUndefined();
  });
});

it('a LevelVersionStore has all versions again after it was closed and opened', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'coxswain-versions-'));
  for (const round of [1, 2, 3]) {
    await using store = await LevelVersionStore.open(folder);
    const versions = new VersionManager({ proposer: store, namespace: 'n' });
    expect((await versions.createVersion('k', round)).version).toBe(round);
  }
  await rm(folder, { recursive: true });
});

it('prunes more keys than one command looks at', async () => {
  const { options, versions } = await Site.create('eu');
  for (const value of [1, 2]) {
    const content = Uint8Array.of(value);
    const writes = Array.from({ length: 1001 }, (_, at) => ({
      namespace: 'n',
      key: `${at}`,
      content,
    }));
    await options.proposer.propose({ type: 'write', writes });
  }
  expect(await versions.prune({ maxVersions: 1 })).toEqual({ removed: 1001 });
});
