// What a member removes of other stores' files. The period is an hour, and it is 10:00.
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { backupName, logName } from '../../../src/backups/backup-name.ts';
import { OwnFiles } from '../../../src/backups/own-files.ts';
import { markerName, ownerOf } from '../../../src/backups/owner-marker.ts';
import { RetiredStores } from '../../../src/backups/retired-stores.ts';
import { seriesPrefix } from '../../../src/backups/series-prefix.ts';
import { TimedStore } from '../../../src/backups/timed-store.ts';
import { silentLogger } from '../../../src/host/index.ts';
import { MemoryBackups } from '../../support/maintenance/archive.ts';

const HOUR_MS = 3_600_000;
const OWNER = ownerOf('shop', 'first');
const storeOf = (number) => `${number}`.padStart(14, '0');
const [A, LOST, C] = [`a_${storeOf(2)}`, `c_${storeOf(4)}`, `c_${storeOf(5)}`];
const stamp = (hour) => ({ era: 0, atMs: new ManualClock().wallMs() + (hour - 10) * HOUR_MS });
const backup = (hour, prefix = LOST) => backupName(prefix, stamp(hour));
const log = (hour, first, last, prefix = LOST) =>
  logName({ ...stamp(hour), first, last, prefix, isStart: false });
const marker = (prefix, keep = 3, owner = OWNER) =>
  markerName({ owner, prefix, keepMs: keep * HOUR_MS });
const OLD = [backup(6), log(6.5, 1, 9), backup(7), log(7.5, 10, 19)];

/** Lets member a, with `keep: 3`, remove what has expired. Returns the names that are gone. */
async function removedOf(
  names,
  { hours = [10, 9, 8], members = { c: storeOf(5) }, to = new MemoryBackups() } = {},
) {
  const [clock, { signal }] = [new ManualClock(), new AbortController()];
  const own = [...hours.map((hour) => backup(hour, A)), log(10, 50, 59, A)];
  for (const name of [...names, ...own]) to.files.set(name, Buffer.of());
  const store = new TimedStore(to, clock, HOUR_MS);
  const stores = () => new Map(Object.entries({ a: storeOf(2), ...members }));
  const parts = { owner: OWNER, prefix: A, everyMs: HOUR_MS, keep: 3, logger: silentLogger };
  const files = await OwnFiles.of(own, A, clock);
  await new RetiredStores({ ...parts, store, stores, clock }).expire(files, files.backups, signal);
  return [...names, ...own].filter((name) => !to.files.has(name));
}

test.each([
  ['has a new disk', { c: storeOf(5) }],
  ['was removed', {}],
])('the old files of a member that %s expire', async (_, members) => {
  expect(await removedOf([marker(LOST), ...OLD], { members })).toEqual(OLD);
});

test.each([
  ['is a member', { c: storeOf(4) }],
  ['may be a member', { c: undefined }],
])('the files of a store that %s stay', async (_, members) => {
  expect(await removedOf([marker(LOST), ...OLD], { members })).toEqual([]);
});

test('a member is recognised although its id is encoded in the prefix', async () => {
  const prefix = `c_%2F_${storeOf(4)}`;
  const members = { 'c_/': storeOf(4) };
  expect(await removedOf([marker(prefix), backup(1, prefix)], { members })).toEqual([]);
});

test.each([
  ['no marker', []],
  ['the marker of a recreated cluster', [marker(LOST, 3, ownerOf('shop', 'second'))]],
  ['the marker of a cluster with another name', [marker(LOST, 3, ownerOf('copy', 'first'))]],
])('files with %s stay', async (_, markers) => {
  expect(await removedOf([...markers, ...OLD])).toEqual([]);
});

test('names that only begin like those of a retired store stay', async () => {
  const longer = backup(1, `${LOST}_${storeOf(6)}`);
  const names = [marker(LOST), longer, `${longer}.partial`, `${backup(1)}.gpg`];
  expect(await removedOf(names)).toEqual([]);
});

test.each([
  ['has fewer than keep backups', [10, 8], OLD],
  ['has made its backups within one period', [10.2, 10.1, 10], [backup(8), backup(9)]],
  ['has older backups, as after a jump of its clock', [10, 7, 6], OLD],
])('a member that %s removes no point within keep', async (_, hours, names) => {
  expect(await removedOf([marker(LOST), ...names], { hours })).toEqual([]);
});

test('a backup in the first kept period stays, with the log files after it', async () => {
  const names = [marker(LOST), ...OLD, backup(8), log(8.5, 20, 29), backup(9)];
  expect(await removedOf(names)).toEqual(OLD);
});

test.each([
  ['a log file', [log(8.5, 20, 29)]],
  ['a later backup', [backup(9)]],
])('with %s within keep, the last backup before keep stays', async (_, recent) => {
  expect(await removedOf([marker(LOST), ...OLD, ...recent])).toEqual(OLD.slice(0, 2));
});

test('files with recent entries stay, whatever their dates are', async () => {
  const names = (last) => [marker(LOST), backup(1), log(1.5, 40, last)];
  expect(await removedOf(names(50))).toEqual([]);
  expect(await removedOf(names(49))).toHaveLength(2);
});

test('the member with the longest retention decides', async () => {
  expect(await removedOf([marker(LOST), marker(C, 4), ...OLD])).toEqual([]);
  expect(await removedOf([marker(LOST, 4), ...OLD])).toEqual([]);
  expect(await removedOf([marker(LOST, 4), marker(C), ...OLD])).toEqual(OLD);
});

test('an incomplete upload expires too', async () => {
  const names = [`${backup(7)}.partial`, `${backup(8)}.partial`];
  expect(await removedOf([marker(LOST), ...names])).toEqual([names[0]]);
});

test('the marker of a retired store goes last', async () => {
  const to = new MemoryBackups();
  to.remove = async (name) => name.endsWith('.log') || to.files.delete(name);
  for (const _ of [1, 2]) await removedOf([marker(LOST), log(1, 1, 9)], { to });
  expect(to.files.has(marker(LOST))).toBe(true);
  expect(await removedOf([marker(LOST)])).toEqual([marker(LOST)]);
});

test('a member replaces its marker when its retention changes', async () => {
  const to = new MemoryBackups();
  expect(await removedOf([marker(A, 9)], { to })).toEqual([marker(A, 9)]);
  expect(to.files.has(marker(A))).toBe(true);
});

test('a member that joins does not change the prefix of bare nodes', () => {
  const stores = new Map(Object.entries({ c: storeOf(2), b: storeOf(4), a: storeOf(3) }));
  expect(seriesPrefix('id', stores)).toBe(`id-b-${storeOf(4)}`);
});
