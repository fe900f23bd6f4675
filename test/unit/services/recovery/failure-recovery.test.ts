// Recovery of failed nodes: who restarts them, how often, and what is said when it fails.
import { CoxswainError } from 'coxswain';
import { FailureRecovery } from 'coxswain/services';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { LeaseWorld } from '../../../support/services/lease-world.ts';
import { node } from '../../../support/services/nodes.ts';
import { errorOf } from '../../../support/services/policies.ts';

const stock = node('stock-1');

/** A node that works `bootMs` after each restart, and the steps of its recovery. */
function setUp({ bootMs = 3000, ...options } = {}) {
  const clock = new ManualClock();
  const steps: string[] = [];
  const machine = { worksFromMs: Number.POSITIVE_INFINITY, restarts: 0 };
  const recovery = new FailureRecovery({
    restart: async () => {
      machine.restarts += 1;
      machine.worksFromMs = clock.now() + bootMs;
    },
    verify: async () => clock.now() >= machine.worksFromMs,
    clock,
    ...options,
  });
  recovery.on('step', ({ attempt, step }) => steps.push(`${attempt} ${step}`));
  recovery.on('recovered', ({ node: id }) => steps.push(`${id} recovered`));
  recovery.on('gaveUp', ({ error, node: id }) =>
    steps.push(`${id} ${(error as CoxswainError).code}`),
  );
  return { clock, machine, recovery, steps };
}

test('a node is restarted once, however slowly it starts, and then rejoins', async () => {
  const rejoin = async () => void steps.push('rejoins');
  const { clock, machine, recovery, steps } = setUp({ bootMs: 29_000, rejoin });
  const done = recovery.recoverNode(stock);
  await clock.advance(30_000);
  await done;
  expect(machine.restarts).toBe(1);
  const begin = ['1 verify', '1 restart', '1 verify', '1 rejoin'];
  expect(steps).toEqual([...begin, 'rejoins', 'stock-1 recovered']);
});

test('a node that works already is not restarted', async () => {
  const { machine, recovery, steps } = setUp();
  machine.worksFromMs = 0;
  await recovery.recoverNode(stock);
  expect(machine.restarts).toBe(0);
  expect(steps).toEqual(['1 verify', 'stock-1 recovered']);
});

test('of several observers with the same locks, one restarts the node', async () => {
  const world = await LeaseWorld.create();
  const { clock } = world;
  const node = { restarts: 0, worksFromMs: Number.POSITIVE_INFINITY };
  const observers = [1, 2, 3].map(() => {
    const restart = async () => {
      node.restarts += 1;
      node.worksFromMs = clock.now() + 3000;
    };
    const verify = async () => clock.now() >= node.worksFromMs;
    return new FailureRecovery({ restart, verify, clock, locks: world.process().locks });
  });
  const all = Promise.all(observers.map((each) => each.recoverNode(stock)));
  await clock.advance(1000);
  expect(world.line('recover/stock-1')).toEqual([1, 2]);
  await clock.advance(10_000);
  await all;
  expect(node.restarts).toBe(1);
  expect(world.line('recover/stock-1')).toEqual([0, 0]);
});

test('an observer whose step hangs for ever leaves the node to others in the end', async () => {
  const world = await LeaseWorld.create();
  const { clock } = world;
  const verify = async () => false;
  const hangs = () => new Promise<void>(() => undefined);
  const times = { recoveryTimeoutMs: 60_000, clock };
  const first = { restart: hangs, verify, locks: world.process().locks, ...times };
  const failed = errorOf(new FailureRecovery(first).recoverNode(stock));
  await clock.advance(1000);
  let restarts = 0;
  const restart = async () => void restarts++;
  const second = { restart, verify: async () => restarts > 0, locks: world.process().locks };
  const done = new FailureRecovery({ ...second, clock }).recoverNode(stock);
  await clock.advance(70_000);
  expect(await failed).toMatchObject({ code: 'ERR_TIMEOUT' });
  await done;
  expect(restarts).toBe(1);
});

test('two recoveries of a node by one object restart it once, without any locks', async () => {
  const { clock, machine, recovery } = setUp();
  const both = Promise.all([recovery.recoverNode(stock), recovery.recoverNode(stock)]);
  await clock.advance(10_000);
  await both;
  expect(machine.restarts).toBe(1);
});

test('after a failed rejoin, a node that works is not restarted again', async () => {
  let rejoins = 0;
  const rejoin = async () => {
    rejoins += 1;
    if (rejoins < 3) throw new Error('no leader');
  };
  const { clock, machine, recovery } = setUp({ rejoin });
  const done = recovery.recoverNode(stock);
  await clock.advance(60_000);
  await done;
  expect([machine.restarts, rejoins]).toEqual([1, 3]);
});

test('when all attempts have failed, the error names the step and the reason', async () => {
  const { clock, machine, recovery, steps } = setUp({ bootMs: 1e9, graceMs: 20_000 });
  const error = errorOf(recovery.recoverNode(stock));
  await clock.advance(200_000);
  expect(await error).toMatchObject({
    code: 'ERR_RECOVERY',
    message:
      "the recovery of 'stock-1' has failed 4 times: verify failed: " +
      'after 20000 ms, it does not work: verify returned false',
  });
  expect(machine.restarts).toBe(4);
  expect(steps.at(-1)).toBe('stock-1 ERR_RECOVERY');
  expect(clock.pendingTimers).toBe(0);
});

test('a step that hangs and ignores its signal ends with recoveryTimeoutMs', async () => {
  const restart = () => new Promise<void>(() => undefined);
  const { clock, recovery } = setUp({ restart, recoveryTimeoutMs: 60_000 });
  const error = errorOf(recovery.recoverNode(stock));
  await clock.advance(60_000);
  const message = "the recovery of 'stock-1' took longer than 60000 ms: during restart";
  expect(await error).toMatchObject({ code: 'ERR_TIMEOUT', message });
  expect(clock.pendingTimers).toBe(0);
});

test('a look at the node that hangs is repeated', async () => {
  let looks = 0;
  const verify = async () => {
    looks += 1;
    return looks === 1 ? false : looks === 2 ? new Promise<boolean>(() => undefined) : true;
  };
  const { clock, machine, recovery } = setUp({ verify });
  const done = recovery.recoverNode(stock);
  await clock.advance(10_000);
  await done;
  expect([looks, machine.restarts]).toEqual([3, 1]);
});

test('a recovery ends at once when its caller gives up, and does nothing after that', async () => {
  const { clock, machine, recovery, steps } = setUp({ bootMs: 1e9 });
  const caller = new AbortController();
  const error = errorOf(recovery.recoverNode(stock, { signal: caller.signal }));
  await clock.advance(5000);
  caller.abort(new Error('enough'));
  expect(await error).toMatchObject({
    code: 'ERR_ABORTED',
    cause: Error('enough'),
    message: "the recovery of 'stock-1' was given up: during verify",
  });
  const before = steps.length;
  await clock.advance(300_000);
  expect([machine.restarts, steps.length]).toEqual([1, before]);
});

test('when the lock is lost, the recovery stops', async () => {
  const held = new AbortController();
  const locks = { run: (_, work) => work({ signal: held.signal }) };
  const { clock, machine, recovery } = setUp({ bootMs: 1e9, locks });
  const error = errorOf(recovery.recoverNode(stock));
  await clock.advance(5000);
  const lost = new CoxswainError('ERR_LEASE_LOST', 'lost');
  held.abort(lost);
  await clock.advance(300_000);
  expect(await error).toBe(lost);
  expect(machine.restarts).toBe(1);
});

test.each([
  [{}, 'FailureRecovery: verify is undefined; accepted: a function'],
  [{ verify: () => true, retries: 3 }, "there is no option 'retries'"],
  [
    { verify: () => true, locks: {} },
    'locks is an object; accepted: an object with the methods run',
  ],
])('new FailureRecovery(%j) names the wrong option', (options, message) => {
  expect(() => new FailureRecovery(options)).toThrow(message);
});
