// The search of transactional machines (`tools/sim/wallet`): its judge, and seeds that are known
// to find a planted bug.
import { expect, test } from 'vitest';
import { drawPlan } from '../../tools/sim/wallet/plan.ts';
import { simulateWallet } from '../../tools/sim/wallet/simulate-wallet.ts';

test('a machine that checks first passes, and a seed repeats its run exactly', async () => {
  const report = await simulateWallet(drawPlan(1, 'logged'));
  expect(report.broken).toBeUndefined();
  expect(report.counts['steps: command']).toBeGreaterThan(10);
  expect(await simulateWallet(drawPlan(1, 'logged'))).toEqual(report);
});

test('the judge notices changes that stay after a throw', async () => {
  const { broken } = await simulateWallet(drawPlan(1, 'careless'));
  expect(broken).toMatch(/^step '.*' shows other tables/);
});

test.each([1, 2, 5, 8])('seed %s of a transactional machine passes', async (seed) => {
  expect((await simulateWallet(drawPlan(seed))).broken).toBeUndefined();
});
