// npm run sim -- outbox: takes a shop with an outbox, indexes and scans through a release and
// faults.

import { runStories } from '../story-command.ts';
import { drawPlan } from './plan.ts';
import { simulateShop } from './simulate-shop.ts';

await runStories({
  name: 'outbox',
  planOf: (seed) => drawPlan(seed),
  simulate: (plan) => simulateShop(plan),
});
