// Runs a simulation from `.compiled`: tsx tools/compile/main.ts FILE [ARGUMENTS]
// Under tsx itself, loading the library would take as long as a short search.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import { resolve } from 'node:path';
import { compiledPathOf } from './compile-sources.ts';

/** Simulations create many short-lived objects. */
const FLAGS = ['--max-semi-space-size=64'];

const [source = '', ...args] = process.argv.slice(2);
const program = compiledPathOf(resolve(source));
// Simulated time has no deadlines, so tests that run beside a simulation go first.
setPriority(constants.priority.PRIORITY_LOW);
const child = spawn(process.execPath, [...FLAGS, program, ...args], { stdio: 'inherit' });
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal));
const [code] = await once(child, 'exit');
process.exitCode = code ?? 1;
