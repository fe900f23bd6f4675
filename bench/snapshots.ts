// Measures three nodes in one process, without a disk: what snapshots cost the commands that go on
// meanwhile, depending on how often they are taken and how large the state is. Also counts the
// bytes of an incremental snapshot of keys.
import { createMemoryCluster } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { formatNumber, formatRate, formatRatio } from './report/numbers.ts';
import { median, medianRatio } from './report/statistics.ts';
import type { Cell, Table } from './report/table.ts';
import type { ClosedSpec, LoadResult, SnapshotLoad } from './rows/row-types.ts';

const IN_FLIGHT = 256;
const MIB = 1024 * 1024;
const TO_REACH = 0.8;
const VALUE_BYTES = 100;
const BATCH = 1000;
const MAX_SHARE = 0.05;

/** The others are compared with the first one. */
const LOADS: readonly SnapshotLoad[] = [
  { everyEntries: 'never', stateBytes: 0 },
  { everyEntries: 100_000, stateBytes: MIB },
  { everyEntries: 100_000, stateBytes: 16 * MIB },
  { everyEntries: 20_000, stateBytes: MIB },
];

interface Row {
  readonly load: SnapshotLoad;
  readonly spec: ClosedSpec;
  readonly results: LoadResult[];
}

interface Sizes {
  readonly keys: number;
  readonly wholeBytes: number;
  readonly changedBytes: number;
}

export const snapshots: Bench = {
  name: 'snapshots',
  async run({ options, progress, runner }: BenchContext): Promise<BenchReport> {
    const rows = LOADS.map(
      (load): Row => ({ load, spec: specOf(load, options.smoke), results: [] }),
    );
    for (let round = 0; round < options.rounds; round++) {
      for (const { load, results, spec } of round % 2 === 0 ? rows : [...rows].reverse()) {
        progress(`snapshots, round ${round + 1}: ${nameOf(load)}, ${sizeOf(load)}`);
        results.push(await runner.measure(spec));
      }
    }
    progress('snapshots: the bytes of an incremental one');
    const sizes = await measureSizes(options.smoke ? 2000 : 1_000_000);
    return { tables: [tableOf(rows), tableOfSizes(sizes)], records: [...rows, sizes] };
  },
};

/** The bytes that a member stores, before and after every hundredth key is written again. */
async function measureSizes(keys: number): Promise<Sizes> {
  const never = Number.MAX_SAFE_INTEGER;
  await using cluster = await createMemoryCluster({
    size: 1,
    stateMachine: () => KvMachine.create(),
    snapshot: { maxParts: 2, everyEntries: never, everyBytes: never },
  });
  const node = await cluster.leader();
  const content = Buffer.alloc(VALUE_BYTES, 1);
  const writeEvery = async (step: number) => {
    for (let first = 0; first < keys; first += BATCH * step) {
      const length = Math.min(BATCH, (keys - first) / step);
      const writes = Array.from({ length }, (_, at) => {
        return { namespace: 'bench', key: `key-${first + at * step}`, content };
      });
      const { result } = await node.propose({ type: 'write', writes });
      if (!result.ok) throw new Error(`a write was refused: ${result.reason}`);
    }
    await node.takeSnapshot({ timeoutMs: 600_000 });
    return node.status().snapshot?.bytes ?? Number.NaN;
  };
  return { keys, wholeBytes: await writeEvery(1), changedBytes: await writeEvery(100) };
}

function tableOfSizes({ changedBytes, keys, wholeBytes }: Sizes): Table {
  const share = changedBytes / wholeBytes;
  const text = (100 * share).toFixed(1);
  const cell: string | Cell = share > MAX_SHARE ? { text: `▼ ${text}`, tone: 'bad' } : text;
  return {
    title: `an incremental snapshot: 1 % of the keys have changed; values of ${VALUE_BYTES} bytes`,
    columns: ['keys', 'whole, bytes', 'incremental, bytes', '%'],
    rows: [[String(keys), String(wholeBytes), String(changedBytes), cell]],
    notes: [`to reach: at most ${100 * MAX_SHARE} % (▼)`],
  };
}

function specOf(snapshots: SnapshotLoad, smoke: boolean): ClosedSpec {
  const times = smoke ? { warmMs: 4, windowMs: 10 } : { warmMs: 1000, windowMs: 3000 };
  const load = { target: 'leader', codec: 'raw', action: 'propose' } as const;
  return { kind: 'closed', ...load, inFlight: IN_FLIGHT, snapshots, ...times };
}

function tableOf(rows: readonly Row[]): Table {
  return {
    title: `snapshots, in one process: 3 nodes, by the leader, raw; ${IN_FLIGHT} in flight`,
    columns: ['a snapshot', 'of', 'commits/s', '× never', 'cpu µs', 'p50 ms', 'p99 ms', 'max ms'],
    rows: rows.map((row) => cellsOf(row, rows[0])),
    notes: [
      'every member takes them, where the log has grown to four times the last one, the default',
      `to reach: ${TO_REACH} × never (▼)`,
    ],
  };
}

function cellsOf({ load, results }: Row, never: Row | undefined): (string | Cell)[] {
  const of = (pick: (result: LoadResult) => number) => formatNumber(median(results.map(pick)));
  const ratio = medianRatio(ratesOf(results), ratesOf(never?.results ?? []));
  return [
    nameOf(load),
    sizeOf(load),
    formatRate(median(ratesOf(results))),
    ratio < TO_REACH ? { text: `▼ ${formatRatio(ratio)}`, tone: 'bad' } : formatRatio(ratio),
    of(({ cpuUs }) => cpuUs),
    of(({ p50Ms }) => p50Ms),
    of(({ p99Ms }) => p99Ms),
    of(({ maxMs }) => maxMs),
  ];
}

function nameOf({ everyEntries }: SnapshotLoad): string {
  return everyEntries === 'never' ? everyEntries : `every ${everyEntries}`;
}

function sizeOf({ everyEntries, stateBytes }: SnapshotLoad): string {
  return everyEntries === 'never' ? '–' : `${stateBytes / MIB} MiB`;
}

function ratesOf(results: readonly LoadResult[]): number[] {
  return results.map(({ perSecond }) => perSecond);
}
