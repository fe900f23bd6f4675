// The data that 0.4.0 and 0.8.0 have written with make-library.ts.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineMachine, LargeMap } from 'coxswain';
import { purge } from 'coxswain/cluster';
import { defaultMerge } from 'coxswain/conflicts';
import { recover } from 'coxswain/maintenance';
import { describe, expect, test } from 'vitest';
import { historyOf } from '../support/maintenance/archive.ts';
import { allReady, freeAddress, listOf, open, PATIENTLY } from '../support/open-cluster/members.ts';
import { ARRAYS, contentsOf, jumpingClock, messageIdsOf, NAMES, releasesOf } from './library.ts';
import { machineData, siteOptions, TOKEN } from './theatre.ts';
import { clockAfter, unpack } from './unpack.ts';

const machines = releasesOf({ defineMachine, LargeMap }).second;

describe.each(['3696cf0', '2510727'])('the data of %s', (release) => {
  function unpackStore(name: string) {
    const root = unpack(`library-${release}`);
    const { madeMs, ...stored } = JSON.parse(readFileSync(join(root, `${name}.json`), 'utf8'));
    return { root, stored, clock: clockAfter(madeMs) };
  }

  async function serve(options: object) {
    const http = await freeAddress();
    return {
      http,
      cluster: await open({ name: 'library', http, token: TOKEN, machines, ...options }),
    };
  }

  async function restore(from: string, clock: object, target: object = {}) {
    const options = (await listOf('a'))('a');
    await recover(from, options.data, { cluster: 'new', ...options.members[0], ...target });
    return serve({ ...options, name: 'new', clock });
  }

  test('members open whole, and a purge removes the damaged store of one', async () => {
    const { clock, root, stored } = unpackStore('three');
    const member = await listOf('abc');
    const all = await Promise.all(
      [...'abc'].map((id) => serve({ ...member(id), clock, data: join(root, 'three', id) })),
    );
    await allReady(all.map(({ cluster }) => cluster));
    for (const { cluster, http } of all)
      expect(await contentsOf(cluster, http)).toEqual(stored.contents);
    const setAside = () =>
      readdirSync(join(root, 'three/c')).filter((name) => /^damaged-/.test(name));
    expect(setAside()).toHaveLength(1);
    await purge(all[0].cluster);
    expect(setAside()).toEqual([]);
  });

  test('a log replays, and its guarded patches can be undone', async () => {
    const { clock, root, stored } = unpackStore('killed');
    const members = `a=${await freeAddress()}`;
    const { cluster, http } = await serve({ clock, members, data: join(root, 'killed') });
    expect(await contentsOf(cluster, http)).toEqual(stored.contents);
    for (const name of NAMES) {
      await machineData(http, 'patches', { undo: 2, reason: 'a mistake' }, name);
      expect((await cluster.machines[name].all()).notes[2].text).toMatch(/^paid/);
    }
  });

  test.each(['before-purge', 'three'])('the log archive restores the state %s', async (name) => {
    const { clock, root, stored } = unpackStore(name);
    const { cluster, http } = await restore(join(root, 'backups'), clock, { until: stored.index });
    expect(await contentsOf(cluster, http)).toEqual(stored.contents);
  });

  test('the log archive has the history of a transactional machine', async () => {
    const folder = join(unpack(`library-${release}`, './backups'), 'backups');
    const records = await historyOf(folder, { machine: 'loans', command: 'lend' });
    expect(records.map(({ input }) => input)).toEqual([10, 11, 12, 13, 20, 21, 22, 23]);
  });

  test('timers give their messages the same IDs as they do in that release', async () => {
    const store = unpackStore('after-timers');
    const { clock, jump } = jumpingClock(store.clock);
    const { cluster, http } = await restore(join(store.root, 'three/b'), clock);
    await cluster.ready();
    expect(await messageIdsOf(http)).toHaveLength(store.stored.ids.length - 16);
    jump();
    await cluster.keys('shop').set('time', 'has passed');
    await expect.poll(() => messageIdsOf(http), PATIENTLY).toEqual(store.stored.ids);
  });

  test('two sites merge a list by its marks, and keep its TTL', async () => {
    const { clock, root } = unpackStore('sites');
    const addresses = await Promise.all([0, 1, 2, 3].map(() => freeAddress()));
    const sites = [];
    for (const options of Object.values(siteOptions(root, addresses))) {
      const site = await open({ ...options, clock, resolver: defaultMerge(ARRAYS) });
      const history = await site.keys('shop').history('book');
      expect(history.map(({ labels }) => labels?.['field-marks']?.slice(0, 2))).toContain('m2');
      sites.push(site);
    }
    for (const site of sites) {
      const book = () => site.keys('shop').get('book');
      await expect
        .poll(async () => (await book()).content.tags.toSorted(), PATIENTLY)
        .toEqual(['eu', 'kept', 'us']);
      expect((await book()).labels).toHaveProperty('time-to-live');
    }
  });
});
