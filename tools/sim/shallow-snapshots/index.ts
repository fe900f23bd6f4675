export { drawShallowPlan } from './plan.ts';
export { simulateShallow } from './run.ts';
