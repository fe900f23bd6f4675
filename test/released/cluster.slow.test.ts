// The folder of one member from `openCluster` of 0.2, and the folders of plain KvMachines.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { MemoryNetwork, RaftNode, systemClock } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { KvClient, KvMachine } from 'coxswain/kv';
import { expect, onTestFinished, test } from 'vitest';
import { CustomProposer } from '../../src/machines/hosting/calls/custom-proposer.ts';
import { ClusterMachine } from '../../src/machines/hosting/core/cluster-machine.ts';
import { allReady, listOf, open } from '../support/open-cluster/members.ts';
import { ledgerOf } from './cluster.ts';
import { MADE_MS, MEMBERS, readContents, SITE } from './contents.ts';
import { unpack } from './unpack.ts';

test('custom machines, and the records of members and jobs, open from a 0.2 folder', async () => {
  const data = join(unpack('cluster-0.2'), 'a');
  const Ledger = ledgerOf(2);
  const node = await RaftNode.open({
    cluster: 'default',
    id: 'a',
    address: 'a',
    stateMachine: new ClusterMachine(await KvMachine.create(), new Map([['ledger', Ledger]]), {
      replayEditedCommands: true,
    }),
    storage: await FileStorage.open(data),
    transport: new MemoryNetwork().transport('a'),
  });
  onTestFinished(() => node.close());
  const keys = (namespace: string) => new KvClient({ proposer: node, namespace });
  const ledger = Ledger.on(new CustomProposer('ledger', node, systemClock));
  const local = { consistency: 'local' } as const;
  const notes = await ledger.notes(undefined, local);
  expect(notes).toEqual(['release 1', 'migrated', 'release 2']);
  expect((await keys('flags').get('release', local))?.content).toBe(2);
  expect((await keys('.cluster').get('jobs/report', local))?.content % 1000).toBe(0);
  const records = await keys('.cluster').get(`members/${node.status().cluster}`, local);
  expect(records?.content.members).toContainEqual({ id: 'c', isJoining: false, stores: [] });
});

test('folders of plain KvMachines open with openCluster, and get a custom machine', async () => {
  const [root, member] = [unpack('file-1'), await listOf('abc')];
  const common = { name: 'members', site: SITE.split('@')[0], machines: { ledger: ledgerOf(1) } };
  // The leases in the folders are still running on that day.
  const clock = { ...systemClock, wallMs: () => MADE_MS + systemClock.now() };
  const all = [];
  for (const { id } of MEMBERS)
    all.push(await open({ ...member(id), ...common, clock, data: join(root, id) }));
  const { histories, list } = JSON.parse(readFileSync(join(root, 'members.json'), 'utf8'));
  await allReady(all);
  // The revision of the list depends on whether the leader has recorded the members yet.
  const expected = { histories, list: { versions: list.versions } };
  expect(await readContents(all[0].proposer)).toMatchObject(expected);
  expect(await all[1].machines.ledger.note('first')).toBe(1);
});
