// A restored cluster begins by skipping its lost revisions, which must not end the first watches.
import { join } from 'node:path';
import { recover } from 'coxswain/maintenance';
import { describe, expect, test } from 'vitest';
import { until } from '../support/http/served.ts';
import { listOf, open, tempFolder } from '../support/open-cluster/members.ts';

const ALL = { prefix: '' };
const nextKey = async (watch) => (await watch.next()).value.versions[0].key;

describe.each([false, true])('after a restore, shared: %s', (shared) => {
  /** The member `a` has a restored directory with the key `old`, and `b` has an empty one. */
  async function restored() {
    const listed = await listOf('ab');
    const optionsOf = (id) => ({ ...listed(id), name: 'green', shared });
    const { data, members } = optionsOf('a');
    const file = join(tempFolder(), 'backup');
    const before = await open((await listOf('a'))('a'));
    await before.keys('app').set('old', true);
    await before.node.backup(file);
    await before.close();
    await recover(file, data, { cluster: 'green', id: 'a', address: members[0].address });
    return optionsOf;
  }

  test('watches work at the first start, and at the second', async () => {
    const optionsOf = await restored();
    for (const key of ['first', 'second']) {
      const cluster = await open(optionsOf('a'));
      const keys = cluster.keys('app');
      const [watch, whole] = [keys.watch(ALL), keys.watch({ key }, { sendInitialEvents: true })];
      await whole.next();
      await keys.set(key, true);
      expect([await nextKey(watch), await nextKey(whole)]).toEqual([key, key]);
      await cluster.close();
    }
  });

  test('a member that joins reports the first write of the new cluster', async () => {
    const optionsOf = await restored();
    const key = nextKey((await open(optionsOf('b'))).keys('app').watch(ALL));
    await (await open(optionsOf('a'))).keys('app').set('new', true);
    expect(await key).toBe('new');
  });

  test('the restored member still answers local reads after its removal', async () => {
    const optionsOf = await restored();
    const [a, b] = [await open(optionsOf('a')), await open(optionsOf('b'))];
    await until(() => expect(a.node.status().voters).toEqual(['a', 'b']));
    // It is refused until the last change is committed.
    await until(() => a.node.removeMember('a'));
    await Promise.all([a.close(), b.close()]);
    const keys = (await open(optionsOf('a'))).keys('app');
    await until(async () => {
      expect((await keys.get('old', { consistency: 'local' }))?.content).toBe(true);
    });
  });
});
