import { existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { backupFolder } from 'coxswain/maintenance';
import { expect, test } from 'vitest';
import { tempFolder } from '../../support/open-cluster/members.ts';

const { signal } = new AbortController();
const MARKER = '.coxswain-backups';
const onDay = (day: number, prefix = 'shop') => `${prefix}_2020010${day}T000000.000Z.backup`;

test('a backup folder keeps nothing of a stream that fails', async () => {
  const folder = join(tempFolder(), 'new', 'backups');
  const store = backupFolder(folder);
  expect(await store.list(signal)).toEqual([]);
  async function* failing() {
    yield 'the first half';
    throw new Error('the member has closed');
  }
  await expect(store.put(onDay(1), Readable.from(failing()), signal)).rejects.toThrow('has closed');
  expect(readdirSync(folder)).toEqual([]);
});

test('a backup folder removes what a crash has left, but only for the same prefix', async () => {
  const folder = tempFolder();
  const others = ['notes.partial', `${onDay(1, 'other')}.partial`, `${onDay(3)}.partial`];
  for (const name of [...others, `${onDay(1)}.partial`]) writeFileSync(join(folder, name), '');
  await backupFolder(folder).put(onDay(2), Readable.from(['whole']), signal);
  expect(readdirSync(folder).sort()).toEqual([...others, MARKER, onDay(2)].sort());
  expect(statSync(join(folder, onDay(2))).mode & 0o777).toBe(0o600);
});

test('a backup folder that has vanished or lost its marker is not used', async () => {
  const folder = join(tempFolder(), 'backups');
  const store = backupFolder(folder);
  const put = (day: number) => store.put(onDay(day), Readable.from(['whole']), signal);
  await put(1);
  rmSync(folder, { recursive: true });
  await expect(put(2)).rejects.toThrow('has vanished');
  expect(existsSync(folder)).toBe(false);
  mkdirSync(folder);
  await expect(put(2)).rejects.toThrow(join(folder, MARKER));
  await expect(store.list(signal)).rejects.toMatchObject({ code: 'ERR_STORE_FAILED' });
  writeFileSync(join(folder, MARKER), '');
  await put(2);
  expect(await store.list(signal)).toEqual([onDay(2)]);
});

test.each(['backups', 's3://bucket'])('a store that is spread from %s reads no files', (path) => {
  const store = backupFolder(path);
  expect(store.openObject).toBeTypeOf('function');
  expect(Object.keys({ ...store }).sort()).toEqual(['list', 'put', 'remove']);
});

test('a backup folder refuses a path with ~, and a name with a path', async () => {
  expect(() => backupFolder('~/backups')).toThrow("without '~'");
  const store = backupFolder(join(tempFolder(), 'backups'));
  await expect(store.remove('../other', signal)).rejects.toThrow('without a path');
});

test.each([
  's3://',
  's3:/bucket',
  's3//bucket',
  'gs://bucket',
  's3://bucket//shop',
  's3://key:hidden/more@bucket',
  's3://bucket?secret=hidden',
])('the URL %s is refused, and not repeated', (url) => {
  expect(() => backupFolder(url)).toThrow(/^the URL of the backups (?!.*hidden)/);
});
