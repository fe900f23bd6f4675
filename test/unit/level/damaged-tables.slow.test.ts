// LevelDB's own tables: over a changed bit in one it may end the process, so we look first.
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Level } from 'level';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { nodeSystem } from '../../../src/level/node-system.ts';

type Pairs = readonly (readonly [key: Uint8Array, value: Uint8Array])[];

/** Of Level, whose types leave it out. */
interface Merging {
  compactRange(from: string, until: string): Promise<void>;
}

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'coxswain-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const open = () => nodeSystem.openDatabase(folder);

/** Each list ends up in a table of its own: LevelDB makes one when it opens the next time. */
async function writeTables(...lists: readonly Pairs[]): Promise<readonly string[]> {
  for (const pairs of lists) {
    const database = await open();
    await database.write(pairs);
    await database.close();
  }
  await (await open()).close();
  return tablesIn(folder);
}

function tablesIn(path: string): readonly string[] {
  const names = readdirSync(path).filter((name) => name.endsWith('.ldb'));
  return names.sort().map((name) => join(path, name));
}

/** Into new ones, and closes it. */
async function mergeTables(level: Level): Promise<void> {
  await level.open();
  await (level as unknown as Merging).compactRange('', '~');
  await level.close();
}

function flip(path: string, at: number): void {
  const bytes = readFileSync(path);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << (at % 8));
  writeFileSync(path, bytes);
}

function damaged(path: string) {
  return { code: 'ERR_STORE_CORRUPT', message: expect.stringContaining(`${path} is damaged`) };
}

const [key, value] = [Buffer.from('key'), Buffer.from('value')];
const one: Pairs = [[key, value]];

async function expectOne(): Promise<void> {
  const database = await open();
  const found = database.get(key);
  expect(await found.finally(() => database.close())).toEqual(value);
}

test('a LevelDB table is refused if any byte has changed, except for unused zeros', async () => {
  const [table = ''] = await writeTables(one);
  const { length } = readFileSync(table);
  let refused = 0;
  for (let at = 0; at < length; at++) {
    flip(table, at);
    try {
      await expectOne();
    } catch (error) {
      expect(error, `byte ${at}`).toMatchObject(damaged(table));
      refused++;
    }
    flip(table, at);
  }
  // Between the places and the magic number of its footer.
  expect(length - refused).toBeLessThan(40);
});

test('the error says where a LevelDB table is damaged', async () => {
  const body = new Uint8Array(5000);
  const [table = ''] = await writeTables(
    Array.from({ length: 9 }, (_, at) => [Uint8Array.of(at), body] as const),
  );
  for (let at = 1000; at < 9 * body.length; at += body.length) {
    flip(table, at);
    const error = await open().catch((cause) => cause);
    expect(error).toMatchObject(damaged(table));
    const from = Number(/behind byte (\d+)/.exec(error.message)?.[1]);
    expect(at - from).toBeGreaterThan(0);
    expect(at - from).toBeLessThan(body.length);
    flip(table, at);
  }
  await (await open()).close();
});

test('a LevelDB table that is cut off, empty or missing is refused', async () => {
  const [table = ''] = await writeTables(one);
  for (const length of [100, 20, 0]) {
    truncateSync(table, length);
    await expect(open()).rejects.toMatchObject(damaged(table));
  }
  rmSync(table);
  await expect(open()).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT' });
});

test('a damaged LevelDB table that does not belong to the database is ignored', async () => {
  const before = await writeTables(one, one, one);
  await mergeTables(new Level(folder));
  const old = before.filter((path) => !tablesIn(folder).includes(path));
  expect(old).not.toEqual([]);
  const strays = [...old, join(folder, '000999.ldb')];
  for (const path of strays) writeFileSync(path, 'half a tab');
  await expectOne();
  for (const path of strays) expect(tablesIn(folder)).not.toContain(path);
});

test('tables are found in a MANIFEST with changes longer than a block', async () => {
  const tables = await writeTables(
    ...[1, 2, 3].map((at): Pairs => [[new Uint8Array(40_000).fill(at), Uint8Array.of(at)]]),
  );
  expect(tables).toHaveLength(3);
  for (const table of tables) {
    flip(table, 50);
    await expect(open()).rejects.toMatchObject(damaged(table));
    flip(table, 50);
  }
});

test('a folder that is open elsewhere is refused as locked, even if it is damaged', async () => {
  const [table = ''] = await writeTables(one);
  const database = await open();
  flip(table, 5);
  await expect(open()).rejects.toMatchObject({ code: 'ERR_STORE_LOCKED' });
  await database.close();
  await expect(open()).rejects.toMatchObject(damaged(table));
});

test('tables that another program has compressed can be read', async () => {
  const level = new Level(folder);
  const keys = Array.from({ length: 2000 }, (_, at) => `${'a long name '.repeat(9)}${at}`);
  await level.batch(keys.map((name) => ({ type: 'put', key: name, value: name })));
  await level.put('key', 'value');
  await mergeTables(level);
  await expectOne();
});

test('a folder without CURRENT is refused, and its data stays', async () => {
  const [table = ''] = await writeTables(one);
  rmSync(join(folder, 'CURRENT'));
  const message = expect.stringContaining('and no CURRENT');
  await expect(open()).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT', message });
  expect(tablesIn(folder)).toEqual([table]);
});
