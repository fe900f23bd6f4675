// npm run verify: every script of package.json that is named verify:…, two at a time. Prints what
// each one says when it is over, and fails if any of them fails.
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { checksOf } from './checks-of.ts';
import { runAll } from './run-all.ts';

function run(name: string): Promise<{ readonly code: number; readonly output: string }> {
  return new Promise((resolve, reject) => {
    const args = ['run', '--silent', '--ignore-scripts', name];
    const child = spawn('npm', args, { stdio: ['ignore', 'pipe', 'pipe'] });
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

const { scripts }: { readonly scripts: Readonly<Record<string, string>> } = JSON.parse(
  readFileSync('package.json', 'utf8'),
);
const all = checksOf(scripts, run);
process.exitCode = (await runAll(all, 2, (text) => process.stdout.write(text))) ? 0 : 1;
