// The option `snapshotParts` of `openCluster`, on a real folder.
import { stat } from 'coxswain/maintenance';
import { expect, test } from 'vitest';
import { Bank } from '../support/open-cluster/bank.ts';
import { listOf, open } from '../support/open-cluster/members.ts';

test('openCluster writes incremental snapshots, and starts from them', async () => {
  const options = { ...(await listOf('a'))('a'), machines: { bank: Bank }, snapshotParts: 8 };
  const first = await open(options);
  await first.keys('app').set('large', 'x'.repeat(50_000));
  for (const at of [1, 2, 3]) {
    await first.keys('app').set(`key ${at}`, at);
    await first.machines.bank.pay({ to: 'ann', cents: 5n });
    await first.node?.takeSnapshot();
  }
  await first.close();
  expect(await stat(options.data)).toMatchObject({ snapshot: { parts: 3 } });
  const second = await open(options);
  expect((await second.keys('app').get('key 2'))?.content).toBe(2);
  expect(await second.machines.bank.balance('ann')).toBe(15n);
});

test.each([0, 101, 1.5, '8'])('openCluster refuses snapshotParts %j', async (snapshotParts) => {
  await expect(open({ data: ':memory:', snapshotParts })).rejects.toThrow(/^snapshotParts is/);
});
