// Runs `npx coxswain` inside the test's process.
import { Readable } from 'node:stream';
import { runCli } from '../../src/cli/run.ts';

export function start(
  args,
  {
    env = {},
    stdin = Buffer.alloc(0),
    isInteractive = false,
    progress = (_text) => undefined,
  } = {},
) {
  const stop = new AbortController();
  const chunks: Buffer[] = [];
  let complaint = '';
  const out = () => Buffer.concat(chunks).toString();
  const ended = runCli(args, {
    print: async (output) => void chunks.push(Buffer.from(output)),
    complain: async (text) => {
      complaint += text;
    },
    stdin: () => Readable.from(Buffer.isBuffer(stdin) ? [stdin] : stdin),
    env,
    isInteractive,
    progress,
    catchSignals: () => stop.signal,
  }).then((code) => ({ code, out: out(), bytes: Buffer.concat(chunks), complaint }));
  return { ended, out, interrupt: () => stop.abort() };
}
