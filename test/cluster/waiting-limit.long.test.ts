// The bound on the writes that wait in one process, from docs/limits.md.
import { expect, test } from 'vitest';
import { SESSION_WINDOW } from '../../src/raft/sessions.ts';
import { testCluster } from '../support/cluster/test-cluster.ts';

test.each(['b', 'w1'])('%s refuses a write once about 100,000 are waiting', async (id) => {
  const { clock, crash, isolate, processOf, run } = await testCluster();
  const { proposer } = processOf(id);
  const grant = () => proposer.propose({ type: 'grant', ttlMs: 60_000 });
  await run(grant());
  isolate(id);
  const errors = [];
  const send = async (count) => {
    for (let at = 0; at < count; at++) grant().catch((error) => errors.push(error));
    await clock.settle();
  };
  await send(100_000);
  expect(errors).toEqual([]);
  await send(SESSION_WINDOW + 1);
  expect(errors[0]).toMatchObject({ code: 'ERR_QUEUE_FULL', outcome: 'not-applied' });
  await crash(id);
});
