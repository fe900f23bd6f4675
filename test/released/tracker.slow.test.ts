// The data that 0.6.0 and 0.7.0 have written with make-tracker.ts.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { recover } from 'coxswain/maintenance';
import { describe, expect, test } from 'vitest';
import { blockedOn, storedRows, trackerWith } from '../support/cluster/tracker.ts';
import { freeAddress, open, PATIENTLY } from '../support/open-cluster/members.ts';
import { clockAfter, unpack } from './unpack.ts';

const listsOf = ({ machines }) =>
  Promise.all(['parent', 'moved'].map((index) => machines.box.list({ index, equals: 2 })));

describe.each([
  ['a log', 'killed'],
  ['a snapshot', 'closed'],
  ['a restore', 'new'],
])('after %s', (_, folder) => {
  /** Each start adds a default, and resolves when that is stored. The indexes come before that. */
  async function starterOf(archive) {
    const root = unpack(archive);
    const clock = clockAfter(JSON.parse(readFileSync(join(root, 'expected.json'), 'utf8')).madeMs);
    const [data, self] = [join(root, folder), { id: 'a', address: await freeAddress() }];
    const name = folder === 'new' ? 'new' : 'tracker';
    if (folder === 'new') await recover(join(root, 'backups'), data, { cluster: name, ...self });
    return async (indexes, issues) => {
      const box = trackerWith(indexes, { defaults: { issues } });
      const cluster = await open({ name, clock, data, machines: { box }, members: [self] });
      await expect.poll(() => cluster.node.status().machineVersion, PATIENTLY).toBeGreaterThan(15);
      await expect.poll(() => storedRows(cluster), PATIENTLY).toMatchObject([issues, issues]);
      return cluster;
    };
  }

  test('an index that 0.6.0 has redefined stays with an alert, until it is edited', async () => {
    const start = await starterOf('tracker-4bc354e');
    for (const field of ['first', 'second']) {
      const same = await start({ parent: 'org', moved: 'org' }, { [field]: 1 });
      expect(await listsOf(same)).toEqual([['theirs'], ['ours']]);
      await expect
        .poll(() => blockedOn(same), PATIENTLY)
        .toEqual(['the index "moved" on state.issues']);
      await same.close();
    }
    const edited = await start({ parent: 'project', moved: ['org', 'project'] }, { third: 1 });
    expect(await listsOf(edited)).toEqual([['ours'], ['theirs']]);
    expect(blockedOn(edited)).toEqual([]);
  });

  test('the data of 0.7.0 tells an edited index from a redefined one', async () => {
    const start = await starterOf('tracker-0.7');
    const cluster = await start({ parent: 'org', moved: 'org' }, { size: 1 });
    expect(await listsOf(cluster)).toEqual([['theirs'], ['ours']]);
    expect(blockedOn(cluster)).toEqual([]);
  });
});
