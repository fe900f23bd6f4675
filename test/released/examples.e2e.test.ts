// The examples of the last release run against today's build. Each checks its own results.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, test } from 'vitest';
import { adviceFor } from '../../examples/25-deployment/local-deployment.ts';
import { unpackExamples } from '../../tools/verify/released-examples.ts';

const folder = unpackExamples();
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const ARGUMENTS = { '15-databases': ['--sqlite'] };
const MISSING = { '25-deployment': adviceFor('nginx', 'openssl', 'prometheus') };
/** These examples serve until they are interrupted. */
const SERVERS = ['16-inspector', '25-deployment'];

test.concurrent.for(readdirSync(join(folder, 'examples')).filter((name) => /^\d+-/.test(name)))(
  'the example %s of the last release still runs',
  async (name, { expect, onTestFinished, skip }) => {
    skip(MISSING[name] !== undefined, MISSING[name]);
    const args = ['--import', 'tsx', `examples/${name}/main.ts`, ...(ARGUMENTS[name] ?? [])];
    const child = spawn(process.execPath, args, {
      cwd: folder,
      env: { ...process.env, PORT: '0' },
    });
    onTestFinished(() => void child.kill());
    let output = '';
    const collect = (text) => {
      output += text;
      if (SERVERS.includes(name) && !child.killed && /Ctrl.C/.test(output)) child.kill('SIGINT');
    };
    child.stdout.on('data', collect);
    child.stderr.on('data', collect);
    const [code, signal] = await once(child, 'close');
    // A server may get the signal before it has added its listener.
    expect(code ?? signal, output).toBeOneOf([0, 'SIGINT']);
  },
);
