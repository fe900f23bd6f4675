// The search of defined machines (the profile `wallet`): its judge, and seeds that are known
// to find a planted bug.
import { expect, test } from 'vitest';
import { drawPlan } from '../../tools/sim/swarm/stories/wallet/plan.ts';
import { simulateWallet } from '../../tools/sim/swarm/stories/wallet/simulate-wallet.ts';

test('the judge notices half of a step', async () => {
  const { broken } = await simulateWallet(drawPlan(1, 'careless'));
  expect(broken).toMatch(/^step '.*' shows other tables/);
});

test.each([1, 2, 5, 8])('seed %s of a machine passes', async (seed) => {
  expect((await simulateWallet(drawPlan(seed))).broken).toBeUndefined();
});
