// Three members that were written with the composable classes move to `openCluster`, one at a time.
import { RaftNode } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { KvClient, KvMachine } from 'coxswain/kv';
import { TcpTransport } from 'coxswain/tcp';
import { expect, onTestFinished, test } from 'vitest';
import { Bank, NewBank } from '../support/open-cluster/bank.ts';
import { listOf, open, PATIENTLY } from '../support/open-cluster/members.ts';

test('rolling upgrades add a machine to plain KvMachines, and then a command', async () => {
  const member = await listOf('abc');
  const { members } = member('a');
  const plain = await Promise.all(
    members.map(async (self) => {
      const node = await RaftNode.open({
        ...self,
        cluster: 'default',
        bootstrap: members,
        stateMachine: await KvMachine.create({ site: 'eu@1' }),
        storage: await FileStorage.open(member(self.id).data),
        transport: new TcpTransport(),
        verifyEveryEntries: 2,
      });
      onTestFinished(() => node.close());
      return node;
    }),
  );
  const divergences = [];
  for (const node of plain) node.on('divergence', (event) => divergences.push(event));
  await new KvClient({ proposer: plain[0], namespace: 'flags' }).set('count', 0);
  const notYet = { code: 'ERR_VERSION_UNSUPPORTED', outcome: 'not-applied', retryable: true };
  const running = [];

  async function roll(bank, isRefused) {
    for (const [at, { id }] of members.entries()) {
      await (running[at]?.close() ?? plain[at].close({ transfer: true }));
      const cluster = await open({ ...member(id), site: 'eu', machines: { bank } });
      running[at] = cluster;
      cluster.node.on('divergence', (event) => divergences.push(event));
      await cluster.keys('flags').set('count', at);
      if (at !== 1) continue;
      // The new code leads, and has a majority, but the third member would not understand it.
      const nodes = [...plain, ...running.map(({ node }) => node)];
      const leader = nodes.find((node) => node.status().role === 'leader');
      if (leader.id === 'c') await leader.transferLeadership('b');
      await expect(isRefused(cluster.machines.bank)).rejects.toMatchObject(notYet);
      await cluster.node.takeSnapshot();
    }
  }

  await roll(Bank, (bank) => bank.pay({ to: 'shop', cents: 1n }, { timeoutMs: 1000 }));
  const pay = () => running[0].machines.bank.pay({ to: 'shop', cents: 5n }).catch(String);
  await expect.poll(pay, PATIENTLY).toBe(5n);
  await roll(NewBank, (bank) => bank.cancel('shop', { timeoutMs: 1000 }));
  await expect.poll(() => running[2].machines.bank.balance('fees'), PATIENTLY).toBe(1n);
  expect(await running[1].machines.bank.cancel('shop')).toBe(true);
  const count = await running[2].keys('flags').get('count');
  expect(count).toMatchObject({ version: 7, stamp: { dot: { site: 'eu@1' } } });
  expect(divergences).toEqual([]);
});
