// npm run sim: starts one simulator from the table in simulators.ts, or all of them in turn.
import { constants, setPriority } from 'node:os';
import { join } from 'node:path';
import { compiledPathOf } from '../compile/compile-sources.ts';
import { shareOfCommit } from '../share/shares.ts';
import { runCommand, slowdown, UsageError } from './command.ts';
import { runInTurn, runProgram } from './run-in-turn.ts';
import { nightlyRuns, type Run, smokeRuns } from './runs.ts';
import { SIMULATORS } from './simulators.ts';

const names = Object.entries(SIMULATORS).map(
  ([name, { purpose }]) => `  ${name.padEnd(19)}${purpose}`,
);

const usage = `npm run sim -- [NAME] OPTIONS   runs one simulator, by default core
npm run sim -- NAME --help      lists the options of that simulator
npm run sim -- --smoke          runs all simulators briefly, with fixed seeds
npm run sim -- --share          runs the seeds that catch mutants, and a share of the others
npm run sim -- --nightly        runs all simulators with fresh seeds; SLOWDOWN=2 halves the seeds

${names.join('\n')}`;

/** Simulations create many short-lived objects. */
const FLAGS = ['--max-semi-space-size=64'];

const usesServers = ([name]: Run): boolean => SIMULATORS[name]?.usesServers === true;

function start(run: Run): Promise<number> {
  const [name, ...args] = run;
  const source = join(import.meta.dirname, name, 'main.ts');
  if (usesServers(run))
    return runProgram('tsx', ['--tsconfig', 'tsconfig.dev.json', source, ...args]);
  // Under tsx, loading the library would take as long as a short search.
  const program = compiledPathOf(source);
  // Simulated time has no deadlines, so tests that run beside a simulation go first.
  setPriority(constants.priority.PRIORITY_LOW);
  return runProgram(process.execPath, [...FLAGS, program, ...args]);
}

function startAll(runs: readonly Run[]): Promise<number> {
  // A process cannot raise its priority again, so the runs in real time go first.
  const jobs = runs
    .toSorted((one, other) => Number(usesServers(other)) - Number(usesServers(one)))
    .map((run) => ({ command: `npm run sim -- ${run.join(' ')}`, run: () => start(run) }));
  return runInTurn(jobs, console.log);
}

async function startWithoutName(first: string, rest: readonly string[]): Promise<number> {
  if (!first.startsWith('-')) throw new UsageError(`there is no simulator ${first}`);
  if (!['--smoke', '--share', '--nightly'].includes(first)) return start(['core', first, ...rest]);
  if (rest.length > 0) throw new UsageError(`${first} takes no further arguments`);
  if (first === '--nightly') return startAll(nightlyRuns(slowdown()));
  // Only this run needs the large catalog of mutants.
  const { catchingSeeds } = await import('../mutants/catching-seeds.ts');
  return startAll(smokeRuns(catchingSeeds(), first === '--share' ? shareOfCommit() : undefined));
}

const [first = 'core', ...rest] = process.argv.slice(2);
if (Object.hasOwn(SIMULATORS, first)) process.exitCode = await start([first, ...rest]);
else await runCommand(usage, () => startWithoutName(first, rest));
