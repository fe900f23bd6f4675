export { drawListedPlan } from './plan.ts';
export { simulateListed } from './run.ts';
