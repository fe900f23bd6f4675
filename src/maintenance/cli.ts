#!/usr/bin/env node
// The program behind `npx coxswain`.
import { once } from 'node:events';
import { type Print, runCommandLine } from './command-line.ts';

const to =
  (stream: NodeJS.WriteStream): Print =>
  async (text) => {
    if (!stream.write(text)) await once(stream, 'drain').catch(() => undefined);
  };

// A reader such as `head` may close the pipe early. That is no error.
process.stdout.on('error', ({ code, message }: NodeJS.ErrnoException) => {
  if (code === 'EPIPE') process.exit();
  process.stderr.write(`the output could not be written: ${message}\n`);
  process.exit(2);
});
// Nothing is left to report this to. The exit code still tells what has happened.
process.stderr.on('error', () => undefined);

process.exitCode = await runCommandLine(
  process.argv.slice(2),
  to(process.stdout),
  to(process.stderr),
);
