// npm run sim:releases: takes whole clusters through releases and faults, one seed after another,
// or one seed with its trace. `usage` lists the options.
import { parseArgs } from 'node:util';
import { runCommand, UsageError, wholeNumber } from '../sim/command.ts';
import { drawPlan, STORIES, type Story } from './plan.ts';
import { simulateReleases } from './simulate-releases.ts';
import { simulateShop } from './simulate-shop.ts';

const usage = `npm run sim:releases -- OPTIONS
  --seeds N [--from F]   searches N seeds (100), from F on (the time of day)
  --failures N           with --seeds: stops after N failures (5)
  --story NAME           the releases of the first machine, as in plan.ts; or shop,
                         which has an outbox, indexes and scans
  --seed S               replays one seed with its trace`;

const options = {
  seeds: { type: 'string' },
  from: { type: 'string' },
  failures: { type: 'string' },
  story: { type: 'string' },
  seed: { type: 'string' },
} as const;

type WantedStory = Story | 'shop' | undefined;

const planOf = (seed: number, story: WantedStory) =>
  drawPlan(seed, story === 'shop' ? undefined : story);
const simulate = (seed: number, story: WantedStory) =>
  (story === 'shop' ? simulateShop : simulateReleases)(planOf(seed, story));

async function main(): Promise<number> {
  const { values } = parseArgs({ options });
  const numberOf = (name: Exclude<keyof typeof options, 'story'>) =>
    wholeNumber(name, values[name]);
  const story = values.story as WantedStory;
  if (story !== undefined && story !== 'shop' && !Object.hasOwn(STORIES, story)) {
    throw new UsageError(`--story takes shop, or one of ${Object.keys(STORIES).join(', ')}`);
  }
  const [seed, seeds] = [numberOf('seed'), numberOf('seeds')];
  if (seeds === 0) throw new UsageError('--seeds is 0: that searches nothing');
  if (seed === undefined) {
    const from = numberOf('from') ?? Math.floor(Date.now() / 1000) * 1000;
    return search(from, seeds ?? 100, numberOf('failures') ?? 5, story);
  }
  if (seeds !== undefined) throw new UsageError('--seed and --seeds exclude each other');
  const plan = planOf(seed, story);
  const { broken, trace } = await simulate(seed, story);
  console.log([JSON.stringify(plan), ...trace, `seed ${seed}: ${broken ?? 'passed'}`].join('\n'));
  return broken === undefined ? 0 : 1;
}

async function search(
  from: number,
  seeds: number,
  max: number,
  story: WantedStory,
): Promise<number> {
  const totals: Record<string, number> = {};
  const started = performance.now();
  let [failures, seed] = [0, from];
  for (; seed < from + seeds && failures < max; seed++) {
    const { broken, counts } = await simulate(seed, story);
    for (const [what, count] of Object.entries(counts)) totals[what] = (totals[what] ?? 0) + count;
    if (broken === undefined) continue;
    failures++;
    const again = `npm run sim:releases -- --seed ${seed}${story ? ` --story ${story}` : ''}`;
    console.log(`seed ${seed}: ${broken}\n  ${again}`);
  }
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  console.log(`${seed - from} seeds from ${from} in ${seconds} s: ${failures} failed`);
  for (const [what, count] of Object.entries(totals).sort()) console.log(`  ${what}: ${count}`);
  return failures === 0 ? 0 : 1;
}

await runCommand(usage, main);
