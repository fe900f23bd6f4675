// Patches in a cluster: releases, repairs, snapshots and live queries.
import { defineMachine } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { MachineData } from '../../../src/cluster/inspection/machine-data.ts';
import { MemberBackend } from '../../../src/cluster/member/member-backend.ts';
import { Comparisons } from '../../../src/cluster/supervision/comparisons.ts';
import { Office, officeParts } from '../../support/cluster/office.ts';
import { releasing } from '../../support/cluster/releasing.ts';

const COUNT = { by: 'ann', reason: 'why', path: 'count', old: '1', value: '2' };

async function offices() {
  const opened = vi.spyOn(MemberBackend, 'open');
  onTestFinished(() => opened.mockRestore());
  const cluster = await releasing(Office);
  const data = (id: string): MachineData =>
    opened.mock.settledResults.findLast(({ value }) => value.node.id === id).value.data.get('box');
  await cluster.run(cluster.box('a').get('count'));
  return { ...cluster, data };
}

test('a patch reaches all members, indexes and live queries, and outlasts a snapshot', async () => {
  const { box, data, deploy, member, run } = await offices();
  const seen = box('w1').find.watch('anna')[Symbol.asyncIterator]();
  expect((await run(seen.next())).value).toEqual([]);
  const email = { path: 'bookings/4711/email', old: '"ann"', value: '"anna"' };
  const { id } = await run(data('b').patch({ ...COUNT, ...email }));
  expect((await run(seen.next())).value).toMatchObject([['4711', { email: 'anna' }]]);
  await run(member('c').node.takeSnapshot());
  await deploy('c', Office);
  const { entries } = await run(data('c').patches({ limit: 9 }));
  expect(entries).toMatchObject([{ id, by: 'ann', reason: 'why', ...email }]);
  await run(data('c').patch({ by: 'ben', reason: 'back', undo: id }));
  for (const each of 'abc') expect(await run(box(each).find('ann'))).toHaveLength(1);
});

test('no patch is taken while a release waits, and none from before it is undone', async () => {
  const { box, data, deploy, failureOf, run, clock } = await offices();
  const Next = defineMachine({ ...officeParts(), previous: Office, migrate() {} });
  await run(data('a').patch(COUNT));
  await deploy('c', Next);
  for (const id of 'abc') {
    expect(await failureOf(data(id).patch({ ...COUNT, old: '2', value: '3' }))).toMatchObject({
      message: expect.stringContaining('while a release waits: a later version is on c'),
      outcome: 'not-applied',
    });
  }
  await deploy('ab', Next);
  await clock.advance(3000);
  const refusal = await failureOf(data('a').patch({ by: 'ann', reason: 'back', undo: 1 }));
  expect(refusal).toMatchObject({
    code: 'ERR_CONDITION',
    message: expect.stringContaining('from version 1'),
  });
  await run(data('a').patch({ ...COUNT, old: '2', value: '4' }));
  expect(await run(box('w1').get('count'))).toBe(4);
});

test('no patch is taken while members differ', async () => {
  const { box, data, failureOf, lead, run } = await offices();
  await lead('a');
  const unequal = vi.spyOn(Comparisons.prototype, 'isUnequal');
  onTestFinished(() => unequal.mockRestore());
  const refused = failureOf(data('b').patch(COUNT));
  unequal.mockReturnValue(true);
  expect(await refused).toMatchObject({ message: expect.stringContaining('while members differ') });
  unequal.mockRestore();
  expect(await run(box('b').get('count'))).toBe(1);
});

test('a repair brings the list of patches along', async () => {
  const { box, clock, data, deploy, run, said } = await offices();
  await deploy('c', defineMachine(officeParts('c')));
  await run(data('a').patch(COUNT));
  await run(box('a').differ());
  await clock.advance(5000);
  expect(said(/has taken the state/)).toHaveLength(1);
  expect((await run(data('c').patches({ limit: 9 }))).entries).toHaveLength(1);
});

test('an export ends with an error if its member has differed meanwhile', async () => {
  const { box, clock, data, deploy, failureOf, run } = await offices();
  await deploy('c', defineMachine(officeParts('c')));
  await run(box('a').fill(3000));
  const [one, other, third] = [1, 2, 3].map(() => data('c').export());
  for (const chunks of [one, other]) await run(chunks.next());
  expect(await failureOf(third.next())).toMatchObject({ code: 'ERR_QUEUE_FULL' });
  await run(box('a').differ());
  await clock.advance(5000);
  expect(await failureOf(one.next())).toMatchObject({ code: 'ERR_DIVERGED' });
  expect(await failureOf(data('c').export().next())).toBeUndefined();
});
