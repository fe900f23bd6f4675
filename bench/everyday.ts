// Measures everyday steps that no load shows: walks over tables, starts, and single features.
// Each of these benches runs only when it is named.
import type { Bench } from './bench.ts';
import { compareCases } from './everyday/compare-cases.ts';

export const walks: Bench = benchOf('walks', 'one call over a table of 20,000 rows');
export const starts: Bench = benchOf('starts', 'a command of the CLI, and a test cluster');
export const steps: Bench = benchOf('steps', 'timers, messages and a LargeMap, on a sole member');

function benchOf(name: string, what: string): Bench {
  const script = new URL(`./everyday/${name}-process.ts`, import.meta.url);
  return { name, run: (context) => compareCases(context, script, `${name}: ${what}`) };
}
