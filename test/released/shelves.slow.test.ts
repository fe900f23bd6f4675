// The data that 0.6.0 and 0.8.0 have written with make-shelves.ts.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineMachine, LargeMap } from 'coxswain';
import { LevelStorage } from 'coxswain/level';
import { recover } from 'coxswain/maintenance';
import { describe, expect, test } from 'vitest';
import { freeAddress, open, PATIENTLY } from '../support/open-cluster/members.ts';
import { BOOKS, shelvesOf } from './shelves.ts';
import { siteOptions } from './theatre.ts';
import { clockAfter, unpack } from './unpack.ts';

const machines = { shelves: shelvesOf({ defineMachine, LargeMap }).third };

describe.each(['4bc354e', '2510727'])('the data of %s', (release) => {
  function unpackShelves() {
    const root = unpack(`shelves-${release}`);
    const { madeMs } = JSON.parse(readFileSync(join(root, 'expected.json'), 'utf8'));
    return { root, clock: clockAfter(madeMs) };
  }

  test.each([
    ['a log', 'killed', {}],
    ['a snapshot', 'closed', {}],
    ['a custom storage', 'custom', { openStorage: (directory) => LevelStorage.open(directory) }],
    ['a log archive', 'new', { name: 'new' }],
  ])('the additions and kept tables in %s are whole', async (_, folder, options) => {
    const { clock, root } = unpackShelves();
    const [data, self] = [join(root, folder), { id: 'a', address: await freeAddress() }];
    if (folder === 'new') await recover(join(root, 'backups'), data, { cluster: 'new', ...self });
    const cluster = await open({
      name: 'shelves',
      clock,
      data,
      machines,
      members: [self],
      ...options,
    });
    await cluster.machines.shelves.lend('b3');
    expect(await cluster.machines.shelves.summary()).toEqual({
      onShelf: ['b107', 'b207', 'b7'],
      loans: [1, 2, 3].map((number) => [1000 + number, `b${number}`]),
      names: Array.from({ length: BOOKS }, (_, id) => `Größe ${id}`),
    });
  });

  test('sites that have restarted under that release exchange their pending writes', async () => {
    const { clock, root } = unpackShelves();
    const sites = siteOptions(root, await Promise.all([0, 1, 2, 3].map(() => freeAddress())));
    const both = await Promise.all(Object.values(sites).map((site) => open({ ...site, clock })));
    for (const site of both) {
      const read = async (key) => (await site.keys('shop').get(key))?.content;
      await expect.poll(() => Promise.all(['eu', 'us'].map(read)), PATIENTLY).toEqual([3, 3]);
    }
  });
});
