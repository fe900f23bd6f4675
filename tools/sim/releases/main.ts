// npm run sim -- releases: takes whole clusters through releases and faults. A story names the
// releases of the first machine, as in plan.ts.
import { runStories } from '../story-command.ts';
import { drawPlan, STORIES, type Story } from './plan.ts';
import { simulateReleases } from './simulate-releases.ts';

await runStories({
  name: 'releases',
  stories: Object.keys(STORIES) as Story[],
  planOf: drawPlan,
  simulate: (plan) => simulateReleases(plan),
});
