// A schedule must recognise the names from earlier builds, or it never removes those backups.
import { expect, test } from 'vitest';
import { parseBackupName } from '../../src/backups/backup-name.ts';

test('the name of a scheduled backup from 0.2 gives its prefix and its time', () => {
  const name = 'a%2F1_00a1b2c3d4e5f6_20260102T030405.678Z.backup';
  const atMs = Date.UTC(2026, 0, 2, 3, 4, 5, 678);
  expect(parseBackupName(name)).toEqual({ name, prefix: 'a%2F1_00a1b2c3d4e5f6', atMs });
});
