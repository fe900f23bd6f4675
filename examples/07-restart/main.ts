// Kills a cluster on disk again and again, and shows that it loses nothing:
// npm run example -- restart
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';
import type { Said } from './members.ts';

const KILLS = 5;
const LIFE_MS = 700;
/** More than are written between two kills: each life has its own numbers. */
const NUMBERS = 1_000_000;

const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
const root = await mkdtemp(join(tmpdir(), 'coxswain-restart-'));
const program = fileURLToPath(new URL('members.ts', import.meta.url));
const confirmed: number[] = [];
const startedMs = performance.now();

/** Runs the members; `heard` is told all that they say. */
function start(task: 'write' | 'read', from: number, heard: (said: Said) => void) {
  const child = fork(program, [root, task, `${from}`]);
  child.on('message', (said) => heard(said as Said));
  return child;
}

async function live(round: number): Promise<void> {
  const before = confirmed.length;
  let ready = () => {};
  const isReady = new Promise<void>((resolve) => {
    ready = resolve;
  });
  const child = start('write', round * NUMBERS, (said) => {
    if (said.type === 'confirmed') confirmed.push(said.number);
    if (said.type !== 'ready') return;
    const { entries, startMs } = said;
    const text = `three members are up after ${Math.round(startMs)} ms, with ${entries} entries`;
    out.event(performance.now() - startedMs, '', text);
    ready();
  });
  const ended = once(child, 'close');
  await Promise.race([isReady, ended.then(() => Promise.reject(new Error('they ended')))]);
  await setTimeout(LIFE_MS);
  child.kill('SIGKILL');
  await ended;
  const count = confirmed.length - before;
  out.event(performance.now() - startedMs, '', `killed, with ${count} numbers confirmed`);
}

async function readAll(): Promise<readonly (readonly number[])[]> {
  let journals: readonly (readonly number[])[] = [];
  const child = start('read', 0, (said) => {
    if (said.type === 'has') ({ journals } = said);
  });
  await once(child, 'close');
  return journals;
}

try {
  out.title('Restart', `Three members on disk, 16 clients, and SIGKILL ${KILLS} times.`);
  out.section('Write, be killed, start again');
  for (let round = 0; round < KILLS; round++) await live(round);

  out.section('What is left?');
  const [journal = [], ...others] = await readAll();
  const found = new Set(journal);
  const lost = confirmed.filter((number) => !found.has(number));
  if (lost.length > 0) throw new Error(`${lost.length} confirmed numbers are lost`);
  if (found.size !== journal.length) throw new Error('a number is there twice');
  const isSame = others.every((each) => `${each}` === `${journal}`);
  if (!isSame || others.length !== 2) throw new Error('the members differ');
  out.proved(`all ${confirmed.length} confirmed numbers are there, each once`);
  out.proved(`${journal.length - confirmed.length} more, of which nobody was told in time`);
  out.proved('the three members are equal');
} finally {
  await rm(root, { recursive: true, force: true });
}
