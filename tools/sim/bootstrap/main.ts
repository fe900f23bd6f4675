// npm run sim -- bootstrap: growth by a list of members, lost stores, recreated clusters, and
// duplicate ids.
import { runStories } from '../story-command.ts';
import { drawListedPlan, simulateListed } from './index.ts';

await runStories({
  name: 'bootstrap',
  planOf: (seed) => drawListedPlan(seed),
  simulate: simulateListed,
});
