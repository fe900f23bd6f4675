// npm run sim -- machine-mistakes: mistakes in the code of a legacy machine.
import { runStories } from '../story-command.ts';
import { drawAuthorsPlan, simulateAuthors } from './index.ts';

await runStories({
  name: 'machine-mistakes',
  planOf: (seed) => drawAuthorsPlan(seed),
  simulate: simulateAuthors,
});
