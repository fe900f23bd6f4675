import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parseBackupName } from '../../src/backups/backup-name.ts';
import {
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../support/open-cluster/members.ts';

test('a member that has lost its cluster does not back up its stale state as new', async () => {
  const [member, folder] = [await listOf('ab'), tempFolder()];
  const { lines, logger } = recordingLogger();
  const backups = { folder, everyMs: 1000, keep: 9, timeoutMs: 900 };
  const [, other] = await Promise.all([
    open({ ...member('a'), backups, logger }),
    open(member('b')),
  ]);
  await expect.poll(() => readdirSync(folder).join(), PATIENTLY).toMatch(/\.backup$/);
  await other.close();
  const [closedMs, logged] = [Date.now(), lines.length];
  await expect.poll(() => lines.slice(logged).join(), PATIENTLY).toContain('a backup failed');
  const times = readdirSync(folder).map((name) => parseBackupName(name)?.atMs ?? 0);
  expect(times.filter((atMs) => atMs > closedMs)).toEqual([]);
});
