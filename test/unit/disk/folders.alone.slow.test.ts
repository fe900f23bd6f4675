// Folders that cannot be made, or not be synced, and disks that count their room in other blocks.
import { existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LevelStorage } from 'coxswain/level';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { freeBytesReader, makeFolder, syncFolder } from '../../../src/disk/folders.ts';

vi.mock('node:fs/promises', { spy: true });

let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'coxswain-'));
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

describe('a folder that cannot be made is an error that says why:', () => {
  const open = (path: string) => LevelStorage.open(path).catch((error) => error);

  test('below one in which nothing can be made', async () => {
    // Linux has it; elsewhere the name is in the way of nobody.
    const path = process.platform === 'linux' ? '/proc/coxswain/a' : join(root, 'file', 'a');
    if (process.platform !== 'linux') writeFileSync(join(root, 'file'), '');
    expect(await open(path)).toMatchObject({
      code: 'ERR_STORE_FAILED',
      message: expect.stringContaining(path),
    });
  });

  test('a file is in the way, or a link that leads nowhere', async () => {
    writeFileSync(join(root, 'file'), '');
    symlinkSync(join(root, 'none', 'there'), join(root, 'link'));
    symlinkSync(join(root, 'round'), join(root, 'round'));
    for (const name of ['file', 'file/a', 'link', 'round']) {
      expect(await open(join(root, name)), name).toMatchObject({
        code: 'ERR_STORE_FAILED',
        message: expect.stringMatching(/Something else has that name|leads to itself/),
      });
    }
  });

  test('its name is too long, and nothing is left of its parents', async () => {
    expect(await open(join(root, 'new', 'x'.repeat(300)))).toMatchObject({
      code: 'ERR_STORE_FAILED',
      message: expect.stringContaining('shorter path'),
    });
    expect(existsSync(join(root, 'new'))).toBe(false);
  });

  test('there is no right to, and nothing is left of its parents', async () => {
    const { mkdir } = await vi.importActual<typeof fs>('node:fs/promises');
    vi.mocked(fs.mkdir).mockImplementation((async (path: string, mode: number) => {
      if (path.endsWith('b')) throw Object.assign(new Error('EACCES'), { code: 'EACCES' });
      return mkdir(path, mode);
    }) as never);
    expect(await open(join(root, 'new', 'a', 'b'))).toMatchObject({
      code: 'ERR_STORE_FAILED',
      message: expect.stringContaining('permission to read and write'),
    });
    expect(existsSync(join(root, 'new'))).toBe(false);
  });
});

async function failSync(code: string): Promise<void> {
  const file = await fs.open(root, 'r');
  await file.close();
  const methods = Object.getPrototypeOf(file) as typeof file;
  vi.spyOn(methods, 'sync').mockRejectedValue(Object.assign(new Error(code), { code }));
}

test.each(['EINVAL', 'ENOTSUP'])(
  'a share that has no sync for folders (%s) is used',
  async (code) => {
    await failSync(code);
    await syncFolder(root);
    await makeFolder(join(root, 'a'));
  },
);

test('a sync of a folder that failed is an error', async () => {
  await failSync('EIO');
  await expect(syncFolder(root)).rejects.toMatchObject({ code: 'EIO' });
});

describe('room is counted in the blocks of the file system', () => {
  const room = { bavail: 1000, bsize: 1024 * 1024, blocks: 2000, bfree: 1000 };

  test('where Node.js tells their length', async () => {
    vi.mocked(fs.statfs).mockResolvedValue({ ...room, frsize: 4096 } as never);
    expect(await freeBytesReader()(root)).toBe(4_096_000);
  });

  test('where only the system tells it, which is asked once', async () => {
    vi.mocked(fs.statfs).mockResolvedValue(room as never);
    writeFileSync(join(root, 'stat'), `#!/bin/sh\necho x >>${root}/asked\necho 512\n`, {
      mode: 0o700,
    });
    vi.stubEnv('PATH', root);
    const freeBytes = freeBytesReader();
    const expected = process.platform === 'linux' ? 512_000 : 1000 * room.bsize;
    expect(await freeBytes(root)).toBe(expected);
    rmSync(join(root, 'stat'));
    expect(await freeBytes(root)).toBe(expected);
  });

  test('where nobody tells it, in those that are best read', async () => {
    vi.mocked(fs.statfs).mockResolvedValue(room as never);
    vi.stubEnv('PATH', root);
    expect(await freeBytesReader()(root)).toBe(1000 * room.bsize);
  });
});
