// npm run search: the search for faults that no test knows. Every part runs, even if an
// earlier part has failed.
import { parseArgs } from 'node:util';
import { runCommand, slowdown } from '../sim/command.ts';
import { runInTurn, runProgram } from '../sim/run-in-turn.ts';

const usage = `npm run search
  SHARD=1/2    runs half of the test files
  SLOWDOWN=2   halves the seeds of the simulators, and the number of mutants`;

await runCommand(usage, () => {
  parseArgs({ options: {} });
  const scripts = [
    ['test:long', '--', `--shard=${process.env['SHARD'] || '1/1'}`],
    ['sim', '--', '--nightly'],
    ['mutants', '--', '--rotate', `${4 * slowdown()}`, '--budget', `${240 * slowdown()}`],
  ];
  const jobs = scripts.map((args) => ({
    command: `npm run ${args.join(' ')}`,
    run: () => runProgram('npm', ['run', '-s', ...args]),
  }));
  return runInTurn(jobs, console.log);
});
