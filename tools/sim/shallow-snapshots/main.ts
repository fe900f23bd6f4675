// npm run sim -- shallow-snapshots: a machine on a database of its own, during crashes.
import { asStory } from '../disk/as-story.ts';
import { runStories } from '../story-command.ts';
import { drawShallowPlan, simulateShallow } from './index.ts';

await runStories({
  name: 'shallow-snapshots',
  planOf: (seed) => drawShallowPlan(seed),
  simulate: asStory(simulateShallow),
});
