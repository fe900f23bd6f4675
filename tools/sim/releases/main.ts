// npm run sim:releases: takes whole clusters through releases and faults, one seed after another,
// or one seed with its trace. A story names the releases of the first machine, as in plan.ts. The
// story `shop` has an outbox, indexes and scans.

import { simulateShop } from '../outbox/simulate-shop.ts';
import { runStories } from '../story-command.ts';
import { drawPlan, STORIES, type Story } from './plan.ts';
import { simulateReleases } from './simulate-releases.ts';

await runStories({
  script: 'sim:releases',
  stories: [...(Object.keys(STORIES) as Story[]), 'shop'],
  planOf: (seed, story) => drawPlan(seed, story === 'shop' ? undefined : story),
  simulate: (plan, story) => (story === 'shop' ? simulateShop : simulateReleases)(plan),
});
