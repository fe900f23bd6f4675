// `npx coxswain log convert`, on folders of the real disk.
import {
  chownSync,
  cpSync,
  createWriteStream,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createMemoryCluster } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { LevelStorage } from 'coxswain/level';
import { backup, convert, stat, verify } from 'coxswain/maintenance';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runCommandLine } from '../../../src/cli/log/log-commands.ts';
import { LAST, opening, stoppedMember } from '../../support/maintenance/stopped-member.ts';

const machine = { apply: () => 1, snapshot: () => Buffer.of(1), restore: () => undefined };

let root = '';
let member = '';
beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'coxswain-'));
  member = join(root, 'member');
  await backup(opening(await stoppedMember()), () => LevelStorage.open(member));
});
afterAll(() => rmSync(root, { recursive: true }));

/** A copy of the member's folder. */
function copied(name: string): string {
  const folder = join(root, name);
  cpSync(member, folder, { recursive: true });
  return folder;
}

async function run(...args: readonly string[]) {
  const said = { out: '', complaint: '' };
  const to = (name: keyof typeof said) => async (text: string) => {
    said[name] += text;
  };
  const code = await runCommandLine(['log', 'convert', ...args], to('out'), to('complaint'));
  return { code, ...said };
}

test('a folder is converted once, and loses its old log when it is told to', async () => {
  const folder = copied('twice');
  const before = await stat(folder);
  const first = await run(folder);
  expect(first).toMatchObject({ code: 0, complaint: '' });
  expect(first.out).toMatch(
    /is now a data directory of FileStorage.*up to entry\s11@2, .*--remove/s,
  );
  expect(await stat(folder)).toEqual(before);
  const files = readdirSync(folder);
  expect(files.sort()).toEqual(['lock', 'log', 'segments', 'snapshots', 'vote']);
  const vote = readFileSync(join(folder, 'vote'));
  const again = await run(folder, '--json');
  expect(JSON.parse(again.out)).toEqual({ isNew: false, last: { index: LAST, term: 2 } });
  expect((await run(folder, '--remove')).out).toContain('no log of LevelStorage any more');
  expect(readFileSync(join(folder, 'vote'))).toEqual(vote);
  expect(readdirSync(folder)).not.toContain('log');
  await expect(LevelStorage.open(folder)).rejects.toMatchObject({
    code: 'ERR_STORE_FORMAT',
    message: expect.stringContaining('FileStorage wrote this'),
  });
  expect((await verify(folder)).findings).toEqual([]);
});

test('a folder in which nothing can be converted is refused, with the reason', async () => {
  const [empty, unused] = [join(root, 'empty'), join(root, 'unused')];
  mkdirSync(empty);
  await (await LevelStorage.open(unused)).close();
  for (const [folder, message] of [
    [join(root, 'missing'), "contains no member's data"],
    [empty, "contains no member's data"],
    [unused, 'no member has used'],
  ] as const) {
    const refused = { code: 'ERR_INVALID_OPTION', message: expect.stringContaining(message) };
    await expect(convert(folder), folder).rejects.toMatchObject(refused);
  }
  expect(readdirSync(empty)).toEqual([]);
  const backupFile = join(root, 'backup');
  await using cluster = await createMemoryCluster({ size: 1, stateMachine: () => machine });
  await (await cluster.leader()).backup(createWriteStream(backupFile));
  await expect(convert(backupFile)).rejects.toMatchObject({
    code: 'ERR_INVALID_OPTION',
    message: expect.stringContaining('a backup in one file'),
  });
  await expect(convert(member, { remove: 1 } as never)).rejects.toMatchObject({
    code: 'ERR_INVALID_OPTION',
  });
});

test('a damaged folder is not converted, and stays as it is', async () => {
  const folder = copied('damaged');
  const vote = join(folder, 'vote');
  writeFileSync(vote, new Uint8Array(readFileSync(vote).length));
  const { code, complaint } = await run(folder);
  expect(code).toBe(1);
  expect(complaint).toMatch(/^ERR_STORE_CORRUPT: .*damaged is damaged: .*the vote file is missing/);
  expect(readdirSync(folder)).not.toContain('segments');
});

test.each([
  ['LevelStorage', LevelStorage],
  ['FileStorage', FileStorage],
])('a folder that %s has open is not converted', async (name, kind) => {
  const folder = copied(`open-${name}`);
  if (kind === FileStorage) await convert(folder);
  const storage = await kind.open(folder);
  for (const remove of [false, true]) {
    await expect(convert(folder, { remove })).rejects.toMatchObject({ code: 'ERR_STORE_LOCKED' });
  }
  await storage.close();
  expect(readdirSync(folder)).toContain('log');
});

test('the user of the member can open the folder after root has converted it', async (context) => {
  if (process.geteuid?.() !== 0) context.skip('only root can give files to another user');
  const folder = copied('owned');
  chownSync(join(folder, 'vote'), 1234, 1234);
  await convert(folder);
  const segments = readdirSync(join(folder, 'segments')).map((name) => join('segments', name));
  expect(segments).toContain(join('segments', '0000000001.seg'));
  for (const path of ['vote', 'segments', 'lock', ...segments]) {
    expect(statSync(join(folder, path)).uid, path).toBe(1234);
  }
});
