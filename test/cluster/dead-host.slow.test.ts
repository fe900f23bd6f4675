import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, test } from 'vitest';
import {
  allReady,
  freeAddress,
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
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
  const options = { id: host.id, members, data: tempFolder() };
  return { follower, host, leader, options, former: optionsOf(host.id) };
}

async function replaceWhenSilent({ node }, host) {
  // This call changes nothing, and shows when the silence is long enough.
  const stale = { ifVersion: node.members().version + 1 };
  const refusal = () => node.changeMembers({ add: [host] }, stale).catch(({ code }) => code);
  await expect.poll(refusal, PATIENTLY).toBe('ERR_MEMBERS_CHANGED');
  return node.changeMembers({ add: [host] }, { timeoutMs: 30_000 });
}

test('a host with another address replaces a dead one, without a new list', async () => {
  const { follower, host, leader, options } = await threeMembers(1000);
  await follower.close();
  const replacement = await open(options);
  const { effective } = await replaceWhenSilent(leader, host);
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

test.each(['follows', 'leads'])(
  'a replaced host withdraws while its successor %s',
  async (role) => {
    const { follower, former, host, leader, options } = await threeMembers(1000);
    await follower.close();
    const [ofOld, ofNew] = [recordingLogger(), recordingLogger()];
    const successor = await open({ ...options, logger: ofNew.logger });
    const { version } = await replaceWhenSilent(leader, host);
    await successor.ready();
    if (role === 'leads') await leader.node.transferLeadership(host.id);
    await open({ ...former, logger: ofOld.logger });
    await expect.poll(() => ofOld.lines.join(), PATIENTLY).toContain('The store was replaced');
    const { address } = former.members.find(({ id }) => id === host.id);
    const socket = connect(Number(address.split(':')[1]), '127.0.0.1');
    await expect(once(socket, 'connect')).rejects.toThrow('ECONNREFUSED');
    await successor.keys('plans').set('acme', 'silver');
    expect(successor.node.members().version).toBe(version);
    expect(ofNew.lines.join()).not.toContain('refuses this member');
  },
);
