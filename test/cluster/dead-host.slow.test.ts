import { expect, test } from 'vitest';
import {
  allReady,
  freeAddress,
  listOf,
  open,
  PATIENTLY,
  tempFolder,
} from '../support/open-cluster/members.ts';

async function threeMembers(replaceAfterMs: number) {
  const optionsOf = await listOf('abc');
  const running = await Promise.all(
    [...'abc'].map((id) => open({ ...optionsOf(id), replaceAfterMs })),
  );
  await allReady(running);
  await running[0].keys('plans').set('acme', 'gold');
  const leader = running.find(({ node }) => node.status().role === 'leader');
  const follower = running.find((each) => each !== leader);
  const host = { id: follower.node.id, address: await freeAddress() };
  const members = optionsOf('a').members.map((one) => (one.id === host.id ? host : one));
  return { follower, host, leader, options: { id: host.id, members, data: tempFolder() } };
}

test('a host with another address replaces a dead one, without a new list', async () => {
  const { follower, host, leader, options } = await threeMembers(1000);
  await follower.close();
  const replacement = await open(options);
  // This call changes nothing, and shows when the silence is long enough.
  const stale = { ifVersion: leader.node.members().version + 1 };
  const refusal = () => leader.node.changeMembers({ add: [host] }, stale).catch(({ code }) => code);
  await expect.poll(refusal, PATIENTLY).toBe('ERR_MEMBERS_CHANGED');
  const { effective } = await leader.node.changeMembers({ add: [host] }, { timeoutMs: 30_000 });
  expect(effective.voters).toContainEqual(host);
  await replacement.ready();
  expect((await replacement.keys('plans').get('acme'))?.content).toBe('gold');
});

test('a member is not replaced before it has been silent for replaceAfterMs', async () => {
  const { follower, host, leader } = await threeMembers(600_000);
  const { version } = leader.node.members();
  const own = { ...host, id: leader.node.id };
  for (const each of [host, own]) {
    await expect(leader.node.changeMembers({ add: [each] })).rejects.toThrow('may be alive');
  }
  await follower.close();
  await expect(leader.node.changeMembers({ add: [host] })).rejects.toThrow('may be alive');
  expect(leader.node.members().version).toBe(version);
});
