// The records of idempotency keys take no more memory than those of one lifetime.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

const CALLS = 10_000;
const TTL_MS = 60_000;

test('memory stays flat under load, and is given back when the calls end', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  const Till = defineMachine({
    state: () => ({ runs: 0 }),
    commands: { add: (till) => ({ run: ++till.runs }) },
    idempotencyTtlMs: TTL_MS,
  });
  const { box, clock, member, run } = await releasing(Till, { size: 1, workers: 0 });
  const heapBytes = async () => {
    await run(member('a').node.takeSnapshot());
    collect();
    return process.memoryUsage().heapUsed;
  };
  let number = 0;
  const add = () => box('a').add(undefined, { idempotencyKey: `request-${number++}` });
  const lifetime = async () => {
    for (let half = 0; half < 2; half++) {
      await clock.skip(TTL_MS / 2);
      await run(Promise.all(Array.from({ length: CALLS / 2 }, add)));
    }
    return heapBytes();
  };
  await lifetime();
  const early = await lifetime();
  for (let left = 3; left > 0; left--) await lifetime();
  const late = await lifetime();
  await clock.skip(2 * TTL_MS);
  const lifetimeBytes = late - (await heapBytes());
  expect(lifetimeBytes).toBeGreaterThan(100 * CALLS);
  expect(late - early).toBeLessThan(lifetimeBytes / 2);
});
