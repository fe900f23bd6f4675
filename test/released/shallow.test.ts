// A folder of 0.3 whose snapshot is shallow.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { stat } from 'coxswain/maintenance';
import { expect, onTestFinished, test } from 'vitest';
import { lastEffectOf } from '../../src/formats/index.ts';
import { TestDatabase } from '../support/cluster/stored-replica.ts';
import { tempFolder } from '../support/open-cluster/members.ts';
import { openMember } from './shallow.ts';

test('a shallow snapshot from 0.3 opens with its database, and not without', async () => {
  const root = tempFolder();
  const archive = fileURLToPath(new URL('shallow-0.3.tar.gz', import.meta.url));
  execFileSync('tar', ['-xzf', archive, '-C', root]);
  const folder = join(root, 'member');
  const database = new TestDatabase();
  await expect(openMember(folder, database)).rejects.toThrow(/own data is missing/);
  database.replace(JSON.parse(readFileSync(join(root, 'database.json'), 'utf8')));
  const { snapshot } = await stat(folder);
  expect(snapshot?.synced).toEqual(database.synced.position);
  expect(snapshot && lastEffectOf(snapshot)).toBe(database.synced.position.index);
  const node = await openMember(folder, database);
  onTestFinished(() => node.close());
  expect(await node.read()).toEqual(['plain', 'in a session']);
  expect([node.status().sessions, database.restores]).toEqual([2, 0]);
});
