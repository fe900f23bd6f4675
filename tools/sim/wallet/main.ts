// npm run sim -- wallet: takes a defined machine through edits, releases and faults, one seed
// after another, or one seed with its trace.
import { runStories } from '../story-command.ts';
import { drawPlan, STORIES, type Story } from './plan.ts';
import { simulateWallet } from './simulate-wallet.ts';

await runStories({
  name: 'wallet',
  stories: Object.keys(STORIES) as Story[],
  planOf: drawPlan,
  simulate: simulateWallet,
});
