// npm run sim: searches the seeds of the simulator, replays one, or makes a failing one smaller.
// `usage` lists the options.
import { existsSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { runCommand, UsageError, wholeNumber, wholeNumbers } from '../command.ts';
import { searchSeeds } from './search.ts';
import { replaySeed, shrinkSeed } from './single.ts';

const usage = `npm run sim -- OPTIONS
  --seeds N [--from F]       searches N seeds (200), from F on (the time of day)
  --minutes M [--from F]     searches for M minutes
  --only S,S,…               replays these seeds
  --seed S [--trace]         replays one seed; with its trace, a line of JSON an event
  --minimize S               looks for the smallest run that fails as seed S does
  --minimize S --export NAME and writes it to test/scenarios/NAME.txt
  --leases                   with any of these but --export: most calls are reads by read leases
  --canary                   with any of these: disks that forget what they confirmed`;

const options = {
  seeds: { type: 'string' },
  from: { type: 'string' },
  minutes: { type: 'string' },
  only: { type: 'string' },
  seed: { type: 'string' },
  trace: { type: 'boolean' },
  minimize: { type: 'string' },
  export: { type: 'string' },
  leases: { type: 'boolean' },
  canary: { type: 'boolean' },
} as const;

function main(): number {
  const { values } = parseArgs({ options });
  const numberOf = (name: 'seeds' | 'from' | 'minutes' | 'seed' | 'minimize') =>
    wholeNumber(name, values[name]);
  const mode = { canary: values.canary === true, leases: values.leases === true };
  for (const name of ['seeds', 'minutes'] as const) {
    if (numberOf(name) === 0) throw new UsageError(`--${name} is 0: that searches nothing`);
  }
  const seed = numberOf('seed');
  const smaller = numberOf('minimize');
  const goals = [seed, smaller, values.only, values.seeds ?? values.minutes].filter(
    (goal) => goal !== undefined,
  );
  if (goals.length > 1)
    throw new UsageError('--only, --seed, --minimize and a search exclude each other');
  if (values.from !== undefined && (seed ?? smaller ?? values.only) !== undefined) {
    throw new UsageError('--from is for a search');
  }
  if (values.trace === true && seed === undefined) throw new UsageError('--trace needs --seed');
  if (values.export !== undefined) {
    if (mode.leases) throw new UsageError('a scenario has no read leases');
    if (smaller === undefined) throw new UsageError('--export needs --minimize');
    if (!/^[a-z0-9]+(-[a-z0-9]+)*$/.test(values.export)) {
      throw new UsageError(`--export is ${values.export}; accepted: a name such as lost-vote`);
    }
    if (existsSync(`test/scenarios/${values.export}.txt`)) {
      throw new UsageError(`there is a scenario ${values.export} already`);
    }
  }
  if (values.only !== undefined) {
    const chosen = wholeNumbers('only', values.only);
    return Math.max(...chosen.map((each) => replaySeed({ seed: each, ...mode }, false)));
  }
  if (seed !== undefined) return replaySeed({ seed, ...mode }, values.trace === true);
  if (smaller !== undefined) return shrinkSeed({ seed: smaller, ...mode }, values.export);
  const minutes = numberOf('minutes');
  const seeds = numberOf('seeds') ?? (minutes === undefined ? 200 : Number.POSITIVE_INFINITY);
  const from = numberOf('from') ?? Math.floor(Date.now() / 1000) * 1000;
  if (from > Number.MAX_SAFE_INTEGER - 1e12) throw new UsageError('--from is too large');
  return searchSeeds({ from, seeds, minutes: minutes ?? Number.POSITIVE_INFINITY, ...mode });
}

await runCommand(usage, main);
