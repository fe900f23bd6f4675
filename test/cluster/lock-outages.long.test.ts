// The bounds in docs/guide/locks.md. The TTL is so long that an election is a hundredth of it.
import { once } from 'node:events';
import { createTestCluster, ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { recordingLogger } from '../support/open-cluster/members.ts';

const TTL_MS = 300_000;
/** The time without writes includes a worker's last silent attempt, which takes up to 9 s. */
const RECONNECT_MS = 9000;

test.each([
  { after: 0.33, lasts: 0.45, kept: 9 },
  { after: 0.33, lasts: 0.465, kept: 0 },
  { after: 0.01, lasts: 0.77, kept: 9 },
  { after: 0.01, lasts: 0.79, kept: 0 },
])(
  'an outage of $lasts TTL, $after TTL after a renewal, leaves $kept locks',
  async ({ after, kept, lasts }) => {
    const clock = new ManualClock();
    const { logger } = recordingLogger();
    const world = await createTestCluster({ workers: 1, clock, logger, lockTtlMs: TTL_MS });
    onTestFinished(() => world.close());
    const leader = await world.leader();
    const holders = [leader, world.members.find((each) => each !== leader), world.workers[0]];
    const signals = [];
    const hold = async ({ signal }) => {
      signals.push(signal);
      await once(signal, 'abort');
    };
    for (const [at, holder] of holders.entries()) {
      holder.locks.run(`lock ${at}`, hold).catch(() => undefined);
      holder.locks.lead(`role ${at}`, hold).catch(() => undefined);
      holder.every(`job ${at}`, 1000, (_, held) => hold(held));
    }
    await clock.advance(after * TTL_MS);
    const first = [...signals];
    expect(first).toHaveLength(9);
    for (const id of 'abc') world.isolate(id);
    await clock.advance(lasts * TTL_MS - (kept > 0 ? RECONNECT_MS : 0));
    world.heal();
    await clock.advance(0.05 * TTL_MS);
    expect(first.filter(({ aborted }) => !aborted)).toHaveLength(kept);
  },
);
