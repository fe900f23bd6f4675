// Measures everyday steps that no load shows: walks over tables, starts, and single features.
// Each of these benches runs only when it is named.
import type { Bench } from './bench.ts';
import { compareCases } from './everyday/compare-cases.ts';

const WALKS = new URL('./everyday/walks-process.ts', import.meta.url);
const STARTS = new URL('./everyday/starts-process.ts', import.meta.url);
const STEPS = new URL('./everyday/steps-process.ts', import.meta.url);

export const walks: Bench = benchOf('walks', WALKS, 'one call over a table of 20,000 rows');
export const starts: Bench = benchOf('starts', STARTS, 'a command of the CLI, and a test cluster');
export const steps: Bench = benchOf('steps', STEPS, 'timers, messages and a LargeMap, on disk');

function benchOf(name: string, script: URL, what: string): Bench {
  return { name, run: (context) => compareCases(context, script, `${name}: ${what}`) };
}
