// npm run sim -- swarm: takes whole clusters with a random subset of all features through a random
// subset of all faults, and checks the promises of the guides. `usage` lists the options.
import { parseArgs } from 'node:util';
import { runCommand, seedsFrom, UsageError, wholeNumber, wholeNumbers } from '../command.ts';
import type { Violation } from './checks/promises.ts';
import type { Plan } from './plans/plan.ts';
import { describePlan, parsePlan } from './plans/plan-text.ts';
import { BY_NAME_ONLY, drawPlan, PROFILES, type Profile, profileOf } from './plans/profiles.ts';
import { shrink } from './plans/shrink.ts';
import { simulateSwarm } from './simulate-swarm.ts';
import { STORIES } from './stories/stories.ts';

interface SeedReport {
  readonly violations: readonly Violation[];
  readonly excuses: Iterable<string>;
  /** It begins with the plan. */
  readonly trace: readonly string[];
}

const BUDGET_SECONDS = 180;
const NAMES = [...PROFILES, ...STORIES.keys()];

const usage = `npm run sim -- swarm OPTIONS
  --seeds N [--from F]   searches N seeds (100), from F on (the time of day)
  --failures N           with --seeds: stops after N seeds have failed
  --only S,S,…           searches these seeds
  --profile NAME         one of ${NAMES.join(', ')}
                         (all but ${[...BY_NAME_ONLY, ...STORIES.keys()].join(', ')}, in turn)
  --seed S               replays one seed with its trace
  --plan JSON            replays a plan with its trace
  --shrink TEXT          with --seed or --plan: prints a small plan for the violation with this text
  --budget SECONDS       with --shrink: the time limit (${BUDGET_SECONDS})`;

const TEXT = { type: 'string' } as const;
const options = {
  seeds: TEXT,
  from: TEXT,
  failures: TEXT,
  only: TEXT,
  profile: TEXT,
  seed: TEXT,
  plan: TEXT,
  shrink: TEXT,
  budget: TEXT,
};

/** The options that can be given together. */
const MODES = {
  plan: ['plan', 'shrink', 'budget'],
  seed: ['seed', 'profile', 'shrink', 'budget'],
  only: ['only', 'profile'],
  seeds: ['seeds', 'from', 'failures', 'profile'],
};

async function main(): Promise<number> {
  const { values } = parseArgs({ options });
  const mode = (['plan', 'seed', 'only'] as const).find((name) => name in values) ?? 'seeds';
  const stray = Object.keys(values).find((name) => !MODES[mode].includes(name));
  if (stray !== undefined) throw new UsageError(`--${stray} does not go with --${mode}`);
  const { profile } = values;
  if (profile !== undefined && !NAMES.includes(profile)) {
    throw new UsageError(`--profile takes one of ${NAMES.join(', ')}`);
  }
  if (values.only !== undefined) return search(wholeNumbers('only', values.only), profile);
  if (mode === 'seeds') {
    const from = wholeNumber('from', values.from) ?? Math.floor(Date.now() / 1000) * 1000;
    const length = wholeNumber('seeds', values.seeds) ?? 100;
    if (length === 0) throw new UsageError('--seeds is 0: that searches nothing');
    const failures = wholeNumber('failures', values.failures);
    if (failures === 0) throw new UsageError('--failures is 0: that searches nothing');
    return search(seedsFrom(from, length), profile, failures);
  }
  const seed = wholeNumber('seed', values.seed);
  const budget = wholeNumber('budget', values.budget);
  const readPlan = () => parsePlan(values.plan ?? '');
  if (values.shrink !== undefined) {
    if (STORIES.has(profile ?? '')) throw new UsageError(`${profile} has no events to shrink`);
    const plan = seed === undefined ? readPlan() : planOf(seed, profile);
    return minimize(plan, values.shrink, budget ?? BUDGET_SECONDS);
  }
  if (budget !== undefined) throw new UsageError('--budget needs --shrink');
  const { trace, violations } = await (seed === undefined
    ? play(readPlan())
    : playSeed(seed, profile));
  console.log([...trace, violations.map(describe).join('\n') || 'passed'].join('\n'));
  return violations.length === 0 ? 0 : 1;
}

function planOf(seed: number, profile: string = profileOf(seed)): Plan {
  return drawPlan(seed, profile as Profile);
}

async function play(plan: Plan): Promise<SeedReport> {
  const { history, trace, violations } = await simulateSwarm(plan);
  return { violations, excuses: history.excuses, trace: [describePlan(plan), ...trace] };
}

async function playSeed(seed: number, profile: string = profileOf(seed)): Promise<SeedReport> {
  const story = STORIES.get(profile);
  if (story === undefined) return play(planOf(seed, profile));
  const { broken, plan, trace = [] } = await story(seed);
  const violations = broken === undefined ? [] : [{ name: profile, text: broken }];
  return { violations, excuses: [], trace: [JSON.stringify(plan), ...trace] };
}

async function search(
  seeds: Iterable<number>,
  chosen: string | undefined,
  maxFailures: number = Number.POSITIVE_INFINITY,
): Promise<number> {
  const startedMs = performance.now();
  const seedsByName = new Map<string, number[]>();
  const excused = new Map<string, number>();
  let [runs, failures] = [0, 0];
  for (const seed of seeds) {
    runs++;
    const profile = chosen ?? profileOf(seed);
    const { excuses, violations } = await playSeed(seed, profile);
    for (const excuse of excuses) excused.set(excuse, (excused.get(excuse) ?? 0) + 1);
    if (violations.length === 0) continue;
    failures++;
    for (const violation of violations) {
      console.log(`seed ${seed}: ${describe(violation)}`);
      seedsByName.set(violation.name, [...(seedsByName.get(violation.name) ?? []), seed]);
    }
    console.log(`  npm run sim -- swarm --profile ${profile} --seed ${seed}`);
    if (failures >= maxFailures) break;
  }
  console.log(`${runs} seeds in ${secondsSince(startedMs)} s: ${failures} failed`);
  for (const [name, failed] of [...seedsByName].sort()) console.log(`  ${name}: ${failed}`);
  for (const [excuse, count] of excused) console.log(`  excused in ${count} seeds: ${excuse}`);
  return failures === 0 ? 0 : 1;
}

async function minimize(plan: Plan, text: string, budgetSeconds: number): Promise<number> {
  const startedMs = performance.now();
  const { violations } = await simulateSwarm(plan);
  const first = violations.find((violation) => describe(violation).includes(text));
  if (first === undefined) {
    const names = violations.map(({ name }) => name).join(', ') || 'none';
    throw new UsageError(`--shrink matches no violation. This plan has ${names}`);
  }
  let [latest, runs] = [first, 1];
  const fails = async (candidate: Plan) => {
    const report = await simulateSwarm(candidate, first.name);
    const found = report.violations.find(({ name }) => name === first.name);
    [latest, runs] = [found ?? latest, runs + 1];
    return found !== undefined;
  };
  const isOutOfTime = () => secondsSince(startedMs) >= budgetSeconds;
  const small = await shrink(plan, fails, isOutOfTime);
  console.log(
    `${runs} runs in ${secondsSince(startedMs)} s${isOutOfTime() ? ', the whole budget' : ''}`,
  );
  console.log(`${describePlan(small)}\n${describe(latest)}`);
  console.log(`  npm run sim -- swarm --plan '${JSON.stringify(small)}'`);
  return 1;
}

function describe({ name, text }: Violation): string {
  return `${name}: ${text}`;
}

function secondsSince(startedMs: number): number {
  return Math.round((performance.now() - startedMs) / 1000);
}

await runCommand(usage, main);
