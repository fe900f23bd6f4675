// Folders of 0.2 whose snapshots are incremental.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { stat } from 'coxswain/maintenance';
import { expect, onTestFinished, test } from 'vitest';
import { tempFolder } from '../support/open-cluster/members.ts';
import { KINDS, openMember } from './parts.ts';

test.each(KINDS)('an incremental snapshot of a %s machine opens from 0.2', async (kind) => {
  const root = tempFolder();
  const archive = fileURLToPath(new URL('parts-0.2.tar.gz', import.meta.url));
  execFileSync('tar', ['-xzf', archive, '-C', root]);
  expect(await stat(join(root, kind))).toMatchObject({ snapshot: { parts: 3 } });
  const { kv, ledger, node } = await openMember(root, kind);
  onTestFinished(() => node.close());
  expect(await ledger.notes()).toEqual(['part 1', 'part 2', 'part 3']);
  const list = kv.query({ type: 'list', namespace: 'app', prefix: '', limit: 100 });
  const names = ['also 1', 'also 2', 'also 3', 'counter', 'first', 'part 1', 'part 2', 'part 3'];
  expect(list.versions.map(({ key }) => key)).toEqual(names);
  const history = (key: string) =>
    kv.query({ type: 'history', namespace: 'app', key, limit: 100 }).versions;
  // The last three versions are still readable, and two older ones are pinned.
  const counts = history('counter').map(({ content }) => Number(Buffer.from(content)));
  expect(counts).toEqual([33, 32, 31, 23, 13]);
  expect(history('removed')).toEqual([]);
});
