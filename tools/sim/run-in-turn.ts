// Runs long jobs one after another. A job that fails does not keep the later ones from running.
import { spawn } from 'node:child_process';
import { once } from 'node:events';

export interface Job {
  /** The command that repeats the job. */
  readonly command: string;
  /** Resolves with the exit code. */
  run(): Promise<number>;
}

/** Ends with a summary, and resolves with the exit code. */
export async function runInTurn(
  jobs: readonly Job[],
  print: (line: string) => void,
): Promise<number> {
  const summary: string[] = [];
  let failures = 0;
  for (const { command, run } of jobs) {
    print(`\n== ${command}`);
    const startedMs = performance.now();
    const hasPassed = (await run()) === 0;
    if (!hasPassed) failures++;
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(0).padStart(5);
    summary.push(`${hasPassed ? 'passed' : 'FAILED'} ${seconds} s  ${command}`);
  }
  print(['', ...summary, `${failures} of ${jobs.length} failed`].join('\n'));
  return failures === 0 ? 0 : 1;
}

/** Resolves with the program's exit code. A signal ends the program, and then this process. */
export async function runProgram(program: string, args: readonly string[]): Promise<number> {
  const child = spawn(program, args, { stdio: 'inherit' });
  const stop = (signal: NodeJS.Signals) => child.once('exit', () => process.exit(1)).kill(signal);
  process.on('SIGINT', stop).on('SIGTERM', stop);
  const [code] = await once(child, 'exit');
  process.off('SIGINT', stop).off('SIGTERM', stop);
  return code ?? 1;
}
