// npm run sim:sites: runs sites that replicate to each other, one seed after another, or one seed
// with its trace. `usage` lists the options.
import { parseArgs } from 'node:util';
import { runCommand, UsageError, wholeNumber } from '../command.ts';
import { simulateFleet } from '../fleet/simulate-fleet.ts';
import { drawPlan } from './draw-plan.ts';
import { simulateMerges } from './simulate-merges.ts';
import { type SitesReport, simulateSites } from './simulate-sites.ts';

const usage = `npm run sim:sites -- OPTIONS
  --seeds N [--from F]   searches N seeds (200), from F on (the time of day)
  --failures N           with --seeds: stops after N failures (5)
  --objects              users edit the fields of objects in every run, not in one of four
  --merges               the same without engines, which is many times faster
  --fleet                up to 12 devices that go offline; checks the default merge's guarantees
  --seed S               replays one seed with its trace`;

const options = {
  seeds: { type: 'string' },
  from: { type: 'string' },
  failures: { type: 'string' },
  seed: { type: 'string' },
  objects: { type: 'boolean' },
  merges: { type: 'boolean' },
  fleet: { type: 'boolean' },
} as const;

const MODES = ['fleet', 'merges', 'objects'] as const;
type Mode = (typeof MODES)[number] | 'mixed';

const PROGRESS_EVERY_MS = 10_000;

async function main(): Promise<number> {
  const { values } = parseArgs({ options });
  const numberOf = (name: 'seeds' | 'from' | 'seed' | 'failures') =>
    wholeNumber(name, values[name]);
  const seed = numberOf('seed');
  const seeds = numberOf('seeds');
  if (seeds === 0) throw new UsageError('--seeds is 0: that searches nothing');
  const mode = MODES.find((name) => values[name]) ?? 'mixed';
  if (seed !== undefined) {
    if (seeds !== undefined) throw new UsageError('--seed and --seeds exclude each other');
    return replay(seed, mode);
  }
  const from = numberOf('from') ?? Math.floor(Date.now() / 1000) * 1000;
  return search(from, seeds ?? 200, numberOf('failures') ?? 5, mode);
}

function simulate(seed: number, mode: Mode, trace?: (line: string) => void): Promise<SitesReport> {
  if (mode === 'fleet') return simulateFleet(seed, trace);
  const plan = mode === 'mixed' ? drawPlan(seed) : drawPlan(seed, true);
  trace?.(JSON.stringify(plan));
  return (mode === 'merges' ? simulateMerges : simulateSites)(plan, trace);
}

async function replay(seed: number, mode: Mode): Promise<number> {
  const { broken, events } = await simulate(seed, mode, console.log);
  console.log(JSON.stringify(events));
  console.log(broken === undefined ? `seed ${seed}: all sites agree` : `seed ${seed}: ${broken}`);
  return broken === undefined ? 0 : 1;
}

async function search(from: number, seeds: number, max: number, mode: Mode): Promise<number> {
  const events: Record<string, number> = {};
  const started = performance.now();
  let [failures, shown] = [0, started];
  for (let seed = from; seed < from + seeds && failures < max; seed++) {
    const report = await simulate(seed, mode);
    for (const [event, count] of Object.entries(report.events)) {
      events[event] = (events[event] ?? 0) + count;
    }
    if (report.broken !== undefined) {
      failures++;
      const again = `npm run sim:sites -- --seed ${seed}${mode === 'mixed' ? '' : ` --${mode}`}`;
      console.log(`seed ${seed}: ${report.broken}\n  ${again}`);
    }
    if (performance.now() - shown < PROGRESS_EVERY_MS) continue;
    shown = performance.now();
    console.log(`${seed - from + 1} of ${seeds} seeds`);
  }
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  console.log(`${seeds} seeds from ${from} in ${seconds} s: ${failures} failed`);
  for (const [event, count] of Object.entries(events).sort()) console.log(`  ${event}: ${count}`);
  return failures === 0 ? 0 : 1;
}

await runCommand(usage, main);
