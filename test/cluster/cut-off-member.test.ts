// A member that has long had no leader answers early. That must not shorten a worker's call.
import { createTestCluster, ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { recordingLogger } from '../support/open-cluster/members.ts';

async function start() {
  const clock = new ManualClock();
  const { logger } = recordingLogger();
  const world = await clock.run(createTestCluster({ workers: 1, clock, logger }));
  onTestFinished(() => clock.run(world.close()));
  const keys = world.workers[0].keys('shop');
  await clock.run(keys.set('tea', 1));
  await clock.advance(1000);
  return { clock, keys, world };
}

test('in an outage, a write waits for its whole timeout, and has a known outcome', async () => {
  const { clock, keys, world } = await start();
  for (const id of 'ab') await clock.run(world.crash(id));
  await clock.advance(10_000);
  for (let timeoutMs = 3000; timeoutMs < 3400; timeoutMs += 37) {
    const startedMs = clock.now();
    await expect(clock.run(keys.set('tea', 2, { timeoutMs }))).rejects.toMatchObject({
      outcome: 'not-applied',
    });
    expect(clock.now() - startedMs).toBeGreaterThanOrEqual(timeoutMs - 50);
  }
  expect(await clock.run(keys.get('tea', { consistency: 'local' }))).toMatchObject({ content: 1 });
});
