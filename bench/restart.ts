// Measures `openCluster` at its two ends: how soon one member takes its first write, and what
// writers notice while three members are restarted one after the other.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { findAddresses } from './processes/addresses.ts';
import { nextMessage } from './processes/next-message.ts';
import { median } from './report/statistics.ts';
import type { Cell, Table } from './report/table.ts';
import type { MemberStarted, MemberWrites } from './restart/member.ts';

interface RestartRound {
  readonly newFolderMs: number;
  readonly usedFolderMs: number;
  /** One for each process of the rolling restart. */
  readonly writers: readonly MemberWrites[];
}

const TARGET_MS = 300;

export const restart: Bench = {
  name: 'restart',
  async run({ options, progress }: BenchContext): Promise<BenchReport> {
    const rounds: RestartRound[] = [];
    for (let round = 1; round <= options.rounds; round++) {
      progress(`restart, round ${round}`);
      const [newFolderMs = 0, usedFolderMs = 0] = await withMembers('a', startTwice);
      const ids = options.smoke ? 'a' : 'abc';
      const writers = await withMembers('abc', (members) => roll(members, ids));
      rounds.push({ newFolderMs, usedFolderMs, writers });
    }
    return { tables: [firstWriteTable(rounds), rollingTable(rounds)], records: rounds };
  },
};

class MemberProcesses {
  readonly #root: string;
  readonly #list: string;
  readonly #running = new Map<string, ChildProcess>();

  constructor(root: string, list: string) {
    this.#root = root;
    this.#list = list;
  }

  start(id: string): Promise<MemberStarted> {
    const own = { COXSWAIN_ID: id, COXSWAIN_DATA: join(this.#root, id) };
    const env = { ...process.env, ...own, COXSWAIN_MEMBERS: this.#list };
    const child = fork(new URL('restart/member.ts', import.meta.url), { env });
    this.#running.set(id, child);
    return nextMessage(child);
  }

  async stop(id: string): Promise<MemberWrites> {
    const child = this.#running.get(id) as ChildProcess;
    child.send('close');
    const [writes] = await Promise.all([nextMessage<MemberWrites>(child), once(child, 'exit')]);
    return writes;
  }

  report(id: string): Promise<MemberWrites> {
    const child = this.#running.get(id) as ChildProcess;
    child.send('report');
    return nextMessage(child);
  }

  kill(): void {
    for (const child of this.#running.values()) child.kill('SIGKILL');
  }
}

async function withMembers<T>(ids: string, work: (all: MemberProcesses) => Promise<T>): Promise<T> {
  const root = await mkdtemp(join(tmpdir(), 'coxswain-restart-'));
  const list = (await findAddresses(ids.length)).map((address, at) => `${ids[at]}=${address}`);
  const members = new MemberProcesses(root, list.join());
  try {
    return await work(members);
  } finally {
    members.kill();
    await rm(root, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function startTwice(members: MemberProcesses): Promise<readonly number[]> {
  const times: number[] = [];
  for (let start = 0; start < 2; start++) {
    times.push((await members.start('a')).firstWriteMs);
    await members.stop('a');
  }
  return times;
}

/** Each member is restarted as soon as the one before it has written again. */
async function roll(members: MemberProcesses, ids: string): Promise<readonly MemberWrites[]> {
  await Promise.all([...'abc'].map((id) => members.start(id)));
  await setTimeout(200);
  const writers: MemberWrites[] = [];
  for (const id of ids) {
    writers.push(await members.stop(id));
    await members.start(id);
  }
  return [...writers, ...(await Promise.all([...'abc'].map((id) => members.report(id))))];
}

function timeCell(ms: number): Cell {
  return { text: ms.toFixed(0), tone: ms < TARGET_MS ? 'good' : 'bad' };
}

function firstWriteTable(rounds: readonly RestartRound[]): Table {
  return {
    title: 'restart: one member on disk in a new process, from openCluster to its first write',
    columns: ['folder', 'first write ms'],
    rows: [
      ['new', timeCell(median(rounds.map(({ newFolderMs }) => newFolderMs)))],
      ['used', timeCell(median(rounds.map(({ usedFolderMs }) => usedFolderMs)))],
    ],
    notes: [`to reach: ${TARGET_MS} ms`],
  };
}

function rollingTable(rounds: readonly RestartRound[]): Table {
  const all = rounds.flatMap(({ writers }) => writers);
  const failed = all.flatMap((writer) => writer.failed);
  const pauses = rounds.map(({ writers }) => Math.max(...writers.map((one) => one.longestMs)));
  const row = [
    `${all.reduce((sum, { confirmed }) => sum + confirmed, 0)}`,
    { text: `${failed.length}`, tone: failed.length === 0 ? 'good' : 'bad' } as const,
    timeCell(median(pauses)),
    timeCell(Math.max(...pauses)),
  ];
  const codes = failed.length === 0 ? [] : [`failed with: ${[...new Set(failed)].join(', ')}`];
  return {
    title: 'restart: three processes on disk, each with a writer, restarted one after the other',
    columns: ['writes', 'failed', 'longest write ms', 'in the worst round'],
    rows: [row],
    notes: [`to reach: no failed write, and none that takes ${TARGET_MS} ms`, ...codes],
  };
}
