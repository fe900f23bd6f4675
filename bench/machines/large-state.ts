// Measures a defined machine with a million objects through `openCluster`: three processes take
// snapshots while the leader has calls in flight.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchContext } from '../bench.ts';
import { findAddresses } from '../processes/addresses.ts';
import type { BenchProcess } from '../processes/bench-process.ts';
import { compileScript } from '../processes/compile-script.ts';
import { foldersIn } from '../processes/contenders.ts';
import type { ProcessLoad, ProcessResult } from '../processes/messages.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { formatNumber } from '../report/numbers.ts';
import { median } from '../report/statistics.ts';
import type { Table } from '../report/table.ts';

export type Container = (typeof CONTAINERS)[number];

export interface LargeStateLoad extends ProcessLoad {
  readonly step: 'fill' | 'begin' | 'snapshot' | 'end';
  readonly container: Container;
  readonly objects: number;
}

/** What one member has seen since the step `begin`. */
export interface LargeStateResult extends ProcessResult {
  readonly blockMs: number;
  readonly elections: number;
  /** The peak of the resident memory since the process started. */
  readonly peakMb: number;
  /** The same, less what the process took with an empty state. */
  readonly addedMb: number;
}

interface LargeStateRow {
  readonly container: Container;
  readonly objects: number;
  /** For each round, the highest figures among the members. */
  readonly results: Record<(typeof FIGURES)[number], number>[];
}

const MEMBER = new URL('./large-state-member.ts', import.meta.url);
const CONTAINERS = ['LargeMap', 'Map', 'object'] as const;
const FIGURES = ['perSecond', 'blockMs', 'maxMs', 'elections', 'peakMb', 'addedMb'] as const;
const [CLIENTS, SNAPSHOTS] = [64, 2];

export async function measureLargeStates(context: BenchContext): Promise<readonly LargeStateRow[]> {
  const { rounds, smoke } = context.options;
  const objects = smoke ? 1000 : 1_000_000;
  const containers = smoke ? CONTAINERS.slice(0, 1) : CONTAINERS;
  const rows = containers.map((container): LargeStateRow => ({ container, objects, results: [] }));
  for (let round = 1; round <= rounds; round++) {
    for (const row of rows) {
      context.progress(`machines, round ${round}: ${objects} objects, ${row.container}`);
      const group = new ProcessGroup();
      const folder = mkdtempSync(join(tmpdir(), 'coxswain-large-state-'));
      try {
        row.results.push(await measureRow(group, folder, row, smoke ? 20 : 2000));
      } finally {
        await group.end();
        rmSync(folder, { recursive: true, force: true });
      }
    }
  }
  return rows;
}

async function measureRow(
  group: ProcessGroup,
  root: string,
  { container, objects }: LargeStateRow,
  settleMs: number,
): Promise<LargeStateRow['results'][number]> {
  const folders = foldersIn(root);
  const addresses = await findAddresses(folders.length);
  const script = await compileScript(MEMBER, root);
  const members = folders.map((folder, at) =>
    group.start(process.execPath, [script, folder, addresses[at] ?? '', ...addresses]),
  );
  await Promise.all(members.map((member) => member.ready()));
  const take = (step: LargeStateLoad['step'], by: readonly BenchProcess[] = members) => {
    const load = { step, container, objects, clients: CLIENTS, settleMs, windowMs: 0 };
    return Promise.all(by.map((member) => member.measure(load) as Promise<LargeStateResult>));
  };
  await take('fill', members.slice(0, 1));
  await take('begin');
  for (let left = SNAPSHOTS; left > 0; left--) {
    await sleep(settleMs);
    await take('snapshot');
  }
  await sleep(settleMs);
  const results = await take('end');
  const highest = FIGURES.map((name) => [name, Math.max(...results.map((each) => each[name]))]);
  return Object.fromEntries(highest);
}

export function largeStateTable(rows: readonly LargeStateRow[]): Table {
  const figureOf = (row: LargeStateRow | undefined, name: (typeof FIGURES)[number]) => {
    const values = row?.results.map((result) => result[name]) ?? [];
    return name === 'elections' ? Math.max(...values) : median(values);
  };
  const plain = rows.find(({ container }) => container === 'Map');
  const judged = (value: number, most: number, text = formatNumber(value)) =>
    most === Number.POSITIVE_INFINITY
      ? text
      : ({ text, tone: value <= most ? 'good' : 'bad' } as const);
  return {
    title: `machines: ${formatNumber(rows[0]?.objects ?? 0)} objects, through snapshots`,
    columns: [
      'in a',
      'calls/s',
      'block ms',
      'call ms',
      'elections',
      'peak MB',
      'share',
      'added MB',
      'share',
    ],
    rows: rows.map((row) => {
      const isLarge = row.container === 'LargeMap';
      const unless = (most: number) => (isLarge ? most : Number.POSITIVE_INFINITY);
      const memory = (['peakMb', 'addedMb'] as const).flatMap((name) => {
        const share = plain && figureOf(row, name) / figureOf(plain, name);
        const shown = share === undefined ? '-' : judged(share, unless(1 / 3), share.toFixed(2));
        return [formatNumber(figureOf(row, name)), shown];
      });
      return [
        row.container,
        formatNumber(figureOf(row, 'perSecond')),
        judged(figureOf(row, 'blockMs'), isLarge ? 150 : 500),
        judged(figureOf(row, 'maxMs'), unless(250)),
        judged(figureOf(row, 'elections'), 0, String(figureOf(row, 'elections'))),
        ...memory,
      ];
    }),
    notes: [
      `three processes take ${SNAPSHOTS} snapshots each, with ${CLIENTS} calls at the leader`,
      'block: the longest of an event loop; call: the longest; peak: of the largest process',
      'added: the peak less the memory of an empty member; share: against the row of the Map',
      'targets for a LargeMap: 150 ms, 250 ms, no election, a third; otherwise blocks of 500 ms',
    ],
  };
}
