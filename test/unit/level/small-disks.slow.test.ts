// Small disks: what was removed gives its room back, and the limits can be set.
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KvClient } from 'coxswain/kv';
import { LevelStorage, LevelVersionStore, type System } from 'coxswain/level';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { nodeSystem } from '../../../src/level/node-system.ts';
import { namesOption } from '../../support/names-option.ts';

const MIB = 1024 * 1024;

let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'coxswain-'));
});
afterEach(() => rmSync(root, { recursive: true }));

function withRoom(bytes: number): System {
  return { ...nodeSystem, files: { ...nodeSystem.files, freeBytes: async () => bytes } };
}

function sizeOf(folder: string): number {
  return readdirSync(folder).reduce((sum, name) => sum + statSync(join(folder, name)).size, 0);
}

/** How much is left on the disk of 12 MiB of entries, all but the last of which are compacted. */
async function leftAfterCompaction(system: System): Promise<number> {
  const folder = join(root, 'a');
  const { log } = await LevelStorage.open(folder, { system });
  await log.load();
  for (let index = 1; index <= 12; index++) {
    const body = new Uint8Array(MIB).fill(index);
    const entry = { index, term: 1, timeMs: 1, kind: 'command', body } as const;
    await log.write({ entries: [entry] });
  }
  await log.write({ compactTo: 11 });
  await log.close();
  return sizeOf(join(folder, 'log'));
}

test('a log that was compacted gives its room back at once where there is little', async () => {
  expect(await leftAfterCompaction(withRoom(20 * MIB))).toBeLessThan(6 * MIB);
});

test('a log that was compacted is not merged by force where there is room', async () => {
  expect(await leftAfterCompaction(withRoom(1000 * MIB))).toBeGreaterThan(8 * MIB);
});

test('a log that is opened where there is little room is not written anew', async () => {
  let merges = 0;
  const system = withRoom(20 * MIB);
  const openDatabase: System['openDatabase'] = async (folder) => {
    const database = await system.openDatabase(folder);
    return {
      ...database,
      shrink: async (from, until) => {
        merges++;
        await database.shrink?.(from, until);
      },
    };
  };
  for (const merged of [1, 1]) {
    const { log } = await LevelStorage.open(root, { system: { ...system, openDatabase } });
    const { last } = await log.load();
    const entry = { term: 1, timeMs: 1, kind: 'command', body: new Uint8Array(9) } as const;
    for (let index = last.index + 1; index <= last.index + 4; index++) {
      await log.write({ entries: [{ ...entry, index }] });
    }
    if (last.index === 0) await log.write({ compactTo: 3 });
    await log.close();
    expect(merges).toBe(merged);
  }
});

const write = async (store: LevelVersionStore): Promise<string> => {
  const client = new KvClient({ proposer: store, namespace: 'device' });
  const writing = client.set('name', 'kitchen');
  return writing.then(
    () => 'written',
    ({ code }) => code,
  );
};

test('a store for one process works on a volume of 48 MB, and its limit can be set', async () => {
  const system = withRoom(47 * MIB);
  const usual = await LevelVersionStore.open(root, {}, { system });
  expect(await write(usual)).toBe('written');
  await usual.close();
  const strict = await LevelVersionStore.open(root, {}, { system, minFreeBytes: 48 * MIB });
  expect(await write(strict)).toBe('ERR_DISK_FULL');
  await strict.close();
});

test('the history of a new store fits the disk, and stays as it was once it is there', async () => {
  const keptBy = async (room: number, settings = {}) => {
    await using store = await LevelVersionStore.open(root, settings, { system: withRoom(room) });
    await write(store);
    return store.machine.settings.keepBytes;
  };
  expect(await keptBy(48 * MIB)).toBe(6 * MIB);
  expect(await keptBy(80 * MIB)).toBe(6 * MIB);
  expect(await keptBy(80 * MIB, { keepBytes: 5000 })).toBe(5000);
});

test.each([
  ['minFreeByte', { minFreeByte: 1 }],
  ['minFreeBytes', { minFreeBytes: -1 }],
  ['snapshot', { snapshot: null }],
  ['snapshot.keepEntries', { snapshot: { keepEntries: 0.5 } }],
])('an option that is refused, %s, keeps the folder from nobody', async (name, options) => {
  await expect(LevelVersionStore.open(root, {}, options as never)).rejects.toMatchObject({
    code: 'ERR_INVALID_OPTION',
    message: expect.stringMatching(namesOption(name)),
  });
  await (await LevelVersionStore.open(root)).close();
});
