export { drawAuthorsPlan, MISTAKES } from './plan.ts';
export { simulateAuthors } from './run.ts';
