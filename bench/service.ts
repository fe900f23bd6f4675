// Measures three instances of an HTTP service that embed coxswain, beside the same instances in
// front of PostgreSQL and Redis. All systems run at once and take short turns, so that a drift in
// the host's speed cancels out.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { buildIn, buildsOf, rotated } from './processes/builds.ts';
import { ProcessGroup } from './processes/process-group.ts';
import { formatNumber } from './report/numbers.ts';
import { median, medianRatio } from './report/statistics.ts';
import {
  HttpLoad,
  type LoadResult,
  MAX_STALENESS_MS,
  type ServiceLoad,
} from './service/http-load.ts';
import {
  databases,
  embedded,
  POSTGRES,
  READ_LEASE_MS,
  type ServiceSystem,
} from './service/systems.ts';

interface ServiceRow {
  readonly name: string;
  /** For each system, one result for each round. */
  readonly results: readonly LoadResult[][];
}

const LOADS: Readonly<Record<string, ServiceLoad>> = {
  'writes, 64 connections': { writes: 1, connections: 64 },
  'mixed, 64 connections': { writes: 0.1, connections: 64 },
  'reads, 64 connections': { writes: 0, connections: 64 },
  'reads, 1 connection': { writes: 0, connections: 1 },
  'reads, 1 connection, not linearizable': { writes: 0, connections: 1, isStale: true },
  '500 writes a second': { writes: 1, perSecond: 500 },
  '1,000 mixed a second': { writes: 0.1, perSecond: 1000 },
};
const WARM_UPS: readonly ServiceLoad[] = [16, 2, 64, 2].map((connections, at) => ({
  writes: 0.3,
  connections,
  isStale: at === 1,
}));
const FIGURES = ['perSecond', 'p50Ms', 'p99Ms', 'readMs', 'writeMs'] as const;
const WINDOW_MS = 1000;
const SMOKE_MS = 50;

export const service: Bench = {
  name: 'service',
  async run(context: BenchContext): Promise<BenchReport> {
    const [own, ...others] = buildsOf(context.options);
    const { brief, withLeases } = context.options;
    const all = [
      ...(brief ? [] : [embedded(own, 'leases')]),
      ...[own, ...others].map((build) => embedded(build, 'default')),
      ...withLeases.map((folder) => embedded(buildIn(folder), 'leases')),
      ...(brief ? [] : databases()),
    ];
    const systems = all.filter(({ isInstalled }) => isInstalled);
    const rows = await measure(context, systems);
    const postgres = systems.findIndex(({ name }) => name === POSTGRES);
    const base = postgres >= 0 ? postgres : systems.length - 1;
    const table = {
      title: 'service: requests to three instances of an HTTP service',
      columns: [
        'load',
        'system',
        'requests/s',
        'median ms',
        'p99 ms',
        'reads: median',
        'writes: median',
      ],
      rows: rows.flatMap((row) => cellsOf(systems, base, row)),
      notes: [
        `in brackets: this figure divided by that of ${systems[base]?.name}, a median of rounds`,
        `leases: readLeaseMs is ${READ_LEASE_MS}, and reads are by lease`,
        'a write is a transfer, and a read gets one balance; mixed: a tenth are writes',
        `not linearizable: coxswain reads with maxStalenessMs ${MAX_STALENESS_MS}`,
        'each instance has 8 connections to PostgreSQL, unless PGPOOL sets another number',
        ...all.flatMap(({ isInstalled, name }) => (isInstalled ? [] : `${name} is not installed`)),
      ],
    };
    return { tables: [table], records: rows };
  },
};

async function measure(
  { options, progress }: BenchContext,
  systems: readonly ServiceSystem[],
): Promise<readonly ServiceRow[]> {
  const rows = Object.entries(LOADS).map(([name, load]) => {
    return { name, load, results: systems.map((): LoadResult[] => []) };
  });
  const root = mkdtempSync(join(tmpdir(), 'coxswain-service-'));
  const group = new ProcessGroup();
  try {
    const running = [];
    for (const [at, { start, warmUpMs }] of systems.entries()) {
      const instances = await start(group, mkdtempSync(join(root, 'system-')));
      const ports = await Promise.all(instances.map(async (it) => (await it.ready()).port ?? 0));
      running.push({ at, http: new HttpLoad(ports), warmUpMs });
    }
    for (const [lap, load] of WARM_UPS.entries()) {
      for (const { http, warmUpMs } of rotated(running, lap)) {
        await http.measure(load, options.smoke ? SMOKE_MS : warmUpMs / WARM_UPS.length);
      }
    }
    for (let round = 1; round <= options.rounds; round++) {
      progress(`service, round ${round}`);
      for (const { load, results } of rows) {
        for (const { at, http } of rotated(running, round)) {
          if (load.isStale && !systems[at]?.readsStale) continue;
          results[at]?.push(await http.measure(load, options.smoke ? SMOKE_MS : WINDOW_MS));
          group.check();
        }
      }
    }
    return rows;
  } finally {
    await group.end();
    rmSync(root, { recursive: true, force: true });
  }
}

function cellsOf(
  systems: readonly ServiceSystem[],
  base: number,
  { name, results }: ServiceRow,
): string[][] {
  return systems.flatMap((system, at) => {
    if (results[at]?.length === 0) return [];
    const figures = FIGURES.map((field) => {
      const valuesAt = (place: number) => results[place]?.flatMap((it) => it[field] ?? []) ?? [];
      const [own, other] = [valuesAt(at), valuesAt(base)];
      if (own.length === 0) return '–';
      const hasRatio = at !== base && other.length === own.length;
      return (
        formatNumber(median(own)) + (hasRatio ? ` (${medianRatio(own, other).toFixed(2)})` : '')
      );
    });
    return [[name, system.name, ...figures]];
  });
}
