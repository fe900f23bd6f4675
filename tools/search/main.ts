// npm run tool -- search: the search for faults that no test knows. Every part runs, even if an
// earlier part has failed.
import { parseArgs } from 'node:util';
import { runCommand, slowdown } from '../sim/command.ts';
import { type Job, runInTurn, runProgram } from '../sim/run-in-turn.ts';

const usage = `npm run tool -- search
  SHARD=1/2    runs half of the test files
  SLOWDOWN=2   halves the seeds of the simulators, and the number of mutants`;

await runCommand(usage, () => {
  parseArgs({ options: {} });
  // The simulators have a low priority, and use the CPU time that the other parts leave.
  const simulators = jobOf('npm run sim -- --nightly');
  const simulations = simulators.run();
  const jobs = [
    jobOf(
      `npx vitest run --project=long --project=random --shard=${process.env['SHARD'] || '1/1'}`,
    ),
    jobOf(`npm run tool -- mutants --rotate ${4 * slowdown()} --budget ${240 * slowdown()}`),
    { ...simulators, run: () => simulations },
  ];
  return runInTurn(jobs, console.log);
});

function jobOf(command: string): Job {
  const [program = '', ...args] = command.split(' ');
  return { command, run: () => runProgram(program, args) };
}
