// The data that 0.3.0 and 0.8.0 have written with make-theatre.ts.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineMachine, LargeMap } from 'coxswain';
import { recover, stat } from 'coxswain/maintenance';
import { describe, expect, test } from 'vitest';
import { TestDatabase } from '../support/cluster/stored-replica.ts';
import { allReady, freeAddress, listOf, open, PATIENTLY } from '../support/open-cluster/members.ts';
import { openMember } from './shallow.ts';
import {
  contentsOf,
  machineData,
  siteOptions,
  type Theatre,
  TOKEN,
  versionsOf,
} from './theatre.ts';
import { clockAfter, unpack } from './unpack.ts';

const { First, Second } = versionsOf({ defineMachine, LargeMap });

describe.each(['905ca93', '2510727'])('the data of %s', (release) => {
  function unpackStore(name: string) {
    const root = unpack(`theatre-${release}`);
    const { madeMs, ...stored } = JSON.parse(readFileSync(join(root, `${name}.json`), 'utf8'));
    return { root, stored, clock: clockAfter(madeMs) };
  }

  async function openThree(name: string, versions: readonly (typeof First | typeof Second)[]) {
    const { clock, root, stored } = unpackStore(name);
    const member = await listOf('abc');
    const opening = versions.map(async (theatre, at) => {
      const [id, http] = ['abc'.charAt(at), await freeAddress()];
      const options = { ...member(id), name: 'theatre', clock, http, token: TOKEN };
      const cluster = await open({ ...options, data: join(root, name, id), machines: { theatre } });
      return { cluster, http, birthFile: join(root, name, id, 'birth.json') };
    });
    const all = await Promise.all(opening);
    await allReady(all.map(({ cluster }) => cluster));
    return { all, root, contents: stored.contents };
  }

  /** The indexes, the patches and the outbox must also work, not only be listed. */
  async function expectUsable(cluster: Theatre, http: string) {
    const { theatre } = cluster.machines;
    await expect(theatre.book(-1)).rejects.toThrow(/unique/);
    await machineData(http, 'patches', { undo: 2, reason: 'moved back' });
    expect(await cluster.deadMessages('theatre').retryAll()).toBe(2);
    cluster.consume('theatre', 'charge', () => 'paid');
    cluster.consume('theatre', 'mail', () => undefined);
    const messages = async () => (await machineData(http, 'messages')).entries;
    await expect.poll(messages, PATIENTLY).toEqual([]);
    const bookings = new Map((await theatre.all()).bookings);
    expect([bookings.get('größe 980')?.seat, bookings.get('größe 985')?.status]).toEqual([
      20,
      'paid',
    ]);
  }

  test('members open with their messages, indexes, cursors and patches', async () => {
    const { all, contents } = await openThree('migrated', [Second, Second, Second]);
    for (const { cluster, http } of all) expect(await contentsOf(cluster, http)).toEqual(contents);
    await expectUsable(all[0].cluster, all[0].http);
  });

  test('members that were left in a rolling release open, and keep their birth id', async () => {
    const { all, contents } = await openThree('waiting', [Second, Second, First]);
    const written = unpack(`theatre-${release}`, './waiting/a/birth.json');
    const { birth } = JSON.parse(readFileSync(join(written, 'waiting/a/birth.json'), 'utf8'));
    for (const { birthFile, cluster, http } of all) {
      expect(await contentsOf(cluster, http)).toEqual(contents);
      expect(JSON.parse(readFileSync(birthFile, 'utf8')).birth).toBe(birth);
    }
  });

  test('a rolling release that began on that release ends with the migration', async () => {
    const { all, contents } = await openThree('waiting', [Second, Second, Second]);
    const state = async () => (await contentsOf(all[0].cluster, all[0].http)).state;
    await expect.poll(state, PATIENTLY).toEqual({ ...contents.state, soldBefore: 9 });
  });

  test('a log replays with its migration, messages and patches', async () => {
    const { clock, root, stored } = unpackStore('killed');
    const [members, http] = [`a=${await freeAddress()}`, await freeAddress()];
    const options = { name: 'theatre', clock, members, http, token: TOKEN };
    const machines = { theatre: Second };
    const cluster = await open({ ...options, data: join(root, 'killed'), machines });
    expect(await contentsOf(cluster, http)).toEqual(stored.contents);
    await expectUsable(cluster, http);
  });

  test('a new cluster gets the messages, indexes and patches in a backup', async () => {
    const { clock, root, stored } = unpackStore('migrated');
    const [data, http] = [join(root, 'z'), await freeAddress()];
    const member = { id: 'z', address: await freeAddress() };
    await recover(join(root, 'migrated.backup'), data, { cluster: 'new', ...member });
    const options = { name: 'new', clock, data, members: [member], http, token: TOKEN };
    const cluster = await open({ ...options, machines: { theatre: Second } });
    expect(await contentsOf(cluster, http)).toEqual(stored.contents);
  });

  test('a shallow snapshot opens with its database', async () => {
    const { root, stored } = unpackStore('shallow');
    const database = new TestDatabase();
    database.replace(stored);
    expect((await stat(join(root, 'shallow'))).snapshot?.synced).toEqual(stored.position);
    const node = await openMember(join(root, 'shallow'), database);
    const read = await node.read().finally(() => node.close());
    expect([read, database.restores]).toEqual([['plain', 'in a session'], 0]);
  });

  test('two sites merge the edits that they made while they were apart', async () => {
    const { clock, root } = unpackStore('sites');
    const addresses = await Promise.all([0, 1, 2, 3].map(() => freeAddress()));
    const options = Object.values(siteOptions(root, addresses));
    const sites = await Promise.all(options.map((site) => open({ ...site, clock })));
    for (const site of sites) {
      const hall = async () => (await site.keys('shop').get('hall'))?.content;
      await expect.poll(hall, PATIENTLY).toEqual({ kept: 1, added: 1, in: { changed: 1 } });
      const history = await site.keys('shop').history('hall');
      expect(history.filter(({ labels }) => labels?.['field-marks']?.startsWith('m1'))).not.toEqual(
        [],
      );
    }
  });
});
