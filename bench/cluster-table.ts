// Makes the tables of the cluster bench: one for each way to send commands, with coxswain and what
// it is compared with.
import { tmpdir } from 'node:os';
import type { ClusterResult } from './processes/cluster-runner.ts';
import type { Contender, Door } from './processes/contenders.ts';
import type { ProcessLoad } from './processes/messages.ts';
import type { Peers } from './processes/peers.ts';
import { FELL, fallCell } from './report/falls.ts';
import { formatNumber, formatRate, formatRatio } from './report/numbers.ts';
import { median, medianRatio } from './report/statistics.ts';
import type { Cell, Table } from './report/table.ts';

export interface ClusterRow {
  readonly contender: Contender;
  readonly load: ProcessLoad;
  /** One for each window. */
  readonly results: ClusterResult[];
  /** Why a measurement had to be repeated. */
  readonly failures: string[];
}

export interface ClusterSetting {
  readonly isOnDisk: boolean;
  readonly missing: Peers['missing'];
}

const ways: Readonly<Record<Door, { readonly title: string; readonly peers: readonly string[] }>> =
  {
    leader: { title: "from the leader's own process", peers: ['hashicorp/raft', 'ceiling'] },
    socket: { title: 'from a client over a socket', peers: ['etcd'] },
  };

/** The ratios that commands of bytes have to reach with FileStorage, by the number in flight. */
const targets: Readonly<Record<string, Readonly<Record<number, number>>>> = {
  'hashicorp/raft': { 1: 2, 64: 10, 256: 10, 1024: 10, 4096: 10 },
  etcd: { 1: 1.3, 64: 7, 256: 10, 1024: 12, 4096: 12 },
  ceiling: { 1: 0.7, 64: 0.7, 256: 0.6, 1024: 0.5, 4096: 0.5 },
};

export function clusterTable(
  door: Door,
  all: readonly ClusterRow[],
  { isOnDisk, missing }: ClusterSetting,
): Table {
  const { peers, title } = ways[door];
  const rows = all.filter(({ contender }) => contender.door === door);
  return {
    title: `cluster: 3 processes on loopback TCP, commands ${title}; closed loop`,
    columns: [
      'cluster',
      'payload',
      'durability',
      'in flight',
      'commits/s',
      '× before',
      ...peers.map((peer) => `× ${peer}`),
      'cpu µs',
      'p50 ms',
      'p99 ms',
      'max ms',
    ],
    rows: rows.map((row) => cellsOf(row, rows, peers, isOnDisk)),
    notes: [...notesOf(peers), ...missing[door], ...rows.flatMap(failuresOf)],
  };
}

function cellsOf(
  row: ClusterRow,
  rows: readonly ClusterRow[],
  peers: readonly string[],
  isOnDisk: boolean,
): (string | Cell)[] {
  const of = (pick: (result: ClusterResult) => number) =>
    formatNumber(median(row.results.map(pick)));
  const rate = ({ perSecond }: ClusterResult) => perSecond;
  const cpu = ({ cpuUs }: ClusterResult) => cpuUs;
  const own = rows.filter(({ contender }) => contender === row.contender);
  const before = own[own.indexOf(row) - 1];
  return [
    row.contender.name,
    row.contender.payload === 'bytes' ? '100 B' : '100 B, objects',
    isOnDisk ? 'fsync' : { text: 'none: in memory', tone: 'bad' },
    String(row.load.clients),
    formatRate(median(row.results.map(rate))),
    fallCell(ratio(row, before, rate), ratio(before, row, cpu)),
    ...peers.map((peer) => peerCell(row, rows, peer, rate)),
    of(cpu),
    of(({ p50Ms }) => p50Ms),
    of(({ p99Ms }) => p99Ms),
    of(({ maxMs }) => maxMs),
  ];
}

function peerCell(
  { contender, load, results }: ClusterRow,
  rows: readonly ClusterRow[],
  name: string,
  rate: (result: ClusterResult) => number,
): Cell {
  if (contender.storage === undefined) return { text: '–' };
  const peer = rows.find((each) => {
    return each.contender.name === name && each.load.clients === load.clients;
  });
  const toPeer = medianRatio(results.map(rate), (peer?.results ?? []).map(rate));
  const text = formatRatio(toPeer);
  const isJudged = contender.storage === 'file' && contender.payload === 'bytes';
  const target = targets[name]?.[load.clients];
  if (!isJudged || target === undefined || Number.isNaN(toPeer)) return { text };
  return toPeer < target ? { text: `▼ ${text}`, tone: 'bad' } : { text, tone: 'good' };
}

function ratio(
  row: ClusterRow | undefined,
  reference: ClusterRow | undefined,
  pick: (result: ClusterResult) => number,
): number {
  return medianRatio((row?.results ?? []).map(pick), (reference?.results ?? []).map(pick));
}

function notesOf(peers: readonly string[]): readonly string[] {
  const ratios = peers.map((peer) => {
    return `${Object.values(targets[peer] ?? {}).join(', ')} × ${peer}`;
  });
  return [
    `to reach (▼), with FileStorage and bytes: ${ratios.join('; ')}`,
    `to reach by all: never below ${FELL} × the row before (▼; ▽: by the clock alone, not in`,
    'processor time: the machine was busy)',
    'cpu: the processor time of all three members together for one commit, without a client',
    `all data was in ${tmpdir()}; set TMPDIR to use another disk`,
  ];
}

function failuresOf({ contender, failures, load }: ClusterRow): readonly string[] {
  return failures.map((why) => {
    return `measured again: ${contender.name}, ${load.clients} in flight: ${gistOf(why)}`;
  });
}

/** The line with the error, or the last line of a log. */
function gistOf(why: string): string | undefined {
  const lines = why.split('\n');
  return lines.find((line) => /^\w*Error\b.*: /.test(line)) ?? lines.at(-1);
}
