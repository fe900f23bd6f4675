// The snapshot that a stream from the binary log keeps open in its source.
import { expect, test } from 'vitest';
import { IdleSnapshot } from '../../src/databases/mysql/binlog/idle-snapshot.ts';
import { ManualClock } from '../../src/testkit/manual-clock.ts';

function open() {
  const clock = new ManualClock();
  const calls = [];
  const snapshot = new IdleSnapshot(clock);
  snapshot.replace({
    query: async (text) => void calls.push(text),
    release: () => calls.push('release'),
  });
  return { calls, clock, snapshot };
}

test('a snapshot that no round renews ends after five minutes', async () => {
  const { calls, clock, snapshot } = open();
  await clock.advance(299_999);
  expect(calls).toEqual([]);
  await clock.advance(1);
  expect([calls, snapshot.connection]).toEqual([['commit', 'release'], undefined]);
});

test('a snapshot does not end while a round reads in it', async () => {
  const { calls, clock, snapshot } = open();
  await snapshot.use(async () => {
    await clock.advance(600_000);
    expect(calls).toEqual([]);
  });
  await clock.advance(1);
  expect([calls, clock.pendingTimers]).toEqual([['commit', 'release'], 0]);
});
