// Makes the tables of the keys bench.
import { tmpdir } from 'node:os';
import type { ProcessResult } from '../processes/messages.ts';
import { formatNumber, formatRate, formatRatio } from '../report/numbers.ts';
import { median, medianRatio } from '../report/statistics.ts';
import type { Cell, Table } from '../report/table.ts';
import type { KeyStateResult } from '../rows/row-types.ts';
import type { KeyStep } from './key-plans.ts';

export interface KeyResult extends ProcessResult {
  /** The processor time of all members and clients for each call. */
  readonly cpuUs: number;
}

/** One result for each window. */
export interface KeyRow {
  readonly step: KeyStep;
  readonly coxswain: KeyResult[];
  readonly etcd: KeyResult[];
}

export interface KeyStateRow {
  readonly keys: number;
  readonly results: (KeyStateResult & { readonly importMs: number })[];
}

export function callsTable(rows: readonly KeyRow[], notes: readonly string[]): Table {
  return {
    title: 'keys: KvClient on 3 processes with fsync, beside 3 of etcd; closed loop',
    columns: [
      'call',
      'at',
      'keys',
      'value B',
      'in flight',
      'seconds',
      'snapshots',
      'calls/s',
      'etcd',
      '× etcd',
      'cpu µs',
      'etcd cpu µs',
      'p50 ms',
      'p99 ms',
      'max ms',
      'etcd p99 ms',
    ],
    rows: rows.filter(({ step }) => step.phase !== 'preparation').map(cellsOf),
    notes: [
      "coxswain's callers are in a member's process, and encode and decode JSON; etcd's are in a",
      'Go process beside it, and send bytes of the same length. All gets are linearizable',
      'cold: the first calls of a new, empty cluster. snapshots: of that member, in one window',
      'cpu: the processor time of all members and clients for one call. ▼: below the target',
      `all data was in ${tmpdir()}; set TMPDIR to use another disk`,
      ...notes,
    ],
  };
}

function cellsOf({ coxswain, etcd, step }: KeyRow): (string | Cell)[] {
  const { clients, keys, operation, valueBytes, windowMs } = step.load;
  const all = (results: readonly KeyResult[], name: keyof KeyResult) =>
    results.map((result) => result[name] ?? Number.NaN);
  const middle = (results: readonly KeyResult[], name: keyof KeyResult) =>
    formatNumber(median(all(results, name)));
  const ratio = medianRatio(all(coxswain, 'perSecond'), all(etcd, 'perSecond'));
  return [
    step.phase === 'cold' ? `${operation}, cold` : operation,
    step.at,
    ...[keys, valueBytes, clients, windowMs / 1000].map(String),
    middle(coxswain, 'snapshots'),
    formatRate(median(all(coxswain, 'perSecond'))),
    etcd.length === 0 ? '–' : formatRate(median(all(etcd, 'perSecond'))),
    judge(formatRatio(ratio), ratio < (step.target ?? 0)),
    middle(coxswain, 'cpuUs'),
    middle(etcd, 'cpuUs'),
    ...(['p50Ms', 'p99Ms', 'maxMs'] as const).map((name) => middle(coxswain, name)),
    middle(etcd, 'p99Ms'),
  ];
}

export function stateTable({ keys, results }: KeyStateRow): Table {
  const row = (title: string, name: keyof KeyStateRow['results'][number], most?: number) => {
    const figure = median(results.map((result) => result[name]));
    const isMissed = most !== undefined && figure > most;
    return [title, judge(formatNumber(figure), isMissed), formatNumber(most ?? Number.NaN)];
  };
  return {
    title: `keys: one KvMachine with ${keys} keys of 100 B`,
    columns: ['what', 'figure', 'at most'],
    rows: [
      row('bytes for a first version, beside key and content', 'firstBytes', 120),
      row('bytes for a later version', 'laterBytes', 120),
      row('snapshot: MB', 'snapshotMb'),
      row('snapshot: processor time, ms', 'snapshotCpuMs'),
      row('snapshot: longest block of the event loop, ms', 'snapshotBlockMs', 60),
      row('restore: processor time, ms', 'restoreCpuMs', 3500),
      row('restore: longest block of the event loop, ms', 'restoreBlockMs', 60),
      row('import of coxswain, /kv, /file and /tcp, ms', 'importMs'),
    ],
    notes: ['a block is the time between two chunks of the snapshot, without a node'],
  };
}

function judge(text: string, isMissed: boolean): Cell {
  return isMissed ? { text: `▼ ${text}`, tone: 'bad' } : { text };
}
