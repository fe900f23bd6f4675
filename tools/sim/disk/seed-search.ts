// Searches or replays the seeds of a simulation that is chosen by a flag of `npm run sim:disk`.
import { commit } from '../commit.ts';
import type { BrokenRule, NodesLine } from './nodes/index.ts';

interface SeedReport {
  readonly plan: { readonly seed: number };
  readonly broken: BrokenRule | undefined;
  readonly simulatedMs: number;
  readonly checked: number;
  readonly counts: ReadonlyMap<string, number>;
}

export interface FlaggedSimulation {
  readonly flag: string;
  readonly run: (seed: number, trace?: (line: NodesLine) => void) => Promise<SeedReport>;
}

const MAX_FAILURES = 5;

/** Prints the trace of one seed. Resolves with the exit code. */
export async function replaySeed({ flag, run }: FlaggedSimulation, seed: number): Promise<number> {
  const report = await run(seed, (line) => console.log(JSON.stringify(line)));
  if (report.broken !== undefined) printFailure(flag, report);
  return report.broken === undefined ? 0 : 1;
}

/** Stops after a few seeds that fail. Resolves with the exit code. */
export async function searchSeeds(
  { flag, run }: FlaggedSimulation,
  from: number,
  seeds: number,
): Promise<number> {
  const counts = new Map<string, number>();
  const total = { seeds: 0, failed: 0, simulatedMs: 0, checked: 0 };
  for (; total.seeds < seeds && total.failed < MAX_FAILURES; total.seeds++) {
    const report = await run(from + total.seeds);
    total.simulatedMs += report.simulatedMs;
    total.checked += report.checked;
    for (const [what, count] of report.counts) counts.set(what, (counts.get(what) ?? 0) + count);
    if (report.broken === undefined) continue;
    total.failed++;
    printFailure(flag, report);
  }
  console.log(`seeds ${from} to ${from + total.seeds - 1}: ${total.failed} failed`);
  console.log(`${Math.round(total.simulatedMs / 1000)} cluster-seconds`);
  console.log(`${total.checked} confirmed writes, found on every member`);
  for (const [what, count] of counts) console.log(`  ${String(count).padStart(8)}  ${what}`);
  return total.failed === 0 ? 0 : 1;
}

function printFailure(flag: string, { broken, plan }: SeedReport): void {
  console.log(
    `seed ${plan.seed}: FAILED at ${Math.round(broken?.atMs ?? 0)} ms: ${broken?.message}`,
  );
  console.log(`  commit ${commit()}, plan ${JSON.stringify(plan)}`);
  console.log(`  replay: npm run sim:disk -- ${flag} --seed ${plan.seed}`);
}
