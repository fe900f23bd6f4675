// Measures locks through the client of three processes on disk, beside redlock on one Redis and
// etcd3 on three etcd, where this machine has them.
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { type LockLoad, type LockResult, measureLocks } from './locks/lock-load.ts';
import {
  type LockSystem,
  peers,
  type StartLocks,
  startCoxswain,
  startEtcd,
  startRedlock,
} from './locks/lock-systems.ts';
import { ProcessGroup } from './processes/process-group.ts';
import { formatNumber, formatRate } from './report/numbers.ts';
import { median } from './report/statistics.ts';
import type { Table } from './report/table.ts';

interface Contender {
  readonly name: string;
  readonly start: StartLocks;
  /** The server and the client that it needs. */
  readonly needs?: readonly [program: string, client: string];
}

interface Row {
  readonly name: string;
  readonly load: LockLoad;
  readonly results: LockResult[];
}

type LockCallers = Pick<LockLoad, 'clients' | 'isShared'>;

const CONTENDERS: readonly Contender[] = [
  { name: 'coxswain', start: startCoxswain },
  { name: 'redlock, one Redis', start: startRedlock, needs: ['redis-server', 'redlock'] },
  { name: 'etcd3, three etcd', start: startEtcd, needs: ['etcd', 'etcd3'] },
];
const WINDOWS = 3;
/** A single caller reaches its rate only after thousands of calls. */
const WARM_UP = [
  { clients: 64, isShared: false, windows: 2 },
  { clients: 1, isShared: false, windows: 8 },
] as const;
const LOADS = [
  { clients: 1, isShared: false },
  { clients: 64, isShared: false },
  { clients: 8, isShared: true },
] as const;

export const locks: Bench = {
  name: 'locks',
  async run({ options, progress }: BenchContext): Promise<BenchReport> {
    const { rounds, smoke } = options;
    const windowMs = smoke ? 50 : 2000;
    const missing: string[] = [];
    const rows: Row[] = [];
    for (const contender of CONTENDERS) {
      const why = smoke && contender.needs ? 'this is a smoke run' : await whyNot(contender);
      if (why !== undefined) missing.push(`without ${contender.name}: ${why}`);
    }
    const present = CONTENDERS.filter(({ name }) => {
      return !missing.some((text) => text.startsWith(`without ${name}:`));
    });
    for (const load of LOADS) {
      for (const { name } of present) rows.push({ name, load: { ...load, windowMs }, results: [] });
    }
    for (let round = 0; round < rounds; round++) {
      progress(`locks, round ${round + 1}`);
      await measure(present, rows, smoke ? 1 : WINDOWS);
      present.reverse();
    }
    return { tables: LOADS.map((load) => tableOf(load, rows, missing)), records: rows };
  },
};

/**
 * All loads of a round share the processes, which are new in each round. The systems take turns,
 * because the speed of a shared machine changes within a minute.
 */
async function measure(
  contenders: readonly Contender[],
  rows: readonly Row[],
  windows: number,
): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'coxswain-locks-'));
  const group = new ProcessGroup();
  const systems = new Map<string, LockSystem>();
  try {
    for (const { name, start } of contenders) {
      const system = await start(group, mkdtempSync(join(root, 'data')));
      systems.set(name, system);
      for (const load of WARM_UP) {
        await measureLocks(system, {
          ...load,
          windowMs: load.windows * (rows[0]?.load.windowMs ?? 0),
        });
      }
    }
    for (let window = 0; window < windows; window++) {
      for (const load of LOADS) {
        for (const [name, system] of systems) {
          const row = rows.find((one) => one.name === name && isSameLoad(one.load, load)) as Row;
          row.results.push(await measureLocks(system, row.load));
        }
      }
    }
    for (const system of systems.values()) await system.close();
  } finally {
    await group.end();
    rmSync(root, { recursive: true, force: true });
  }
}

function isSameLoad(a: LockCallers, b: LockCallers): boolean {
  return a.clients === b.clients && a.isShared === b.isShared;
}

async function whyNot({ needs }: Contender): Promise<string | undefined> {
  if (needs === undefined) return undefined;
  const [program, client] = needs;
  try {
    peers.resolve(client);
  } catch {
    return `${client} is not installed: npm ci --prefix bench/peers/locks`;
  }
  try {
    await promisify(execFile)(program, ['--version']);
    return undefined;
  } catch {
    return `there is no '${program}' on PATH`;
  }
}

function tableOf(
  { clients, isShared }: (typeof LOADS)[number],
  rows: readonly Row[],
  missing: readonly string[],
): Table {
  const own = rows.filter(({ load }) => isSameLoad(load, { clients, isShared }));
  const of = ({ results }: Row, pick: (result: LockResult) => number) => median(results.map(pick));
  const title = isShared
    ? `locks: ${clients} clients want the same one`
    : `locks: ${clients} ${clients === 1 ? 'client' : 'clients'}, each with its own`;
  return {
    title,
    columns: ['system', 'locks/s', 'hand-over ms', 'hand-overs/s', 'longest wait ms'],
    rows: own.map((row) => [
      row.name,
      formatRate(of(row, ({ perSecond }) => perSecond)),
      isShared ? formatNumber(of(row, ({ handOverMs }) => handOverMs)) : '-',
      isShared ? formatRate(of(row, (all) => (all.handOvers * 1000) / row.load.windowMs)) : '-',
      formatNumber(Math.max(...row.results.map(({ longestWaitMs }) => longestWaitMs))),
    ]),
    notes: [
      'a lock is taken and released; each system is asked by its client, and all write to disk',
      ...missing,
    ],
  };
}
