// Locks, jobs, backups and sites that earlier builds have stored work with the code at hand.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { recover, verify } from 'coxswain/maintenance';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { readConflicts, readContents } from './contents.ts';
import { clockAt, openMembers, openSites } from './services.ts';

describe.each([
  ['5c687ee', '5c687ee'],
  ['KvMachine version 7', 'kv-7'],
  ['KvMachine version 8', 'kv-8'],
])('what %s has stored', (_, archive) => {
  let root: string;
  const expected = () => JSON.parse(readFileSync(join(root, 'expected.json'), 'utf8'));

  beforeAll(() => {
    root = mkdtempSync(join(tmpdir(), 'coxswain-released-'));
    const path = fileURLToPath(new URL(`${archive}.tar.gz`, import.meta.url));
    execFileSync('tar', ['-xzf', path, '-C', root]);
  });

  afterAll(() => rmSync(root, { recursive: true, force: true }));

  test('keeps the keys, locks and jobs of a cluster on each member', async () => {
    expect((await verify(join(root, 'a'))).findings).toEqual([]);
    const members = await openMembers(root, clockAt(1));
    const { cluster, token } = expected();
    const work = vi.fn();
    for (const { node } of members) expect(await readContents(node)).toMatchObject(cluster);
    for (const { locks } of members) {
      expect(await locks.holders('report')).toEqual([{ token, about: 'anna' }]);
      for (const job of ['in the snapshot', 'in the log', 'new']) await locks.once(job, work);
    }
    expect(work).toHaveBeenCalledOnce();
    await Promise.all(members.map(({ node }) => node.close()));
  });

  test('gives a new cluster the keys and jobs of a backup', async () => {
    const member = { id: 'z', address: 'z' };
    await recover(join(root, 'monday.backup'), join(root, 'z'), { cluster: 'new', ...member });
    const [{ locks, node }] = (await openMembers(root, clockAt(1), [member], 'new')) as [Member];
    const { backup } = expected();
    // A restored cluster skips the revisions that it may have lost.
    const list = { ...backup.list, revision: backup.list.revision + 1e9 };
    expect(await readContents(node)).toMatchObject({ ...backup, list });
    expect(await locks.once('in the snapshot', vi.fn())).toEqual({ ran: false });
    expect(await locks.once('in the log', vi.fn())).toEqual({ ran: true });
    await node.close();
  });

  test('keeps the keys and conflicts of two sites, which resume their replication', async () => {
    const { eu, settle, us } = await openSites(root);
    for (const [name, { proposer, shop }] of Object.entries({ eu, us })) {
      expect(await readContents(proposer)).toMatchObject(expected()[name].contents);
      expect(await readConflicts(shop)).toMatchObject(expected()[name].conflicts);
    }
    await Promise.all([eu.engine.start(), us.engine.start()]);
    await us.keys.set('new', 'and on');
    await settle();
    const arrived = [
      await us.keys.get('counter'),
      await eu.keys.get('new'),
      await us.keys.get('gone'),
    ];
    expect(arrived.map((version) => version?.content)).toEqual(['on its way', 'and on', undefined]);
    await Promise.all([us.close(), eu.close()]);
  });
});

type Member = Awaited<ReturnType<typeof openMembers>>[number];
