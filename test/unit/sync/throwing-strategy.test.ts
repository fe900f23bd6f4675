// A strategy is the application's code, and must not end the process.
import { PushStrategy } from 'coxswain/sync';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { StreamDriver } from '../../../src/sync/strategies/stream-driver.ts';

test('a stream whose strategy throws shows that error, and goes on a minute later', async () => {
  const clock = new ManualClock();
  let [isBroken, exchanges] = [true, 0];
  class Faulty extends PushStrategy {
    override due() {
      if (isBroken) throw new Error('a typo');
      return undefined;
    }
  }
  const exchange = async () => ({ isMore: ++exchanges < 0 });
  const work = { exchange, lag: () => ({ idleMs: 0, revisions: 1 }), onChange() {} };
  const driver = new StreamDriver(new Faulty(), work, clock, () => 0);
  driver.send({ type: 'resumed' });
  await clock.advance(59_000);
  expect([exchanges, driver.phase]).toEqual([1, 'resting']);
  expect(driver.error?.message).toContain('a typo');
  isBroken = false;
  await clock.advance(1000);
  expect([exchanges, driver.phase, driver.error]).toEqual([2, 'idle', undefined]);
  isBroken = true;
  driver.changed();
  expect(driver.phase).toBe('resting');
});
