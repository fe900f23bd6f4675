// The profiles that bring an application and a judge of their own, instead of a plan of events.
import type { StoryReport } from '../../story-command.ts';
import { drawListedPlan } from './bootstrap/plan.ts';
import { simulateListed } from './bootstrap/run.ts';
import { drawPlan as drawShopPlan } from './outbox/plan.ts';
import { simulateShop } from './outbox/simulate-shop.ts';
import { drawPlan as drawWalletPlan } from './wallet/plan.ts';
import { simulateWallet } from './wallet/simulate-wallet.ts';

type Story = (seed: number) => Promise<StoryReport & { readonly plan: object }>;

function storyOf<Plan extends object>(
  draw: (seed: number) => Plan,
  simulate: (plan: Plan) => Promise<StoryReport>,
): Story {
  return async (seed) => {
    const plan = draw(seed);
    return { ...(await simulate(plan)), plan };
  };
}

export const STORIES: ReadonlyMap<string, Story> = new Map([
  // Growth by a list of members, lost stores, recreated clusters, and duplicate ids.
  ['bootstrap', storyOf(drawListedPlan, simulateListed)],
  // A shop with an outbox, indexes and scans, through a release and faults.
  ['outbox', storyOf(drawShopPlan, simulateShop)],
  // A defined machine through edits, releases and faults.
  ['wallet', storyOf(drawWalletPlan, simulateWallet)],
]);
