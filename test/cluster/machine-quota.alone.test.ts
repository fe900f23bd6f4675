// The quota of a machine in a member with little memory. It needs a process of its own, because the
// quota of the keys counts every `KvMachine` that other tests have left there.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { onManualClock } from '../support/open-cluster/members.ts';

const One = defineMachine({ state: () => ({ n: 0 }), commands: { order: (shop) => ++shop.n } });

test('a full machine takes only commands that make room, even in a burst', async () => {
  const hoard = defineMachine({
    state: () => ({ all: [] }),
    commands: {
      add: ({ all }) => all.push(Buffer.alloc(100_000)),
      clear: { whenFull: true, run: ({ all }) => all.splice(0).length },
    },
  });
  // The machines of this member may take 1 MiB.
  const options = { machines: { hoard, shop: One }, memoryBytes: 16 * 1024 * 1024 };
  const { cluster, settled } = await onManualClock(undefined, options);
  const { add, clear } = cluster.machines.hoard;
  const ends = await settled(Promise.allSettled(Array.from({ length: 200 }, () => add())));
  const accepted = ends.filter(({ status }) => status === 'fulfilled').length;
  expect(accepted).toBeGreaterThan(8);
  expect(accepted).toBeLessThan(14);
  expect(ends.at(-1).reason).toMatchObject({
    code: 'ERR_QUOTA_EXCEEDED',
    outcome: 'not-applied',
    message: expect.stringMatching(/machine 'hoard'. Make room with its command clear/),
  });
  expect(await settled(cluster.machines.shop.order())).toBe(1);
  await settled(cluster.keys('app').set('a', 1));
  const [, , cleared] = await settled(Promise.allSettled([add(), add(), clear()]));
  expect(cleared.value).toBe(accepted);
  expect(await settled(add())).toBe(1);
});

test('each command of a shared call counts against the quota of a machine', async () => {
  const hoard = defineMachine({
    transactional: true,
    state: () => ({ all: [] }),
    // Such a row takes far more memory than bytes in the log.
    commands: { add: ({ all }) => all.push(Array.from({ length: 1000 }, () => ({}))) },
  });
  const options = { machines: { hoard }, memoryBytes: 16 * 1024 * 1024 };
  const { cluster, settled } = await onManualClock(undefined, options);
  const burst = Array.from({ length: 200 }, () => cluster.machines.hoard.add());
  const ends = await settled(Promise.allSettled(burst));
  expect(ends.filter(({ status }) => status === 'fulfilled').length).toBeLessThan(50);
});
