// Runs many seeds, several at once, and prints the failures and what was covered.
import { KINDS, type Plan } from './plan.ts';
import type { Workshop } from './workshop.ts';
import { shorten } from './world.ts';

export interface SearchLimits {
  readonly from: number;
  readonly seeds: number;
  readonly maxFailures: number;
  readonly jobs: number;
  readonly budgetMs: number;
  draw(seed: number): Plan;
  /** Appended to the command that replays a seed. */
  readonly replayOptions: string;
}

const PROGRESS_EVERY_MS = 10_000;

export function describePlan({ from, settings, target, to, twoWay }: Plan): string {
  return [`${from} to ${to}`, twoWay ? `two-way, ${twoWay}` : target, ...settings].join(', ');
}

/** Returns the number of failures. */
export async function search(workshop: Workshop, limits: SearchLimits): Promise<number> {
  const { budgetMs, from, jobs, maxFailures, replayOptions, seeds } = limits;
  const [events, pairs] = [new Map<string, number>(), new Map<string, number>()];
  const add = (counts: Map<string, number>, name: string, count: number) =>
    counts.set(name, (counts.get(name) ?? 0) + count);
  const started = performance.now();
  let [next, done, failures, shown] = [from, 0, 0, started];
  // On a busy host, the start of the servers alone would use up the budget.
  const hasTime = () => performance.now() - started < budgetMs && !workshop.isInterrupted;
  const work = async () => {
    while (next < from + seeds && failures < maxFailures && hasTime()) {
      const seed = next++;
      const plan = limits.draw(seed);
      if (!workshop.canRun(plan)) continue;
      const report = await workshop.run(plan);
      done++;
      add(pairs, `${plan.from} ${plan.to}`, 1);
      for (const [event, count] of report.events) add(events, event, count);
      if (report.failure !== undefined) {
        failures++;
        const { fault, message } = report.failure;
        console.log(`seed ${seed} (${describePlan(plan)}): ${fault}: ${shorten(message, 500)}`);
        console.log(`  npm run sim -- tables --minimize ${seed}${replayOptions}`);
      }
      if (performance.now() - shown < PROGRESS_EVERY_MS) continue;
      shown = performance.now();
      console.log(`${next - from} of ${seeds} seeds`);
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  const skipped = next - from - done;
  console.log(`${done} seeds from ${from} in ${seconds} s: ${failures} failed, ${skipped} skipped`);
  const row = (cells: readonly unknown[]) => cells.map((cell) => `${cell}`.padStart(10)).join('');
  console.log(row(['from \\ to', ...KINDS]));
  for (const one of KINDS)
    console.log(row([one, ...KINDS.map((to) => pairs.get(`${one} ${to}`) ?? 0)]));
  for (const [event, count] of [...events].sort()) console.log(`  ${event}: ${count}`);
  return failures;
}
