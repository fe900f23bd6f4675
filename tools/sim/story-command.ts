// The command line that most simulators share: one seed after another, or one seed with its trace.
import { parseArgs } from 'node:util';
import { runCommand, seedsFrom, UsageError, wholeNumber, wholeNumbers } from './command.ts';

export interface StoryReport {
  readonly broken: string | undefined;
  /** What has happened, for the totals of a search. */
  readonly counts: Readonly<Record<string, number>>;
  /** The whole trace, from a simulation that does not print its lines as they happen. */
  readonly trace?: readonly string[];
}

export interface StorySearch<Story extends string, Plan> {
  /** The name in simulators.ts. */
  readonly name: string;
  /** The variants among which `--story` chooses. */
  readonly stories?: readonly Story[];
  /** Without a story, the seed chooses one. */
  planOf(seed: number, story: Story | undefined): Plan;
  /** Only a replay gets `print`, for its trace. */
  simulate(
    plan: Plan,
    story: Story | undefined,
    print?: (line: string) => void,
  ): Promise<StoryReport>;
}

interface ChosenSeeds {
  readonly seeds: Iterable<number>;
  readonly length: number;
  /** The first of consecutive seeds. */
  readonly from?: number;
  readonly maxFailures: number;
}

const PROGRESS_EVERY_SEEDS = 100;

const options = {
  seeds: { type: 'string' },
  from: { type: 'string' },
  failures: { type: 'string' },
  only: { type: 'string' },
  story: { type: 'string' },
  seed: { type: 'string' },
} as const;

export function runStories<Story extends string, Plan>(
  search: StorySearch<Story, Plan>,
): Promise<void> {
  const { name, stories } = search;
  const story = stories ? `\n  --story NAME           one of ${stories.join(', ')}` : '';
  const usage = `npm run sim -- ${name} OPTIONS
  --seeds N [--from F]   searches N seeds (100), from F on (the time of day)
  --only S,S,…           searches these seeds
  --failures N           stops a search after N failures (5)${story}
  --seed S               replays one seed with its trace`;
  return runCommand(usage, () => main(search));
}

async function main<Story extends string, Plan>(search: StorySearch<Story, Plan>): Promise<number> {
  const { values } = parseArgs({ options });
  const numberOf = (name: Exclude<keyof typeof options, 'only' | 'story'>) =>
    wholeNumber(name, values[name]);
  const story = values.story as Story | undefined;
  if (story !== undefined && !search.stories?.includes(story)) {
    if (search.stories === undefined) throw new UsageError(`${search.name} has no stories`);
    throw new UsageError(`--story takes one of ${search.stories.join(', ')}`);
  }
  const [seed, seeds] = [numberOf('seed'), numberOf('seeds')];
  if (seeds === 0) throw new UsageError('--seeds is 0: that searches nothing');
  if (numberOf('failures') === 0) throw new UsageError('--failures is 0: that searches nothing');
  const maxFailures = numberOf('failures') ?? 5;
  if (values.only !== undefined) {
    const other = ['seed', 'seeds', 'from'].find((name) => name in values);
    if (other !== undefined) throw new UsageError(`--only and --${other} exclude each other`);
    const seeds = wholeNumbers('only', values.only);
    return searchSeeds(search, story, { seeds, length: seeds.length, maxFailures });
  }
  if (seed === undefined) {
    const from = numberOf('from') ?? Math.floor(Date.now() / 1000) * 1000;
    const length = seeds ?? 100;
    return searchSeeds(search, story, {
      seeds: seedsFrom(from, length),
      length,
      from,
      maxFailures,
    });
  }
  const stray = ['seeds', 'from', 'failures'].find((name) => name in values);
  if (stray !== undefined) throw new UsageError(`--seed and --${stray} exclude each other`);
  const plan = search.planOf(seed, story);
  console.log(JSON.stringify(plan));
  const { broken, trace = [] } = await search.simulate(plan, story, console.log);
  console.log([...trace, `seed ${seed}: ${broken ?? 'passed'}`].join('\n'));
  return broken === undefined ? 0 : 1;
}

async function searchSeeds<Story extends string, Plan>(
  { name, planOf, simulate }: StorySearch<Story, Plan>,
  story: Story | undefined,
  { from, length, maxFailures, seeds }: ChosenSeeds,
): Promise<number> {
  const totals: Record<string, number> = {};
  const started = performance.now();
  let [failures, done] = [0, 0];
  for (const seed of seeds) {
    if (failures >= maxFailures) break;
    if (done > 0 && done % PROGRESS_EVERY_SEEDS === 0) console.log(`${done} of ${length} seeds`);
    done++;
    const { broken, counts } = await simulate(planOf(seed, story), story);
    for (const [what, count] of Object.entries(counts)) totals[what] = (totals[what] ?? 0) + count;
    if (broken === undefined) continue;
    failures++;
    const again = `npm run sim -- ${name} --seed ${seed}${story ? ` --story ${story}` : ''}`;
    console.log(`seed ${seed}: ${broken}\n  ${again}`);
  }
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  const start = from === undefined ? '' : ` from ${from}`;
  console.log(`${done} seeds${start} in ${seconds} s: ${failures} failed`);
  for (const [what, count] of Object.entries(totals).sort()) console.log(`  ${what}: ${count}`);
  return failures === 0 ? 0 : 1;
}
