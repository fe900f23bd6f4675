// `openCluster` with the options `createTransport` and `openStorage`.
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineMachine, MemoryNetwork, MemoryStorage } from 'coxswain';
import { type ClusterOptions, purge } from 'coxswain/cluster';
import { FileStorage } from 'coxswain/file';
import { LevelStorage } from 'coxswain/level';
import { recover, verify } from 'coxswain/maintenance';
import { describe, expect, test } from 'vitest';
import { openStorage as openOneFile } from '../../examples/19-custom-parts/site.ts';
import {
  allReady,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../support/open-cluster/members.ts';

const Tickets = defineMachine({
  transactional: true,
  state: () => new Set<number>(),
  commands: { draw: (all, _: undefined, { index }) => all.add(index) && index },
});
const level = (directory: string) => LevelStorage.open(directory);
/** A storage outside the data directory, like one in a database. */
const remote =
  (path = tempFolder()) =>
  () =>
    level(path);
const inMemory = () => async () => new MemoryStorage();
const refusal = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });

function world(ids = 'a', maxFrameBytes = 1 << 20) {
  const [root, network] = [tempFolder(), new MemoryNetwork({ maxFrameBytes })];
  const members = [...ids].map((id) => `${id}=bus://shop/${id}?v=1`).join();
  const start = (id: string, more: ClusterOptions = {}) => {
    const createTransport = () => network.transport(id);
    const common = { members, machines: { tickets: Tickets }, replaceAfterMs: 1000 };
    return open({
      ...common,
      id,
      data: join(root, id),
      createTransport,
      openStorage: level,
      ...more,
    });
  };
  const startAll = async (moreOf: (id: string) => ClusterOptions = () => ({})) => {
    const all = await Promise.all([...ids].map((id) => start(id, moreOf(id))));
    await allReady(all);
    return all;
  };
  const fill = async (more: ClusterOptions = {}) => {
    const cluster = await start('a', more);
    await cluster.keys('shop').set('limit', 7);
    await cluster.machines.tickets.draw();
    await cluster.close();
  };
  return { data: join(root, 'a'), fill, root, start, startAll };
}

const limitIn = async (cluster) => (await cluster.keys('shop').get('limit'))?.content;

function filesIn(folder: string): Record<string, string> {
  const paths = readdirSync(folder, { recursive: true }).map((name) => join(folder, name));
  const files = paths.filter((path) => statSync(path).isFile() && !/lock[\w-]*$/.test(path));
  return Object.fromEntries(files.map((path) => [path, readFileSync(path, 'latin1')]));
}

describe('options', () => {
  const transport = () => new MemoryNetwork().transport('a');
  const picky = () => Object.assign(transport(), { checkAddress: () => new URL('') });

  test.each([
    [{ secret: 'x'.repeat(32) }, 'authenticates its peers'],
    [{ tls: {} }, 'with tls'],
    [{ listen: '127.0.0.1:1' }, 'with listen'],
    [{ transport: { silenceMs: 5000 } }, 'with transport'],
    [{ shared: true }, 'with shared'],
    [{ healFromPeers: true }, 'with healFromPeers'],
    [{ transport: transport(), createTransport: undefined }, 'pass createTransport'],
    [{ createTransport: transport() }, 'a function that returns'],
    [{ createTransport: async () => transport() }, 'createTransport() is'],
    [{ createTransport: picky }, 'refuses the address of a'],
    [{ openStorage: new MemoryStorage() }, 'a function that opens'],
    [{ data: ':memory:' }, 'needs a data directory'],
    [{ node: { limits: { maxCommandBytes: 1 << 20 } } }, 'frames of 1048576 bytes'],
    [{ node: { quickElection: true } }, 'supports.reportsGone'],
  ])('a wrong option for custom parts creates nothing: %#', async (more, text) => {
    const { data, start } = world();
    await expect(start('a', more)).rejects.toMatchObject(refusal('ERR_INVALID_OPTION', text));
    expect(existsSync(data)).toBe(false);
  });

  test.each([
    [{ openStorage: () => Promise.reject(new Error('no route')) }, 'ERR_STORE_FAILED', 'no route'],
    [{ openStorage: async () => new MemoryStorage().log }, 'ERR_INVALID_OPTION', '().log is'],
    [
      { openStorage: async () => new MemoryStorage(), node: { scrubEveryMs: 9 } },
      'ERR_INVALID_OPTION',
      'durable',
    ],
    [{ createTransport: () => new URL('') }, 'ERR_TRANSPORT', 'Invalid URL'],
  ])('a part that cannot be used leaves the data directory free: %#', async (more, code, text) => {
    const { fill, start } = world();
    await expect(start('a', more)).rejects.toMatchObject(refusal(code, text));
    await fill({ openStorage: undefined });
  });

  test('a transport that fails to open gets a typed error, and frees the storage', async () => {
    const { start, startAll } = world('ab');
    const createTransport = () => Object.assign(transport(), { open: async () => new URL('') });
    await expect(start('a', { createTransport })).rejects.toMatchObject({ code: 'ERR_TRANSPORT' });
    await startAll();
  });

  test('members with frames of 64 KiB take a burst of writes, and a long first state', async () => {
    const Large = defineMachine({
      transactional: true,
      state: () => new Map(Array.from({ length: 300 }, (_, at) => [at, `${at}`.repeat(300)])),
      commands: { drop: (rows, at: number) => rows.delete(at) },
    });
    const all = await world('ab', 65_536).startAll(() => ({ machines: { large: Large } }));
    for (const [at, cluster] of all.entries()) {
      const keys = cluster.keys('shop');
      await Promise.all([...'abcdefghijklmnop'].map((key) => keys.set(key, key.repeat(9000))));
      expect(await cluster.machines.large.drop(at)).toBe(true);
    }
  });
});

describe('the data directory', () => {
  test('is locked, and still refuses a build that misspells its machine', async () => {
    const { fill, start } = world();
    await fill();
    const misspelt = defineMachine({ state: () => ({}), commands: {} });
    const lacking = start('a', { machines: { misspelt } });
    await expect(lacking).rejects.toMatchObject({ code: 'ERR_VERSION_UNSUPPORTED' });
    expect(await limitIn(await start('a'))).toBe(7);
    const second = start('a', { openStorage: remote() });
    await expect(second).rejects.toMatchObject({ code: 'ERR_STORE_LOCKED' });
  });

  test.each([
    ['forgotten', remote, () => undefined, 'ERR_STORE_FORMAT', 'pass the option openStorage'],
    ['added', () => undefined, remote, 'ERR_STORE_FORMAT', 'remove that option'],
    ['of another kind', () => level, inMemory, 'ERR_STORE_FORMAT', 'another kind of storage'],
    ['empty', remote, remote, 'ERR_STORE_CORRUPT', 'database URL'],
  ])('of a lone member is unchanged if its storage is %s', async (_, right, wrong, code, text) => {
    const { data, fill, start } = world();
    const openStorage = right();
    await fill({ openStorage });
    const before = filesIn(data);
    await expect(start('a', { openStorage: wrong() })).rejects.toMatchObject(refusal(code, text));
    expect(filesIn(data)).toEqual(before);
    expect(await limitIn(await start('a', { openStorage }))).toBe(7);
  });

  test("refuses another member's storage, even with the same name and id", async () => {
    const [{ data, fill, start }, openStorage] = [world(), remote()];
    await Promise.all([fill(), world().fill({ openStorage })]);
    const wrong = (text: string) => refusal('ERR_WRONG_CLUSTER', text);
    await expect(start('a', { openStorage })).rejects.toMatchObject(wrong('member called a'));
    for (const more of [{ openStorage }, { data, openStorage: remote() }]) {
      await expect(world('b').start('b', more)).rejects.toMatchObject(wrong('belongs to member a'));
    }
  });

  test('to which an older release has added its own store says what to move aside', async () => {
    const { data, fill, start } = world();
    await fill();
    await (await FileStorage.open(data)).close();
    for (const openStorage of [level, undefined]) {
      await expect(start('a', { openStorage })).rejects.toThrow('vote, segments and snapshots');
    }
    for (const name of ['vote', 'segments', 'snapshots']) {
      rmSync(join(data, name), { recursive: true });
    }
    expect(await limitIn(await start('a'))).toBe(7);
  });

  test('takes the same empty LevelStorage for a lost one at each start', async () => {
    const { data, fill, start } = world();
    await fill();
    rmSync(join(data, 'custom-storage'), { recursive: true });
    for (const _ of [1, 2]) await expect(start('a')).rejects.toThrow('may only rejoin');
  });

  test('that is new adopts a used storage only on request, and is no storage itself', async () => {
    const [{ lines, logger }, path] = [recordingLogger(), tempFolder()];
    await world().fill({ openStorage: remote(path), logger });
    await expect(world().start('a', { data: path })).rejects.toThrow('is a LevelStorage itself');
    const [{ data, start }, options] = [world(), { openStorage: remote(path), logger }];
    const error = refusal('ERR_WRONG_CLUSTER', join(data, 'adopt-storage'));
    for (const _ of [1, 2]) await expect(start('a', options)).rejects.toMatchObject(error);
    writeFileSync(join(data, 'adopt-storage'), '');
    expect(await limitIn(await start('a', options))).toBe(7);
    expect(lines.filter((line) => line.includes('now adopts it'))).toHaveLength(1);
  });

  test('with a damaged storage gets advice, as do the offline tools', async () => {
    const { data, fill, start } = world();
    await fill({ openStorage: openOneFile });
    await expect(verify(data)).rejects.toThrow('pass a function that opens the storage');
    writeFileSync(join(data, 'custom-storage', 'log'), 'damaged');
    const error = refusal('ERR_STORE_CORRUPT', 'does not heal by itself');
    await expect(start('a', { openStorage: openOneFile })).rejects.toMatchObject(error);
  });

  test('with an empty storage rejoins a running cluster, but founds none', async () => {
    const { start, startAll } = world('abc');
    const storages = { a: remote(), b: remote(), c: remote() };
    const [a, b, c] = await startAll((id) => ({ openStorage: storages[id] }));
    await a.keys('shop').set('limit', 7);
    await c.close();
    const [{ lines, logger }, earlier] = [recordingLogger(), storages.c];
    storages.c = remote();
    const again = await start('c', { openStorage: storages.c, logger });
    await again.ready({ timeoutMs: PATIENTLY.timeout });
    expect(await limitIn(again)).toBe(7);
    await Promise.all([a, b, again].map((each) => each.close()));
    await (await start('c', { openStorage: earlier, logger })).close();
    expect(lines.join()).toMatch(
      /is empty, but this member had data.*was replaced by a later one/s,
    );

    const fresh = await Promise.all([...'bc'].map((id) => start(id, { data: tempFolder() })));
    const lost = await start('a', { openStorage: remote() });
    await expect(lost.closed).rejects.toMatchObject(
      refusal('ERR_STORE_CORRUPT', 'may only rejoin'),
    );
    await Promise.all([lost, ...fresh].map((each) => each.close()));
    expect(fresh.map(({ node }) => node)).toEqual([undefined, undefined]);
    expect(await limitIn((await startAll((id) => ({ openStorage: storages[id] })))[2])).toBe(7);
  });
});

describe('a restore into a custom storage', () => {
  const first = { cluster: 'second', id: 'a', address: 'bus://shop/a?v=1' };

  test.each([
    [
      'a data directory',
      (from, data, openStorage) => recover(from, data, { ...first, openStorage }),
    ],
    ['the storage alone', (from, _data, openStorage) => recover(from, openStorage, first)],
  ])('repeats no revision, token or ID if its target is %s', async (_name, restore) => {
    const { fill, root, start } = world();
    const numbersOf = async (cluster) => [
      (await cluster.keys('shop').set('other', Math.PI)).revision,
      await cluster.locks.run('job', ({ token }) => token),
      await cluster.machines.tickets.draw(),
    ];
    await fill();
    const old = await start('a');
    await old.ready();
    await old.node.backup(join(root, 'backup'));
    for (let round = 0; round < 9; round++) await numbersOf(old);
    const lost = await numbersOf(old);
    await old.close();
    const [data, openStorage] = [join(root, 'new'), remote()];
    await restore(join(root, 'backup'), data, openStorage);
    const restored = await start('a', { data, openStorage, name: 'second' });
    for (const [at, next] of (await numbersOf(restored)).entries()) {
      expect(next).toBeGreaterThan(lost[at]);
    }
    expect(await limitIn(restored)).toBe(7);
  });

  test('leaves nothing if it is refused, and starts no member if it is interrupted', async () => {
    const [{ data: from, fill, start }, used, data] = [world(), remote(), tempFolder()];
    await Promise.all([fill({ openStorage: undefined }), world().fill({ openStorage: used })]);
    await expect(recover(from, data, { ...first, openStorage: used })).rejects.toThrow('not empty');
    expect(readdirSync(data)).toEqual([]);
    const onProgress = ({ step }) => step === 'verify' && new URL('');
    await expect(
      recover(from, data, { ...first, openStorage: level, onProgress }),
    ).rejects.toThrow();
    await expect(start('a', { data, name: 'second' })).rejects.toThrow('unfinished restore');
  });
});

describe('a purge', () => {
  const erasing = async (directory: string, erases = true) => {
    const storage = await openOneFile(directory);
    Object.assign(storage.log.supports, { erases });
    return storage;
  };

  test('is refused by every member until the one with a custom storage can erase', async () => {
    const { start, startAll } = world('ab');
    const openStorage = (directory: string) => erasing(directory, false);
    const [a, b] = await startAll((id) => ({ openStorage: id === 'b' ? openStorage : undefined }));
    const error = { ...refusal('ERR_CONDITION', 'member b cannot erase'), outcome: 'not-applied' };
    for (const each of [a, b]) await expect(purge(each)).rejects.toMatchObject(error);
    await b.close();
    await allReady([a, await start('b', { openStorage: erasing })]);
    expect((await purge(a)).members).toEqual(['a', 'b']);
  });

  test('is refused for a custom snapshot store beside the log of FileStorage', async () => {
    const openStorage = async (directory: string) => {
      const storage = await FileStorage.open(directory);
      const names = ['save', 'latest', 'read', 'receive', 'prune', 'close'];
      const methods = names.map((name) => [name, (...args) => storage.snapshots[name](...args)]);
      const close = () => storage.close();
      return { log: storage.log, snapshots: Object.fromEntries(methods), close };
    };
    await expect(purge(await world().start('a', { openStorage }))).rejects.toThrow('cannot erase');
  });

  test('is refused on LevelDB, which keeps deleted data in its files', async () => {
    await expect(purge(await world().start('a'))).rejects.toThrow('member a cannot erase');
  });

  test.each([
    ['FileStorage', (directory: string) => FileStorage.open(directory)],
    ['a storage with supports.erases', erasing],
  ])('erases the log, snapshots and an unfinished transfer in %s', async (_name, openOwn) => {
    const { data, start } = world();
    const openStorage = async (directory: string) => {
      const storage = await openOwn(directory);
      const begun = { id: '1-begun', index: 1, term: 1, header: Uint8Array.of(), bytes: 99 };
      await (await storage.snapshots.receive(begun)).write(Buffer.from('ann@example.org'));
      return storage;
    };
    const cluster = await start('a', { openStorage });
    const copies = () => Object.values(filesIn(data)).filter((text) => text.includes('ann@ex'));
    await cluster.keys('users').set('ann', 'ann@example.org');
    await cluster.node.takeSnapshot();
    await cluster.keys('users').delete('ann');
    expect(copies().length).toBeGreaterThanOrEqual(3);
    await purge(cluster, { keys: ['users'] });
    await cluster.close();
    expect(copies()).toEqual([]);
  });
});
