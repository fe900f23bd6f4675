// A leader refuses a membership change after which it could commit nothing.
import { expect, onTestFinished, test } from 'vitest';
import { hazardOf } from '../../src/node/operations/change-hazards.ts';
import { lowMajority } from '../../src/node/peers/voter-faults.ts';
import { World } from '../support/cluster/nodes.ts';
import { CALM_METER } from '../support/node/operations-bench.ts';

/** Five voters, of which `d` and `e` are gone. */
async function threeOfFive(how: 'stopped' | 'cut off' = 'stopped') {
  const world = new World('abcde');
  onTestFinished(() => world.close());
  for (const id of world.ids) await world.open(id);
  const leader = await world.elect('a');
  for (const id of 'de') {
    if (how === 'stopped') await world.settled(world.node(id).close());
    else for (const other of 'abc') world.network.cut(id, other);
  }
  return { leader, world };
}

test.each([
  ['removes a running voter', 'stopped', { remove: ['c'] }],
  ['removes a running voter', 'cut off', { remove: ['c'] }],
  ['removes the leader', 'stopped', { remove: ['a'] }],
  ['demotes a running voter', 'stopped', { demote: ['c'] }],
  ['removes two running voters', 'stopped', { remove: ['b', 'c'] }],
] as const)('a change that %s is refused while two of five are %s', async (_, how, change) => {
  const { leader, world } = await threeOfFive(how);
  await expect(world.value(leader.changeMembers(change))).rejects.toMatchObject({
    code: 'ERR_INVALID_OPTION',
    outcome: 'not-applied',
    message: expect.stringMatching(/no live majority: d, e are silent.*force: true/),
  });
  expect(leader.status().voters).toHaveLength(5);
  await world.value(leader.propose('still writable'));
});

test('silent voters can be removed, alone or together with a running one', async () => {
  const { leader, world } = await threeOfFive();
  await world.value(leader.removeMember('e'));
  await world.value(leader.changeMembers({ remove: ['c', 'd'] }));
  expect(leader.status().voters).toEqual(['a', 'b']);
});

test('force makes a change that leaves no live majority, and must be a boolean', async () => {
  const { leader, world } = await threeOfFive();
  await expect(leader.removeMember('c', { force: 'no' })).rejects.toThrow('changeMembers: force');
  await expect(world.value(leader.removeMember('c', { force: true }))).rejects.toMatchObject({
    outcome: 'unknown',
  });
  expect(leader.status().voters).toEqual(['a', 'b', 'd', 'e']);
});

test("a new member of a bare node begins with the leader's snapshot, if that has one", async () => {
  const { leader, world } = await threeOfFive();
  await world.value(leader.propose('erased later'));
  const { index } = await world.value(leader.takeSnapshot());
  const joiner = await world.join('f');
  await world.value(leader.changeMembers({ add: [{ id: 'f', address: 'f' }] }));
  expect([leader.status().base, joiner.status().base]).toEqual([0, index]);
});

test('a member whose store is lost is not protected as the holder of a state', () => {
  const progress = (stranger) => ({ stranger, match: 1, heardRound: 0, contactMs: 0 });
  const state = {
    id: 'b',
    now: 0,
    log: { base: { index: 0 } },
    options: { electionMinMs: 100 },
    config: { voters: [...'abc'], outgoing: [], learners: [] },
    leading: {
      progress: new Map([
        ['a', progress(true)],
        ['c', progress(false)],
      ]),
    },
  };
  const guard = { removalObstacle: ({ leaving }) => leaving[0] && `${leaving} has the state` };
  const without = (id) =>
    hazardOf(
      { state, guard, meter: CALM_METER, reach: { isGone: () => false } },
      { voters: [...'abc'.replace(id, '')], learners: [], joining: [] },
    );
  expect(without('a')).toBeUndefined();
  expect(without('c')?.message).toContain('c has the state');
});

test("a silent voter counts as full, but not after the leader's own pause", () => {
  const low = { contactMs: 0, isDiskLow: true };
  const state = {
    now: 500,
    options: { electionMinMs: 100 },
    config: { voters: [...'abc'], outgoing: [] },
    leading: { progress: new Map(Object.entries({ b: low, c: { contactMs: 0 } })) },
  };
  expect(lowMajority(state)).toBeUndefined();
  low.contactMs = 500;
  expect(lowMajority(state)).toEqual({ low: ['b'], silent: ['c'] });
});
