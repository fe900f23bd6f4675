// A sample of `npm run tool -- damage`: copies of a member's folder, each with one damage, on a
// real disk.
import { expect, test } from 'vitest';
import { damageCluster } from '../../tools/damage/damage-cluster.ts';
import { damageFolders } from '../../tools/damage/damage-folders.ts';

test('no damaged copy of a folder gives other data than was written, or less', async () => {
  const { findings, refused, sound, total } = await damageFolders({ every: 901, from: 7 });
  expect(findings).toEqual([]);
  expect(refused + sound).toBe(total);
  expect(refused).toBeGreaterThan(20);
  expect(sound).toBeGreaterThan(0);
}, 120_000);

test('a flipped bit on one of three members ends with all data on all three', async () => {
  const { findings, kinds } = await damageCluster({ every: 2503, from: 40 });
  expect(findings).toEqual([]);
  expect(kinds).toBeGreaterThan(2);
}, 120_000);
