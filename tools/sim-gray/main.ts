// npm run sim:gray: checks that a cluster stays available while members have gray failures, one
// seed after another, or one seed with its trace. `usage` lists the options.
import { parseArgs } from 'node:util';
import { runCommand, UsageError, wholeNumber } from '../sim/command.ts';
import { CASES, drawPlan, FAILURES, VICTIMS } from './plan.ts';
import { simulateGray } from './simulate-gray.ts';

const usage = `npm run sim:gray -- OPTIONS
  --seeds N [--from F]   searches N seeds (one for each case), from F on (the time of day)
  --seed S               replays one seed with its trace
  --failure NAME         only ${FAILURES.join(', ')}
  --victims NAME         only ${VICTIMS.join(', ')}`;

const TEXT = { type: 'string' } as const;
const options = { seeds: TEXT, from: TEXT, seed: TEXT, failure: TEXT, victims: TEXT };

async function main(): Promise<number> {
  const { values } = parseArgs({ options });
  const [seed, seeds] = [wholeNumber('seed', values.seed), wholeNumber('seeds', values.seeds)];
  const filters = (['failure', 'victims'] as const).filter((name) => values[name] !== undefined);
  const cases = CASES.filter((each) => filters.every((name) => each[name] === values[name]));
  const flags = filters.map((name) => ` --${name} ${values[name]}`).join('');
  if (cases.length === 0) throw new UsageError(`no case fits${flags}`);
  if (seeds === 0) throw new UsageError('--seeds is 0: that searches nothing');
  if (seed === undefined) {
    const from = wholeNumber('from', values.from) ?? Math.floor(Date.now() / 1000) * 1000;
    return search(from, seeds ?? cases.length, cases, flags);
  }
  if (seeds !== undefined) throw new UsageError('--seed and --seeds exclude each other');
  const plan = drawPlan(seed, cases);
  const { trace, violations } = await simulateGray(plan);
  const verdict = `seed ${seed}: ${violations.join('; ') || 'passed'}`;
  console.log([JSON.stringify(plan), ...trace, verdict].join('\n'));
  return violations.length === 0 ? 0 : 1;
}

async function search(
  from: number,
  seeds: number,
  cases: typeof CASES,
  flags: string,
): Promise<number> {
  const started = performance.now();
  let failed = 0;
  for (let seed = from; seed < from + seeds; seed++) {
    const plan = drawPlan(seed, cases);
    const { violations } = await simulateGray(plan);
    if (violations.length === 0) continue;
    failed++;
    console.log(`seed ${seed}, ${plan.failure} (${plan.victims}): ${violations.join('; ')}`);
    console.log(`  npm run sim:gray -- --seed ${seed}${flags}`);
  }
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  console.log(`${seeds} seeds from ${from} in ${seconds} s: ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

await runCommand(usage, main);
