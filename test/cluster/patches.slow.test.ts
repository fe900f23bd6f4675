// Patches in a cluster: releases, repairs, snapshots and live queries.

import { defineMachine } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MemberBackend } from '../../src/cluster/member/member-backend.ts';
import { CustomProposer } from '../../src/machines/hosting/calls/custom-proposer.ts';
import type { MachineData } from '../../src/machines/hosting/inspection/machine-data.ts';
import { Comparisons } from '../../src/machines/hosting/supervision/comparisons.ts';
import { damageable } from '../support/cluster/damageable.ts';
import { Office, officeParts } from '../support/cluster/office.ts';
import { releasing } from '../support/cluster/releasing.ts';

const COUNT = { by: 'ann', reason: 'why', path: 'count', old: '1', value: '2' };

async function offices(machine = Office) {
  const opened = vi.spyOn(MemberBackend, 'open');
  onTestFinished(() => opened.mockRestore());
  const cluster = await releasing(machine);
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
  expect(await refused).toMatchObject({
    message: expect.stringContaining('members have diverged'),
  });
  unequal.mockRestore();
  expect(await run(box('b').get('count'))).toBe(1);
});

test('a repair brings the list of patches along', async () => {
  const { box, clock, data, deploy, run, said } = await offices();
  const damaged = damageable(defineMachine(officeParts()));
  await deploy('c', damaged.machine);
  await run(data('a').patch(COUNT));
  damaged.state().stray = true;
  await run(box('a').fill(1));
  await clock.advance(5000);
  expect(said(/has taken the state/)).toHaveLength(1);
  expect((await run(data('c').patches({ limit: 9 }))).entries).toHaveLength(1);
});

test('an export ends with an error if its member has differed meanwhile', async () => {
  const { box, clock, data, deploy, failureOf, run } = await offices();
  const damaged = damageable(defineMachine(officeParts()));
  await deploy('c', damaged.machine);
  await run(box('a').fill(3000));
  const [one, other, third] = [1, 2, 3].map(() => data('c').export());
  for (const chunks of [one, other]) await run(chunks.next());
  expect(await failureOf(third.next())).toMatchObject({ code: 'ERR_QUEUE_FULL' });
  damaged.state().stray = true;
  await run(box('a').fill(1));
  await clock.advance(5000);
  expect(await failureOf(one.next())).toMatchObject({ code: 'ERR_DIVERGED' });
  expect(await failureOf(data('c').export().next())).toBeUndefined();
});

test('a patch of an object with too many keys is refused before it is logged', async () => {
  const { box, data, failureOf, member, run } = await offices();
  const wide = Object.fromEntries(Array.from({ length: 30_001 }, (_, at) => [`k${at}`, 1]));
  await run(box('a').put(['wide', wide]));
  await run(member('a').node.takeSnapshot());
  const refusal = await failureOf(
    data('a').patch({ ...COUNT, path: 'wide', old: '{}', value: '{}' }),
  );
  expect(refusal.message).toContain('wide has too many keys');
  await run(data('a').patch({ ...COUNT, path: 'wide/k1' }));
});

test('an export has the due time of each message, as the list has', async () => {
  const { box, data, run } = await offices();
  await run(box('a').send('hello'));
  const [{ dueMs }] = (await run(data('a').messages({ limit: 1 }, undefined))).entries;
  const read = async () => {
    let text = '';
    for await (const chunk of data('a').export()) text += chunk;
    return text;
  };
  expect(JSON.parse((await run(read())).split('\n').at(-3))).toMatchObject({ name: 'mail', dueMs });
});

test('a patch is refused if a command moves its item just before it is logged', async () => {
  const { box, data, failureOf, run } = await offices();
  const orders = (...ids) => ['orders', ids.map((id) => ({ id, status: 'open' }))];
  await run(box('a').put(orders(1, 2, 3)));
  const { guard } = await run(data('b').read({ path: 'orders/1', limit: 1 }));
  const { propose } = CustomProposer.prototype;
  const spy = vi.spyOn(CustomProposer.prototype, 'propose');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(async function (this: CustomProposer, ...given) {
    await box('a').put(orders(2, 3));
    return propose.apply(this, given);
  });
  const refund = { ...COUNT, path: 'orders/1/status', old: '"open"', value: '"refunded"', guard };
  expect((await failureOf(data('b').patch(refund))).message).toContain('orders/1 has moved');
  expect(await run(box('c').get('orders'))).toEqual(orders(2, 3)[1]);
});

test('a transactional machine takes a patch between calls, unless it breaks a rule', async () => {
  const opened = vi.spyOn(MemberBackend, 'open');
  onTestFinished(() => opened.mockRestore());
  const Till = defineMachine({
    transactional: true,
    state: () => ({ count: 1, calls: 0, rows: [] }),
    commands: { read: (till) => [++till.calls, till.count] },
  });
  const { box, clock, failureOf, run } = await releasing(Till);
  const data = opened.mock.settledResults[0].value.data.get('box');
  let isPatched = false;
  const reading = Array.from({ length: 4 }, async (_, at) => {
    while (!isPatched) {
      await box('abca'[at]).read();
      await new Promise((resolve) => clock.after(at, resolve));
    }
  });
  await run(data.patch(COUNT).finally(() => (isPatched = true)));
  await run(Promise.all(reading));
  expect(await run(box('w1').read())).toEqual([expect.any(Number), 2]);
  const shared = { path: 'rows', old: '[]', value: '[{},{"$same":"0"}]' };
  const failure = await failureOf(data.patch({ ...COUNT, ...shared }));
  expect(failure.message).toMatch(/breaks a rule for rows.*same object/);
});

test('a call that follows an uncommitted patch runs on the patched state', async () => {
  const Till = defineMachine({
    state: () => ({ count: 1 }),
    commands: { add: (till, more) => (till.count += more) },
    queries: { get: (till, field) => till[field] },
  });
  const { box, clock, data, heal, isolate, member, run } = await offices(Till);
  // This call opens the session, which needs a majority.
  await run(box('a').add(0));
  await clock.advance(1000);
  const { propose } = CustomProposer.prototype;
  const spy = vi.spyOn(CustomProposer.prototype, 'propose');
  onTestFinished(() => spy.mockRestore());
  // A patch reads the state first, so the leader cannot be isolated any earlier.
  spy.mockImplementationOnce(function (this: CustomProposer, ...given) {
    isolate('a');
    return propose.apply(this, given);
  });
  const { node } = member('a');
  const { last } = node.status();
  const patched = data('a').patch(COUNT);
  await clock.until(() => node.status().last > last);
  const added = box('a').add(10);
  await clock.advance(100);
  expect(node.status().applied).toBe(last);
  heal();
  expect(await run(Promise.all([patched, added]))).toEqual([{ id: 1, index: last + 1 }, 12]);
});
