// Measures the timers of a defined machine through `openCluster`, on three processes.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchContext } from '../bench.ts';
import { startMembers } from '../keys/key-clusters.ts';
import type { ProcessLoad, ProcessResult } from '../processes/messages.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import { formatNumber } from '../report/numbers.ts';
import { median } from '../report/statistics.ts';
import type { Table } from '../report/table.ts';

export interface TimersLoad extends ProcessLoad {
  readonly step: 'fill' | 'hold' | 'burst' | 'observe';
  readonly timers: number;
}

interface TimersRecord {
  readonly pending: number;
  readonly due: number;
  /** For each pair of windows: the calls a second without other timers, and with them. */
  readonly pairs: (readonly [none: number, many: number])[];
  /** For each round, what the leader and a follower have seen of the burst. */
  readonly bursts: ProcessResult[][];
}

const MEMBER = new URL('./timers-member.ts', import.meta.url);
const [MAX_RATIO, MAX_BLOCK_MS] = [1.5, 100];

export async function measureTimers(context: BenchContext): Promise<TimersRecord> {
  const { rounds, smoke } = context.options;
  const [pending, due, pairs] = smoke ? [1000, 100, 1] : [1_000_000, 100_000, 5];
  const load = { clients: 64, settleMs: smoke ? 20 : 500, windowMs: smoke ? 100 : 3000 };
  const record: TimersRecord = { pending, due, pairs: [], bursts: [] };
  for (let round = 1; round <= rounds; round++) {
    context.progress(`machines, round ${round}: timers`);
    const [group, others] = [new ProcessGroup(), new ProcessGroup()];
    const root = mkdtempSync(join(tmpdir(), 'coxswain-timers-'));
    const start = (own: ProcessGroup) =>
      startMembers(own, MEMBER, mkdtempSync(join(root, 'cluster-')));
    const stepOf = (step: TimersLoad['step'], timers = 0): TimersLoad => ({
      ...load,
      step,
      timers,
    });
    try {
      const [none, many] = await Promise.all([start(group), start(others)]);
      await many.leader.measure(stepOf('fill', pending));
      for (let pair = 0; pair < pairs; pair++) {
        const { perSecond } = await none.leader.measure(stepOf('hold'));
        record.pairs.push([perSecond, (await many.leader.measure(stepOf('hold'))).perSecond]);
      }
      others.check();
      // Its snapshots of a million timers would take the processor from the burst.
      await others.end();
      await none.leader.measure(stepOf('burst', due));
      const observers = [none.leader, none.follower];
      record.bursts.push(
        await Promise.all(observers.map((one) => one.measure(stepOf('observe', due)))),
      );
      group.check();
    } finally {
      await Promise.all([group.end(), others.end()]);
      rmSync(root, { recursive: true, force: true });
    }
  }
  return record;
}

export function timersTable({ bursts, due, pairs, pending }: TimersRecord): Table {
  const judged = (value: number, most: number, text: string) =>
    [{ text, tone: value <= most ? 'good' : 'bad' }, String(most)] as const;
  const ratio = median(pairs.map(([none, many]) => none / many));
  const blockMs = median(bursts.map((seen) => Math.max(...seen.map(({ maxMs }) => maxMs))));
  const fired = median(bursts.flat().map(({ perSecond }) => perSecond));
  const calls = median(pairs.map(([, many]) => many));
  return {
    title: 'machines: timers through openCluster, on three processes with fsync',
    columns: ['timers', 'a second', 'figure', 'measured', 'at most'],
    rows: [
      [
        `${formatNumber(pending)} pending`,
        `${formatNumber(calls)} calls`,
        'cost against none',
        ...judged(ratio, MAX_RATIO, ratio.toFixed(2)),
      ],
      [
        `${formatNumber(due)} due at once`,
        `${formatNumber(fired)} timers`,
        'longest block, ms',
        ...judged(blockMs, MAX_BLOCK_MS, formatNumber(blockMs)),
      ],
    ],
    notes: [
      'each call cancels a timer and sets one, with 64 in flight at the leader',
      'two clusters take turns, and the cost is the median ratio of their calls a second',
    ],
  };
}
