// The data directories and backups that releases have written with make-stores.ts.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineMachine, LargeMap } from 'coxswain';
import { recover } from 'coxswain/maintenance';
import { describe, expect, test } from 'vitest';
import { allReady, freeAddress, listOf, open } from '../support/open-cluster/members.ts';
import { contentsOf, machinesOf, type StoredCluster } from './stores.ts';
import { clockAfter, unpack } from './unpack.ts';

const machines = machinesOf({ defineMachine, LargeMap });

function unpackStore(release: string, name: string) {
  const root = unpack(release);
  const { madeMs, ...expected } = JSON.parse(readFileSync(join(root, `${name}.json`), 'utf8'));
  return { root, expected, options: { name, clock: clockAfter(madeMs), machines } };
}

async function expectWhole(all: readonly StoredCluster[], expected, timers: number) {
  for (const cluster of all) expect(await contentsOf(cluster)).toEqual(expected.contents);
  const first = all[0] as StoredCluster;
  expect(await first.machines.depot.cancelAll()).toBe(timers);
  expect(await first.locks.run('deploy', (lock) => lock.token)).toBeGreaterThan(expected.token);
}

const RELEASES = ['d436425', '905ca93', '3696cf0', '5f560c5', '4bc354e', '4cfa235', '2510727'];

describe.each(RELEASES)('the data of %s', (release) => {
  test('three members that were closed open whole', async () => {
    const { expected, options, root } = unpackStore(release, 'three');
    const member = await listOf('abc');
    const all = await Promise.all(
      [...'abc'].map((id) => open({ ...member(id), ...options, data: join(root, 'three', id) })),
    );
    await allReady(all);
    await expectWhole(all, expected, 3);
  });

  test.each([
    ['killed', 3],
    ['shared', 3],
    ['restored', 4],
    ['recovered', 4],
  ])('the %s folder opens whole', async (name, timers) => {
    const { expected, options, root } = unpackStore(release, name);
    const members = `a=${await freeAddress()}`;
    const shared = name === 'shared';
    const cluster = await open({ ...options, data: join(root, name), members, shared });
    await expectWhole([cluster], expected, timers);
  });

  test.each(['three.backup', 'three/c'])('a new cluster gets all of %s', async (from) => {
    const { expected, options, root } = unpackStore(release, 'three');
    const [data, member] = [join(root, 'z'), { id: 'z', address: await freeAddress() }];
    await recover(join(root, from), data, { cluster: 'new', ...member });
    const cluster = await open({ ...options, name: 'new', data, members: [member] });
    await expectWhole([cluster], expected, 3);
  });
});
