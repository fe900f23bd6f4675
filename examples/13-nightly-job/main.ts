// Five processes and one nightly job, which runs once; and a process that is paused while it holds
// a lock: npm run example -- nightly-job
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';
import { freePort } from '../08-three-processes/processes.ts';
import { Worker } from './worker.ts';

const IDS = ['a', 'b', 'c', 'd', 'e'];
const NIGHT = '2026-12-18';
const BLOCK_MS = 3000;

const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
const startedMs = performance.now();
const tell = (who: string, text: string) => out.event(performance.now() - startedMs, who, text);

async function start(root: string): Promise<readonly Worker[]> {
  const ports = await Promise.all(IDS.map(freePort));
  const COXSWAIN_MEMBERS = IDS.map((id, at) => `${id}=127.0.0.1:${ports[at]}`).join();
  const COXSWAIN_SECRET = randomBytes(24).toString('hex');
  return IDS.map(
    (id) => new Worker(id, { COXSWAIN_MEMBERS, COXSWAIN_SECRET, COXSWAIN_DATA: join(root, id) }),
  );
}

/** All processes start the job at the same time, as their schedules say. */
async function runNightlyJob(workers: readonly Worker[]): Promise<void> {
  for (const each of workers) each.order({ type: 'invoices', night: NIGHT, blockMs: BLOCK_MS });
  const works = workers.map((each) => each.told('works').then(() => each));
  const { id } = await Promise.race(works);
  tell(id, `writes the invoices, and blocks its event loop for ${BLOCK_MS} ms`);
  const done = await Promise.all(workers.map((each) => each.told('done')));
  const ran = workers.filter((_, at) => done[at]?.ran);
  if (ran.length !== 1) throw new Error(`the job was done ${ran.length} times`);
  tell(ran[0]?.id ?? '', 'is done; the others have seen that, and do nothing');
  out.proved('five processes started the job, and it ran once');
}

async function pauseTheHolder(first: Worker, second: Worker): Promise<void> {
  first.order({ type: 'report' });
  const { token } = await first.told('holds');
  first.pause();
  tell(first.id, `holds the lock under token ${token}, and is paused with SIGSTOP`);
  second.order({ type: 'report' });
  tell(second.id, 'waits until that lock expires, which takes ten seconds');
  const later = await second.told('holds');
  tell(second.id, `has the lock now, under token ${later.token}`);
  const written = await second.told('wrote');
  if (written.refused !== undefined) throw new Error(`${second.id}: ${written.refused}`);
  tell(second.id, 'has written the report');
  first.goOn();
  const late = await first.told('wrote');
  const left = `${late.remainingMs} ms left by its own clocks`;
  tell(first.id, `goes on, with ${left}, and writes: ${late.refused ?? 'accepted'}`);
  if (late.refused !== 'ERR_CONDITION') throw new Error('the late write was not refused');
  if (later.token <= token) throw new Error('the token did not grow');
  out.proved('the late write of the paused process was refused');
}

const root = await mkdtemp(join(tmpdir(), 'coxswain-nightly-'));
let workers: readonly Worker[] = [];
try {
  out.title('A nightly job', 'Five processes on disk, over TCP. Each wants to do the same job.');
  out.section('Start');
  workers = await start(root);
  await Promise.all(workers.map((each) => each.told('ready')));
  tell('', 'five processes are ready');

  out.section('One job for all');
  await runNightlyJob(workers);

  out.section('A holder that does not know that it was paused');
  const [first, second] = workers;
  if (first !== undefined && second !== undefined) await pauseTheHolder(first, second);
} finally {
  await Promise.all(workers.map((each) => each.end()));
  await rm(root, { recursive: true, force: true });
}
