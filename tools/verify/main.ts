// npm run verify: runs the checks in checks.ts, two at a time. Prints the output of each check that
// fails, and then fails too.
import { spawn } from 'node:child_process';
import { parseArgs } from 'node:util';
import { runCommand, UsageError } from '../sim/command.ts';
import { CHECKS } from './checks.ts';
import { runAll } from './run-all.ts';
import { scriptsOf } from './scripts-of.ts';

const usage = `npm run verify -- [CHECK …] [--except CHECK]
  The checks are ${Object.keys(CHECKS).join(', ')}. By default, all of them run.`;

function run(command: string): Promise<{ readonly code: number; readonly output: string }> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, { shell: true, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    const add = (text: Buffer) => {
      output += String(text);
    };
    child.stdout.on('data', add);
    child.stderr.on('data', add);
    child.once('error', reject);
    child.once('close', (code) => resolve({ code: code ?? 1, output }));
  });
}

await runCommand(usage, async () => {
  const options = { except: { type: 'string', multiple: true } } as const;
  const { positionals: names, values } = parseArgs({ options, allowPositionals: true });
  const { except = [] } = values;
  const unknown = [...names, ...except].find((name) => !Object.hasOwn(CHECKS, name));
  if (unknown !== undefined) throw new UsageError(`there is no check ${unknown}`);
  const checks = Object.entries(CHECKS).filter(
    ([name]) => (names.length === 0 || names.includes(name)) && !except.includes(name),
  );
  return (await runAll(scriptsOf(checks, run), 2, (text) => process.stdout.write(text))) ? 0 : 1;
});
