// A member's folder on the real disk: one owner at a time, readable for nobody else.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LevelStorage } from 'coxswain/level';
import { ManualClock, SimulatedDisk } from 'coxswain/testkit';
import { Level } from 'level';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { namesOption } from '../../support/names-option.ts';

let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'coxswain-'));
});
afterEach(() => rmSync(root, { recursive: true }));

test('an open folder is locked until it is closed', async () => {
  const folder = join(root, 'a');
  const storage = await LevelStorage.open(folder);
  await expect(LevelStorage.open(folder)).rejects.toMatchObject({
    code: 'ERR_STORE_LOCKED',
    retryable: true,
    message: expect.stringContaining(folder),
  });
  await storage.close();
  await (await LevelStorage.open(folder)).close();
});

test('a folder stays locked while a snapshot is being written', async () => {
  const disk = new SimulatedDisk({ clock: new ManualClock() });
  const open = () => LevelStorage.open('/data', { system: disk.system });
  const storage = await open();
  await storage.log.load();
  let end = () => {};
  async function* chunks() {
    yield Uint8Array.of(1);
    await new Promise<void>((resolve) => {
      end = resolve;
    });
  }
  const info = { id: 'one', index: 7, term: 1, header: Uint8Array.of(1) };
  const saving = storage.snapshots.save(info, chunks(), new AbortController().signal);
  const closing = storage.close();
  await new Promise((resolve) => void setImmediate(resolve));
  await expect(open()).rejects.toMatchObject({ code: 'ERR_STORE_LOCKED' });
  end();
  await Promise.all([saving, closing]);
  expect((await (await open()).snapshots.latest())?.id).toBe('one');
});

test('a new folder is readable for its owner only', async () => {
  const folder = join(root, 'data', 'a');
  await (await LevelStorage.open(folder)).close();
  expect(statSync(folder).mode & 0o777).toBe(0o700);
  expect(readdirSync(folder).sort()).toEqual(['lock', 'log', 'snapshots', 'vote']);
});

test.each([
  ['vote', 'a folder'],
  ['snapshots', 'a file'],
  ['log', 'a file'],
  ['lock', 'a folder'],
])('a folder whose %s is %s is refused, and no file stays open', async (name, what) => {
  const path = join(root, name);
  if (what === 'a file') writeFileSync(path, '');
  else mkdirSync(path);
  for (let time = 0; time < 2; time++) {
    await expect(LevelStorage.open(root)).rejects.toMatchObject({
      code: 'ERR_STORE_FAILED',
      message: expect.stringMatching(`${path}.*Something else has that name`),
    });
  }
  rmSync(path, { recursive: true });
  await (await LevelStorage.open(root)).close();
});

test.each([
  ['folder', undefined, {}],
  ['folder', '', {}],
  ['folder', 'a\0b', {}],
  ['folder', new URL('file:///tmp'), {}],
  ['options', 'a', null],
  ['sytem', 'a', { sytem: {} }],
])('%s is checked: %s, %o', async (name, folder, options) => {
  const opening = LevelStorage.open(folder as never, options as never);
  await expect(opening).rejects.toMatchObject({
    code: 'ERR_INVALID_OPTION',
    message: expect.stringMatching(namesOption(name)),
  });
});

test('a log in a newer format is refused with ERR_STORE_FORMAT', async () => {
  const level = new Level<Uint8Array, string>(join(root, 'log'), { keyEncoding: 'view' });
  await level.put(Uint8Array.of(2, 0, 0), 'from the future');
  await level.close();
  const storage = await LevelStorage.open(root);
  await expect(storage.log.load()).rejects.toMatchObject({ code: 'ERR_STORE_FORMAT' });
  await storage.close();
});

test('a database that LevelDB cannot open is reported as damaged', async () => {
  await (await LevelStorage.open(root)).close();
  truncateSync(join(root, 'log', 'CURRENT'), 3);
  await expect(LevelStorage.open(root)).rejects.toMatchObject({
    code: 'ERR_STORE_CORRUPT',
    message: expect.stringContaining(join(root, 'log')),
  });
});
