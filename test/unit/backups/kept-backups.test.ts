import { expect, test } from 'vitest';
import { keptBackups } from '../../../src/backups/kept-backups.ts';

test.each([
  { keep: 7, kept: [33, 32, 31, 30, 20, 10] },
  { keep: 5, kept: [33, 32, 30, 20, 10] },
  { keep: 4, kept: [33, 30, 20, 10] },
  { keep: 3, kept: [33, 30, 20] },
  { keep: 1, kept: [33] },
])('with keep $keep, the inner backups of a period go before the oldest', ({ keep, kept }) => {
  const backups = [33, 32, 31, 30, 20, 10].map((atMs) => ({ atMs, name: `${atMs}`, prefix: 'a' }));
  expect(keptBackups(backups, keep, 10).map(({ atMs }) => atMs)).toEqual(kept);
});

test('a wrongly dated backup counts if it stands for a period that has really passed', () => {
  const days = [1005, 639, 1003, 637, 1001];
  const backups = days.map((day, at) => ({ atMs: day * 86_400_000, era: 2 - Math.floor(at / 2) }));
  expect(keptBackups(backups, 3, 86_400_000)).toEqual(backups.slice(0, 3));
});
