// `npm run sim:disk -- --listed`: searches seeds of members that are started from a list.
import { commit } from '../../sim/commit.ts';
import type { NodesLine } from '../nodes/index.ts';
import { drawListedPlan } from './plan.ts';
import { type ListedReport, simulateListed } from './run.ts';

/** Prints the trace of one seed. Resolves with the exit code. */
export async function replayListed(seed: number): Promise<number> {
  const print = (line: NodesLine) => console.log(JSON.stringify(line));
  const report = await simulateListed(drawListedPlan(seed), print);
  if (report.broken !== undefined) printFailure(report);
  return report.broken === undefined ? 0 : 1;
}

/** Stops at the first seed that fails. Resolves with the exit code. */
export async function searchListed(from: number, seeds: number): Promise<number> {
  const counts = new Map<string, number>();
  const total = { seeds: 0, failed: 0, simulatedMs: 0, checked: 0 };
  for (; total.seeds < seeds && total.failed === 0; total.seeds++) {
    const report = await simulateListed(drawListedPlan(from + total.seeds));
    total.simulatedMs += report.simulatedMs;
    total.checked += report.checked;
    for (const [what, count] of report.counts) counts.set(what, (counts.get(what) ?? 0) + count);
    if (report.broken === undefined) continue;
    total.failed++;
    printFailure(report);
  }
  console.log(`seeds ${from} to ${from + total.seeds - 1}: ${total.failed} failed`);
  console.log(`${Math.round(total.simulatedMs / 1000)} cluster-seconds`);
  console.log(`${total.checked} confirmed writes, found on every member`);
  for (const [what, count] of counts) console.log(`  ${String(count).padStart(8)}  ${what}`);
  return total.failed === 0 ? 0 : 1;
}

function printFailure({ broken, plan }: ListedReport): void {
  console.log(
    `seed ${plan.seed}: FAILED at ${Math.round(broken?.atMs ?? 0)} ms: ${broken?.message}`,
  );
  console.log(`  commit ${commit()}, plan ${JSON.stringify(plan)}`);
  console.log(`  replay: npm run sim:disk -- --listed --seed ${plan.seed}`);
}
