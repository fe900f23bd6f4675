export { drawListedPlan } from './plan.ts';
export { simulateListed } from './run.ts';
export { replayListed, searchListed } from './search.ts';
