// A new cluster logs its settings before its first write, even if a member fails at once.
import { MemoryNetwork } from 'coxswain';
import { expect, test } from 'vitest';
import { open, PATIENTLY, recordingLogger, tempFolder } from '../support/open-cluster/members.ts';

test('members agree on early writes if one is cut off at the first election', async () => {
  const network = new MemoryNetwork();
  network.delayMs = [20, 20];
  const members = [...'abc'].map((id) => ({ id, address: id }));
  const { logger } = recordingLogger();
  const node = { heartbeatMs: 50, electionTimeoutMs: [300, 600] };
  const start = ({ id }, at) => {
    const own = {
      id,
      createTransport: () => network.transport(id),
      settings: { keepVersions: 1 + at, keepRevisions: 1 },
    };
    return open({ ...own, data: tempFolder(), members, node, logger });
  };
  const all = await Promise.all(members.map(start));
  const leading = () => all.findIndex(({ node }) => node?.status().role === 'leader');
  await expect.poll(leading, { ...PATIENTLY, interval: 1 }).not.toBe(-1);
  const leader = all[leading()];
  network.isolate(members[(leading() + 1) % 3].id);
  for (let value = 0; value < 5; value++) await leader.keys('shop').set('limit', value);
  network.heal();
  const histories = await Promise.all(all.map((each) => each.keys('shop').history('limit')));
  expect(new Set(histories.map(({ length }) => length)).size).toBe(1);
});
