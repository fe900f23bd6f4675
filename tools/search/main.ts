// npm run tool -- search: the search for faults that no test knows. Every part runs, even if an
// earlier part has failed.
import { parseArgs } from 'node:util';
import { runCommand, slowdown } from '../sim/command.ts';
import { runInTurn, runProgram } from '../sim/run-in-turn.ts';

const usage = `npm run tool -- search
  SHARD=1/2    runs half of the test files
  SLOWDOWN=2   halves the seeds of the simulators, and the number of mutants`;

await runCommand(usage, () => {
  parseArgs({ options: {} });
  const commands = [
    'npm run sim -- --nightly',
    `npx vitest run --project=long --project=random --shard=${process.env['SHARD'] || '1/1'}`,
    `npm run tool -- mutants --rotate ${4 * slowdown()} --budget ${240 * slowdown()}`,
  ];
  const jobs = commands.map((command) => {
    const [program = '', ...args] = command.split(' ');
    return { command, run: () => runProgram(program, args) };
  });
  return runInTurn(jobs, console.log);
});
