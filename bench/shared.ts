// Measures what the writers in four processes on one folder notice of a reload of all four, and of
// `kill -9` of the one that runs the member.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { findAddresses } from './processes/addresses.ts';
import { compileScript } from './processes/compile-script.ts';
import { nextMessage } from './processes/next-message.ts';
import { median } from './report/statistics.ts';
import type { Cell, Table } from './report/table.ts';
import type { SharedOrder, SharedWrites } from './shared/process.ts';

type SharedRound = Readonly<Record<keyof typeof EVENTS, readonly SharedWrites[]>>;

const EVENTS = {
  quiet: { name: 'none, for a second', targetMs: 1000 },
  reload: { name: 'reload of all', targetMs: 1000 },
  kill: { name: 'kill -9 of the holder', targetMs: 2000 },
} as const;

export const shared: Bench = {
  name: 'shared',
  async run({ options, progress }: BenchContext): Promise<BenchReport> {
    const [processes, keys] = options.smoke ? [2, 100] : [4, options.keys?.[0] ?? 10_000];
    const rounds: SharedRound[] = [];
    for (let round = 1; round <= options.rounds; round++) {
      progress(`shared, round ${round}`);
      const root = await mkdtemp(join(tmpdir(), 'coxswain-shared-'));
      const script = await compileScript(new URL('shared/process.ts', import.meta.url), root);
      const members = `a=${(await findAddresses(1)).join()}`;
      const folder = new SharingProcesses(script, join(root, 'data'), members);
      try {
        rounds.push(await measure(folder, processes, keys));
      } finally {
        await Promise.all(folder.running.map((child) => folder.kill(child)));
        await rm(root, { recursive: true, force: true, maxRetries: 5 });
      }
    }
    return { tables: [tableOf(rounds, processes, keys)], records: rounds };
  },
};

class SharingProcesses {
  running: readonly ChildProcess[] = [];
  readonly #script: string;
  readonly #env: NodeJS.ProcessEnv;

  constructor(script: string, data: string, members: string) {
    this.#script = script;
    const own = { COXSWAIN_SHARED: 'true', COXSWAIN_DATA: data, COXSWAIN_MEMBERS: members };
    this.#env = { ...process.env, ...own };
  }

  async start(): Promise<ChildProcess> {
    const child = fork(this.#script, { env: this.#env, execArgv: [] });
    this.running = [...this.running, child];
    await nextMessage(child);
    return child;
  }

  async close(child: ChildProcess): Promise<SharedWrites> {
    const [writes] = await Promise.all([ask(child, 'close'), once(child, 'exit')]);
    this.running = this.running.filter((other) => other !== child);
    return writes;
  }

  async kill(child: ChildProcess): Promise<void> {
    this.running = this.running.filter((other) => other !== child);
    if (child.kill('SIGKILL')) await once(child, 'exit');
  }

  askAll(order: SharedOrder): Promise<readonly SharedWrites[]> {
    return Promise.all(this.running.map((child) => ask(child, order)));
  }
}

function ask(child: ChildProcess, order: SharedOrder): Promise<SharedWrites> {
  child.send(order);
  return nextMessage(child);
}

async function measure(
  folder: SharingProcesses,
  count: number,
  fill: number,
): Promise<SharedRound> {
  await ask(await folder.start(), { fill });
  while (folder.running.length < count) await folder.start();
  await folder.askAll('write');
  await setTimeout(1000);
  const quiet = await folder.askAll('report');
  // As with pm2, each new process starts before an old one is stopped.
  const closed: SharedWrites[] = [];
  for (const old of folder.running) {
    closed.push(await ask(await folder.start(), 'write'), await folder.close(old));
  }
  await setTimeout(200);
  const reloaded = await folder.askAll('report');
  const holder = folder.running[reloaded.findIndex(({ isHolder }) => isHolder)];
  if (holder === undefined) throw new Error('no process runs the member');
  await folder.kill(holder);
  await setTimeout(200);
  return { quiet, reload: [...closed, ...reloaded], kill: await folder.askAll('report') };
}

function tableOf(rounds: readonly SharedRound[], processes: number, keys: number): Table {
  const zero = (count: number): Cell => ({ text: `${count}`, tone: count === 0 ? 'good' : 'bad' });
  const rows = Object.entries(EVENTS).map(([event, { name, targetMs }]) => {
    const byRound = rounds.map((round) => round[event as keyof SharedRound]);
    const sum = (of: (writes: SharedWrites) => number) =>
      byRound.flat().reduce((total, writes) => total + of(writes), 0);
    const pauses = byRound.map((all) => Math.max(...all.map(({ longestMs }) => longestMs)));
    const time = (ms: number): Cell => ({
      text: ms.toFixed(0),
      tone: ms < targetMs ? 'good' : 'bad',
    });
    const counts = [zero(sum(({ failed }) => failed.length)), zero(sum(({ twice }) => twice))];
    const times = [time(median(pauses)), time(Math.max(...pauses))];
    return [name, `${sum(({ confirmed }) => confirmed)}`, ...counts, ...times];
  });
  const codes = new Set(
    rounds
      .flatMap(Object.values)
      .flat()
      .flatMap(({ failed }) => failed),
  );
  return {
    title: `shared: ${processes} processes on one folder of ${keys} keys, each with a writer`,
    columns: [
      'event',
      'writes',
      'failed',
      'applied twice',
      'longest write ms',
      'in the worst round',
    ],
    rows,
    notes: [
      'to reach: none failed or applied twice; under 1000 ms in a reload, 2000 ms after kill -9',
      ...(codes.size === 0 ? [] : [`failed with: ${[...codes].join(', ')}`]),
    ],
  };
}
