#!/usr/bin/env node
// The program behind `npx coxswain`.
import { once } from 'node:events';
import { COMMANDS, runCli } from './run.ts';

/** The time that output gets before a process with leftover timers or sockets is ended. */
const EXIT_MS = 500;

let hasProgress = false;

function progress(text: string): void {
  if (!process.stderr.isTTY || (text === '' && !hasProgress)) return;
  process.stderr.write(`\r${text}\x1b[K`);
  hasProgress = text !== '';
}

const to =
  (stream: NodeJS.WriteStream) =>
  async (output: string | Uint8Array): Promise<void> => {
    progress('');
    if (!stream.write(output)) await once(stream, 'drain').catch(() => undefined);
  };

/** The handlers stay: a terminal and `npx` each pass on the same Ctrl+C. */
function catchSignals(): AbortSignal {
  const stop = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => stop.abort());
  return stop.signal;
}

// A reader such as `head` may close the pipe early. That is no error.
process.stdout.on('error', ({ code, message }: NodeJS.ErrnoException) => {
  if (code === 'EPIPE') process.exit();
  process.stderr.write(`the output could not be written: ${message}\n`);
  process.exit(2);
});
// Nothing is left to report this to. The exit code still tells what has happened.
process.stderr.on('error', () => undefined);

if (process.argv[2] === 'example') {
  // The example is a program of its own, which the build puts into a directory of that name.
  const [name] = process.argv.splice(2, 1);
  const path = `../${name}/main.js`;
  await import(path);
} else {
  process.exitCode = await runCli(process.argv.slice(2), {
    print: to(process.stdout),
    complain: to(process.stderr),
    stdin: () => process.stdin,
    env: process.env,
    ownsProcess: true,
    isInteractive: process.stdout.isTTY === true,
    progress,
    catchSignals,
  });
}
if (COMMANDS.get(process.argv[2] ?? '')?.isFinal) setTimeout(() => process.exit(), EXIT_MS).unref();
