// The tools on folders of both storages, by their paths.
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FileStorage } from 'coxswain/file';
import { LevelStorage } from 'coxswain/level';
import {
  backup,
  dump,
  type RecoverOptions,
  recover,
  stat,
  type Verification,
  verify,
} from 'coxswain/maintenance';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  LAST,
  opening,
  stoppedMember,
  withSnapshot,
} from '../../support/maintenance/stopped-member.ts';

const begin: RecoverOptions = { cluster: 'invoices', id: 'd', address: 'd:1' };

/** The folder in which each storage has its log. */
const kinds = [
  { name: 'FileStorage', storage: FileStorage, log: 'segments' },
  { name: 'LevelStorage', storage: LevelStorage, log: 'log' },
] as const;

function contentOf(folder: string): Record<string, string> {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true });
  const paths = files
    .filter((file) => file.isFile() && file.name !== 'lock')
    .map((file) => join(file.parentPath, file.name));
  return Object.fromEntries(paths.map((path) => [path, readFileSync(path, 'base64')]));
}

describe.each(kinds)('the tools on a folder of $name', ({ log, storage }) => {
  let root = '';
  let member = '';
  const sound: Verification = { findings: [], entries: LAST, snapshotBytes: expect.any(Number) };

  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), 'coxswain-'));
    member = join(root, 'member');
    const stopped = await withSnapshot(await stoppedMember());
    await backup(opening(stopped), () => storage.open(member));
  });
  afterAll(() => rmSync(root, { recursive: true }));

  test('read and copy it, and change nothing there', async () => {
    const [before, copy, made] = [contentOf(member), join(root, 'copy'), join(root, 'made')];
    expect((await stat(member)).last).toEqual({ index: LAST, term: 2 });
    const indexes: number[] = [];
    for await (const { index } of dump(member, { from: LAST - 1 })) indexes.push(index);
    expect(indexes).toEqual([LAST - 1, LAST]);
    await backup(member, copy);
    await recover(() => storage.open(copy), made, begin);
    expect(contentOf(member)).toEqual(before);
    const parts = ['lock', log, 'snapshots', 'vote'].sort();
    expect(readdirSync(copy).sort()).toEqual(parts);
    expect(readdirSync(made).sort()).toEqual(['cluster.json', ...parts]);
    expect((await stat(made)).owner?.id).toBe('d');
    await expect(backup(member, copy)).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
  });

  test('refuse it while it is open', async () => {
    const opened = await storage.open(member);
    const locked = { code: 'ERR_STORE_LOCKED', message: expect.stringContaining(member) };
    await expect(verify(member)).rejects.toMatchObject(locked);
    await expect(stat(member)).rejects.toMatchObject(locked);
    await opened.close();
    expect(await verify(member)).toEqual(sound);
  });

  test('report a vote file that is missing, and do not create it', async () => {
    const copy = join(root, 'without-vote');
    cpSync(member, copy, { recursive: true });
    rmSync(join(copy, 'vote'));
    const { findings } = await verify(copy);
    expect(findings[0]?.problem).toContain('the vote file is missing or damaged');
    expect(readdirSync(copy)).not.toContain('vote');
  });
});

describe('verify', () => {
  let root = '';
  beforeAll(() => {
    root = mkdtempSync(join(tmpdir(), 'coxswain-'));
  });
  afterAll(() => rmSync(root, { recursive: true }));

  test('names the damaged segment and byte as FileStorage does', async () => {
    const member = join(root, 'member');
    await backup(opening(await stoppedMember()), () => FileStorage.open(member));
    const path = join(member, 'segments', '0000000001.seg');
    const bytes = readFileSync(path);
    // Behind the header is the first record. Its length comes after its first four bytes.
    const second = 4096 + 8 * Math.ceil(bytes.readUInt32BE(4096 + 4) / 8);
    writeFileSync(path, bytes.fill((bytes[second + 40] ?? 0) ^ 1, second + 40, second + 41));
    const storage = await FileStorage.open(member);
    const error = await storage.log.load().catch((cause: Error) => cause);
    await storage.close();
    const { findings } = await verify(member);
    expect(findings).toMatchObject([
      { code: 'ERR_STORE_CORRUPT', problem: (error as Error).message },
    ]);
    expect(findings[0]?.problem).toContain(
      `0000000001.seg: the record at byte ${second} is damaged`,
    );
  });

  test('refuses what is neither a path nor a function', async () => {
    for (const from of [undefined, 7, { folder: 'a' }]) {
      const refused = { code: 'ERR_INVALID_OPTION', message: expect.stringMatching(/^from is /) };
      await expect(verify(from as unknown as string)).rejects.toMatchObject(refused);
    }
  });
});
