// A digest of a large state is slow, so the leader spaces the comparisons.
import { createMemoryCluster, systemClock } from 'coxswain';
import { expect, test } from 'vitest';

/** Returns the number of digests after 35,000 commands. Each digest seems to take 200 s. */
async function countDigests(verifyEveryEntries: number): Promise<number> {
  let digests = 0;
  const machine = {
    apply: () => 0,
    snapshot: () => new Uint8Array(),
    restore: () => undefined,
    digest: () => {
      digests++;
      return 'same';
    },
  };
  const clock = {
    now: () => systemClock.now() + digests * 200_000,
    wallMs: () => systemClock.wallMs() + digests * 200_000,
    after: (ms, run) => systemClock.after(ms, run),
    soon: (run) => systemClock.soon(run),
  };
  const stall = { storeMs: 1e6, applyMs: 1e6, loopMs: 1e6 };
  const options = { size: 1, clock, stall, verifyEveryEntries, requestTimeoutMs: 1e6 };
  await using cluster = await createMemoryCluster({ stateMachine: () => machine, ...options });
  const node = await cluster.leader();
  for (let round = 0; round < 35; round++) {
    await Promise.all(Array.from({ length: 1000 }, () => node.propose(1)));
  }
  return digests;
}

test('a slow digest delays the next comparison', async () => {
  expect(await countDigests(10_000)).toBe(1);
});

test('a verifyEveryEntries below the default is followed however slow the digest is', async () => {
  expect(await countDigests(9000)).toBe(3);
});
