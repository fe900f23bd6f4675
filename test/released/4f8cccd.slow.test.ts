// Data that the release 4f8cccd has written. `cluster` has three members from `openCluster`, two of
// them with incremental snapshots. `files` has three plain nodes and two sites.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { defineMachine } from 'coxswain';
import { KvClient } from 'coxswain/kv';
import { recover } from 'coxswain/maintenance';
import { VersionReceiver } from 'coxswain/sync';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { allReady, freeAddress, listOf, open } from '../support/open-cluster/members.ts';
import { MEMBERS } from './contents.ts';
import { clockAt, openMembers, openSites } from './services.ts';
import { unpack } from './unpack.ts';

/** An hour after the data was written, so that the records of its jobs have not expired. */
const clock = clockAt(359 * 24 + 19);

const Bank = defineMachine({
  state: () => ({ accounts: new Map<string, { cents: bigint }>(), last: {} }),
  commands: {
    // The payments that follow the snapshots are all to accounts that exist.
    pay: (state, { cents, to }: { to: string; cents: bigint }) => {
      const account = state.accounts.get(to) ?? { cents: 0n };
      account.cents += cents;
      state.last = account;
    },
  },
  queries: { all: (state) => state },
});
const shop = { name: 'kept', machines: { bank: Bank }, clock };

function unpackPart(part: 'cluster' | 'files') {
  const root = join(unpack('4f8cccd', part), part);
  return { root, expected: JSON.parse(readFileSync(join(root, 'expected.json'), 'utf8')) };
}

async function contentsOf(keys: KvClient<unknown>) {
  const listed = [];
  for await (const version of keys.list()) listed.push(version);
  return { keys: listed, history: await keys.history('item/4') };
}

const textOf = (state: unknown) =>
  inspect(state, { depth: null, breakLength: Number.POSITIVE_INFINITY, compact: true });

describe('what openCluster of 4f8cccd has stored', () => {
  test('opens on each member, with keys, a defined machine and fencing tokens', async () => {
    const { expected, root } = unpackPart('cluster');
    const member = await listOf('abc');
    const all = await Promise.all(
      MEMBERS.map(({ id }) => open({ ...member(id), ...shop, data: join(root, id) })),
    );
    await allReady(all);
    const { bank, history, keys, token } = expected;
    for (const cluster of all) {
      expect(await contentsOf(cluster.keys('shop'))).toMatchObject({ keys, history });
      expect(textOf(await cluster.machines.bank.all())).toBe(bank);
    }
    expect(await all[0]?.locks.run('deploy', (lock) => lock.token)).toBeGreaterThan(token);
  });

  test('is restored from its backup', async () => {
    const { expected, root } = unpackPart('cluster');
    const [data, member] = [join(root, 'z'), { id: 'z', address: await freeAddress() }];
    await recover(join(root, 'monday.backup'), data, { cluster: 'new', ...member });
    const cluster = await open({ ...shop, name: 'new', data, id: 'z', members: [member] });
    const { bank, history, keys } = expected;
    expect(await contentsOf(cluster.keys('shop'))).toMatchObject({ keys, history });
    expect(textOf(await cluster.machines.bank.all())).toBe(bank);
  });

  test('gives `live` its cached keys while no member answers', async () => {
    const { expected, root } = unpackPart('cluster');
    // Its time runs fast, so that `live` soon stops waiting for the cluster.
    const hasty = { ...clock, after: (ms: number, run: () => void) => clock.after(ms / 100, run) };
    const member = await listOf('abc');
    const cluster = await open({ ...member('a'), clock: hasty });
    const live = await cluster.live('shop', { cache: join(root, 'cache.json') });
    expect(live.state).toMatchObject({ source: 'cache', revision: 420 });
    for (const { content, key } of expected.keys) expect(live.get(key)).toEqual(content);
  });
});

describe('what FileStorage and FileVersionStore of 4f8cccd have stored', () => {
  test('keeps the keys, jobs and fencing tokens of a cluster on each member', async () => {
    const { expected, root } = unpackPart('files');
    const members = await openMembers(join(root, 'members'), clock, MEMBERS, 'kept');
    onTestFinished(async () => void (await Promise.all(members.map(({ node }) => node.close()))));
    const { history, keys, token } = expected;
    for (const { locks, node } of members) {
      const client = new KvClient({ proposer: node, namespace: 'shop' });
      expect(await contentsOf(client)).toMatchObject({ keys, history });
      expect(await locks.once('invoices 2026-12-24', vi.fn())).toEqual({ ran: false });
    }
    expect(await members[0]?.locks.run('deploy', (lock) => lock.token)).toBeGreaterThan(token);
  });

  test('gives a new cluster the keys of a backup', async () => {
    const { expected, root } = unpackPart('files');
    const member = { id: 'z', address: 'z' };
    await recover(join(root, 'monday.backup'), join(root, 'z'), { cluster: 'new', ...member });
    for (const { node } of await openMembers(root, clock, [member], 'new')) {
      onTestFinished(() => node.close());
      const client = new KvClient({ proposer: node, namespace: 'shop' });
      const { history, keys } = expected;
      expect(await contentsOf(client)).toMatchObject({ keys, history });
    }
  });

  test('keeps the keys and conflicts of two sites, which resume their replication', async () => {
    const { expected, root } = unpackPart('files');
    const { eu, settle, us } = await openSites(root, 'notes');
    onTestFinished(async () => void (await Promise.all([us.close(), eu.close()])));
    for (const [name, site] of Object.entries({ eu, us })) {
      expect((await contentsOf(site.keys)).keys).toMatchObject(expected[name].keys);
      const ids: string[] = [];
      for await (const { id } of new VersionReceiver(site.shop).conflicts.list()) ids.push(id);
      expect(ids).toEqual(expected[name].conflicts);
    }
    await Promise.all([eu.engine.start(), us.engine.start()]);
    await us.keys.set('new', 'and on');
    await settle();
    expect((await eu.keys.get('new'))?.content).toBe('and on');
  });
});
