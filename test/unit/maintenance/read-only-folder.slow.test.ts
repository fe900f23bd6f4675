// A member's folder can be looked at where nothing can be written.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryStorage } from 'coxswain';
import { LevelStorage } from 'coxswain/level';
import { verify } from 'coxswain/maintenance';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { runCommandLine } from '../../../src/cli/log/log-commands.ts';
import { targetOf } from '../../../src/maintenance/folder.ts';
import { openReadOnly } from '../../../src/maintenance/read-only-folder.ts';

let root = '';
let member = '';
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'coxswain-'));
  member = join(root, 'member');
  for (const from of [1, 11]) {
    const storage = await LevelStorage.open(member);
    await storage.log.load();
    for (let index = from; index < from + 10; index++) {
      const body = Uint8Array.of(index);
      const entry = { index, term: 1, timeMs: 1, kind: 'command', body } as const;
      await storage.log.write({ entries: [entry] });
    }
    const info = { id: `at-${from}`, index: from, term: 1, header: Uint8Array.of(1) };
    await storage.snapshots.save(info, inOne(), new AbortController().signal);
    await storage.close();
  }
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

async function* inOne(): AsyncGenerator<Uint8Array> {
  yield Uint8Array.of(1, 2, 3);
}

function contentOf(folder: string): Record<string, string> {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true });
  const paths = files
    .filter((file) => file.isFile())
    .map((file) => join(file.parentPath, file.name));
  return Object.fromEntries(paths.map((path) => [path, readFileSync(path, 'base64')]));
}

test('a folder that is read without a lock gives all it has, and stays as it is', async () => {
  const before = contentOf(member);
  const copies = mkdtempSync(join(root, 'copies-'));
  vi.stubEnv('TMPDIR', copies);
  const storage = await openReadOnly(member);
  expect(readdirSync(copies)).toHaveLength(1);
  expect((await storage.log.load()).last).toEqual({ index: 20, term: 1 });
  expect((await storage.snapshots.latest())?.index).toBe(11);
  await storage.log.write({ truncateFrom: 2, compactTo: 1 });
  await storage.snapshots.prune([]);
  await storage.close();
  expect(contentOf(member)).toEqual(before);
  expect(readdirSync(copies)).toEqual([]);
});

test('a member on a disk that can only be read is verified, with a warning', async (context) => {
  const mount = join(root, 'mount');
  mkdirSync(mount);
  try {
    execFileSync('mount', ['--bind', member, mount], { stdio: 'ignore' });
  } catch {
    context.skip('only root can mount a folder, on Linux');
  }
  try {
    execFileSync('mount', ['-o', 'remount,bind,ro', mount]);
    await expect(LevelStorage.open(mount)).rejects.toMatchObject({
      code: 'ERR_STORE_FAILED',
      message: expect.stringContaining('can only be read'),
    });
    const said = { out: '', complaint: '' };
    const to = (name: keyof typeof said) => async (text: string) => {
      said[name] += text;
    };
    await runCommandLine(['log', 'verify', mount, '--json'], to('out'), to('complaint'));
    expect(JSON.parse(said.out).entries).toBe(20);
    expect(said.complaint).toContain('cannot be locked');
  } finally {
    execFileSync('umount', ['--lazy', mount]);
  }
});

test('a new volume counts as empty', async () => {
  const volume = join(root, 'volume');
  mkdirSync(join(volume, 'lost+found'), { recursive: true });
  const open = await targetOf(volume);
  await (await open(new MemoryStorage())).close();
  writeFileSync(join(root, 'file'), '');
  await expect(targetOf(root)).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
});

test('a folder that an earlier release has open is refused', async () => {
  // Earlier releases only have the lock of LevelDB, which belongs to a process.
  const source = `
    const { Level } = require('level');
    process.on('message', () => process.exit());
    new Level(process.argv[1]).open().then(() => process.send('open'));
  `;
  const other = spawn('node', ['-e', source, join(member, 'log')], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  try {
    await once(other, 'message');
    await expect(verify(member)).rejects.toMatchObject({
      code: 'ERR_STORE_LOCKED',
      message: expect.stringContaining(join(member, 'log')),
    });
  } finally {
    other.send('end');
    await once(other, 'exit');
  }
  expect((await verify(member)).entries).toBe(20);
});
