// One row of the store bench: every log gets the same batches in turn, and each batch is durable
// before the next. So all have the same disk, busy or not.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LogEntry } from 'coxswain';
import { median } from '../report/statistics.ts';
import { Latencies } from './latencies.ts';
import { type BenchLog, openers } from './logs.ts';
import type { LogResult, LogWay, StoreResult, StoreSpec } from './row-types.ts';

const BODY = new Uint8Array(100).fill(7);
const MAX_READ = 100_000;
const READ_ROUNDS = 5;

interface Measured {
  readonly log: BenchLog;
  readonly writes: Latencies;
  readonly reads: number[];
  cpuUs: number;
}

export async function measureStore(spec: StoreSpec): Promise<StoreResult> {
  const root = mkdtempSync(join(tmpdir(), 'coxswain-store-'));
  const all = new Map<LogWay, Measured>();
  try {
    for (const way of Object.keys(openers) as LogWay[]) {
      const folder = join(root, way);
      mkdirSync(folder);
      const log = await openers[way](folder);
      all.set(way, { log, writes: new Latencies(), reads: [], cpuUs: 0 });
    }
    return await measure([...all], spec);
  } finally {
    for (const { log } of all.values()) await log.close();
    rmSync(root, { recursive: true });
  }
}

async function measure(all: readonly (readonly [LogWay, Measured])[], spec: StoreSpec) {
  const logs = all.map(([, each]) => each);
  const warm = await writeFor(logs, 1, spec.batch, spec.warmMs);
  for (const each of logs) {
    each.writes.clear();
    each.cpuUs = 0;
  }
  const count = await writeFor(logs, 1 + warm, spec.batch, spec.windowMs);
  await readBack(logs, Math.min(warm + count, MAX_READ));
  const results = all.map(([way, { cpuUs, reads, writes }]): [LogWay, LogResult] => {
    const times = { p10Ms: writes.at(0.1), p50Ms: writes.at(0.5), p99Ms: writes.at(0.99) };
    const perSecond = (spec.batch / times.p10Ms) * 1000;
    return [way, { ...times, perSecond, cpuUs: cpuUs / count, readPerSecond: median(reads) }];
  });
  return Object.fromEntries(results) as StoreResult;
}

async function writeFor(logs: readonly Measured[], from: number, batch: number, windowMs: number) {
  const endMs = performance.now() + windowMs;
  let count = 0;
  do {
    const entries = entriesFrom(from + count, batch);
    for (const each of shuffled(logs)) await write(each, entries);
    count += batch;
  } while (performance.now() < endMs);
  return count;
}

/** Work that one log leaves to the disk must not always slow down the same other one. */
function shuffled<T>(all: readonly T[]): readonly T[] {
  const drawn = all.map((each) => ({ each, at: Math.random() }));
  return drawn.sort((one, other) => one.at - other.at).map(({ each }) => each);
}

async function write(each: Measured, entries: readonly LogEntry[]): Promise<void> {
  const cpu = process.cpuUsage();
  const startMs = performance.now();
  await each.log.write(entries);
  each.writes.record(performance.now() - startMs);
  const { system, user } = process.cpuUsage(cpu);
  each.cpuUs += system + user;
}

async function readBack(logs: readonly Measured[], count: number): Promise<void> {
  for (let round = 0; round < READ_ROUNDS; round++) {
    for (const { log, reads } of logs) {
      const startMs = performance.now();
      const read = await log.readBack(count);
      reads.push((read / (performance.now() - startMs)) * 1000);
    }
  }
}

function entriesFrom(from: number, count: number): readonly LogEntry[] {
  const timeMs = Date.now();
  return Array.from({ length: count }, (_, at) => {
    return { index: from + at, term: 1, timeMs, kind: 'command', body: BODY };
  });
}
