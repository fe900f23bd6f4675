// Measures three processes whose state is a SQLite file that is larger than their heaps: memory,
// disk, the processor time of a restart, and a new member that catches up under load.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { Member } from 'coxswain';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { HEAP_FLAGS, LedgerProcesses } from './on-disk/ledger-processes.ts';
import type { LedgerReport } from './on-disk/member.ts';
import { findAddresses } from './processes/addresses.ts';
import { compileScript } from './processes/compile-script.ts';
import { median } from './report/statistics.ts';
import type { Cell, Table } from './report/table.ts';

const MB = 1e6;
const TARGET = { memoryBytes: 250 * MB, diskRatio: 1.5, restartRatio: 2 };
/** One such transfer fills a page of the database. */
const FILLING = { type: 'load', callers: 64, memoBytes: 3900 } as const;
const STEADY = { type: 'load', callers: 16, memoBytes: 100 } as const;
const SAMPLE_MS = 100;

interface SizeRow {
  readonly databaseBytes: number;
  /** The most that any member has taken while the database grew to this size. */
  readonly diskBytes: number;
  readonly peakBytes: number;
  readonly restartsMs: readonly number[];
}

interface CatchUp {
  readonly seconds: number;
  readonly transfers: number;
  readonly elections: number;
  /** For the leader, and for the new member. */
  readonly sides: readonly CatchUpSide[];
}

interface CatchUpSide extends Pick<LedgerReport, 'pauseMs' | 'peakBytes'> {
  readonly peakDiskRatio: number;
  readonly laterDiskRatio: number;
}

export const onDisk: Bench = {
  name: 'on-disk',
  async run({ options, progress }: BenchContext): Promise<BenchReport> {
    const bytes = (options.megabytes ?? (options.smoke ? 10 : 2000)) * MB;
    const root = await mkdtemp(join(tmpdir(), 'coxswain-on-disk-'));
    const members = (await findAddresses(4)).map((address, at) => ({ id: `m${at}`, address }));
    const script = await compileScript(new URL('on-disk/member.ts', import.meta.url), root);
    const run = new LedgerRun(new LedgerProcesses(root, script, members.slice(0, 3)), members);
    try {
      await run.begin();
      const sizes: SizeRow[] = [];
      for (const size of [bytes / 10, bytes]) {
        progress(`on-disk, ${size / MB} MB`);
        sizes.push(await run.measureAt(size, options.smoke ? 1 : 2 * options.rounds + 1));
      }
      progress('on-disk, a new member');
      const catchUp = await run.replaceFollower();
      await run.checkBalances();
      return { tables: [sizesTable(sizes), catchUpTable(catchUp)], records: [...sizes, catchUp] };
    } finally {
      await run.end();
      await rm(root, { recursive: true, force: true, maxRetries: 5 });
    }
  },
};

class LedgerRun {
  readonly #all: LedgerProcesses;
  readonly #members: readonly Member[];
  /** The last reports of the processes that were killed. */
  readonly #ended: LedgerReport[] = [];

  constructor(all: LedgerProcesses, members: readonly Member[]) {
    this.#all = all;
    this.#members = members;
  }

  async begin(): Promise<void> {
    await Promise.all(this.#members.slice(0, 3).map((member) => this.#all.start(member)));
  }

  async measureAt(bytes: number, restarts: number): Promise<SizeRow> {
    const all = this.#all;
    const leader = await all.leader();
    let diskBytes = 0;
    await all.order(leader, FILLING);
    do {
      await setTimeout(SAMPLE_MS);
      diskBytes = Math.max(diskBytes, ...all.ids.map((id) => all.bytesOf(id).all));
    } while (all.bytesOf(leader).database < bytes);
    await all.order(leader, { type: 'rest' });
    const databaseBytes = all.bytesOf(leader).database;
    const restartsMs: number[] = [];
    while (restartsMs.length < restarts) restartsMs.push(await this.#restart());
    const reports = [...this.#ended, ...(await all.orderAll({ type: 'read' }))];
    const peakBytes = Math.max(...reports.map((report) => report.peakBytes));
    return { databaseBytes, diskBytes, peakBytes, restartsMs };
  }

  async replaceFollower(): Promise<CatchUp> {
    const all = this.#all;
    const { follower, leader } = await this.#roles();
    const added = this.#members[3] as Member;
    await all.order(leader, { type: 'remove', id: follower.id });
    await this.#kill(follower.id);
    all.erase(follower.id);
    await all.start(added);
    const ids = [leader, added.id];
    const ratioOf = (id: string) => all.bytesOf(id).all / all.bytesOf(leader).database;
    let peaks = ids.map(ratioOf);
    const sampling = setInterval(() => {
      peaks = ids.map((id, at) => Math.max(peaks[at] ?? 0, ratioOf(id)));
    }, SAMPLE_MS).unref();
    const before = await all.order(leader, STEADY);
    const startMs = performance.now();
    await all.order(leader, { type: 'add', member: added });
    await all.order(added.id, { type: 'read' });
    const seconds = (performance.now() - startMs) / 1000;
    const { confirmed } = await all.order(leader, { type: 'rest' });
    await setTimeout(2000);
    clearInterval(sampling);
    const reports = await Promise.all(ids.map((id) => all.order(id, { type: 'report' })));
    const sides = reports.map(({ pauseMs, peakBytes }, at) => {
      const ratios = { peakDiskRatio: peaks[at] ?? 0, laterDiskRatio: ratioOf(ids[at] ?? '') };
      return { pauseMs, peakBytes, ...ratios };
    });
    const elections = Math.max(...reports.map(({ term }) => term)) - before.term;
    return { seconds, transfers: confirmed - before.confirmed, elections, sides };
  }

  /** Throws unless every member has every confirmed transfer. */
  async checkBalances(): Promise<void> {
    const reports = await this.#all.orderAll({ type: 'read' });
    const sum = (name: 'confirmed' | 'failed') =>
      [...this.#ended, ...reports].reduce((total, report) => total + report[name], 0);
    for (const { balance = 0 } of reports) {
      if (balance >= sum('confirmed') && balance <= sum('confirmed') + sum('failed')) continue;
      throw new Error(`a member has ${balance} of ${sum('confirmed')} confirmed transfers`);
    }
  }

  async end(): Promise<void> {
    await Promise.all(this.#all.ids.map((id) => this.#all.kill(id)));
  }

  /** Kills a follower under load. Returns the processor time of its start, after the load. */
  async #restart(): Promise<number> {
    const all = this.#all;
    const { follower, leader } = await this.#roles();
    await all.order(leader, STEADY);
    await setTimeout(500);
    await this.#kill(follower.id);
    await all.order(leader, { type: 'rest' });
    const { cpuMs } = await all.start(follower);
    await all.order(follower.id, { type: 'read' });
    return cpuMs;
  }

  async #kill(id: string): Promise<void> {
    this.#ended.push(await this.#all.order(id, { type: 'report' }));
    await this.#all.kill(id);
  }

  async #roles(): Promise<{ readonly leader: string; readonly follower: Member }> {
    const leader = await this.#all.leader();
    return { leader, follower: this.#members.find(({ id }) => id !== leader) as Member };
  }
}

function cell(value: number, digits: number, isGood: boolean): Cell {
  return { text: value.toFixed(digits), tone: isGood ? 'good' : 'bad' };
}

function memoryCell(bytes: number): Cell {
  return cell(bytes / MB, 0, bytes < TARGET.memoryBytes);
}

function sizesTable(sizes: readonly SizeRow[]): Table {
  const firstMs = median(sizes[0]?.restartsMs ?? []);
  const rows = sizes.map(({ databaseBytes, diskBytes, peakBytes, restartsMs }) => {
    const [disk, restart] = [diskBytes / databaseBytes, median(restartsMs) / firstMs];
    return [
      (databaseBytes / MB).toFixed(0),
      memoryCell(peakBytes),
      (diskBytes / MB).toFixed(0),
      cell(disk, 2, disk < TARGET.diskRatio),
      median(restartsMs).toFixed(0),
      cell(restart, 2, restart <= TARGET.restartRatio),
    ];
  });
  return {
    title: `on-disk: three processes with SQLite, and ${HEAP_FLAGS.join(' ')}`,
    columns: [
      'database MB',
      'peak memory MB',
      'peak disk MB',
      '× database',
      'restart CPU ms',
      '× first',
    ],
    rows,
    notes: ['to reach with 2,000 MB: under 250 MB, under 1.5 × the database, at most 2 × first'],
  };
}

function catchUpTable({ elections, seconds, sides, transfers }: CatchUp): Table {
  const rows = sides.map(({ laterDiskRatio, pauseMs, peakBytes, peakDiskRatio }, at) => [
    at === 0 ? 'leader' : 'new',
    cell(elections, 0, elections === 0),
    memoryCell(peakBytes),
    pauseMs.toFixed(0),
    peakDiskRatio.toFixed(2),
    cell(laterDiskRatio, 2, laterDiskRatio < TARGET.diskRatio),
  ]);
  return {
    title: 'on-disk: a new member catches up under load',
    columns: [
      'member',
      'elections',
      'peak memory MB',
      'longest pause ms',
      'peak disk ×',
      'later ×',
    ],
    rows,
    notes: [
      `it took ${seconds.toFixed(0)} s, in which ${transfers} transfers were confirmed`,
      'to reach: no election, and under 250 MB',
    ],
  };
}
