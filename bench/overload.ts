// Measures what three members do when they are short of processor time. They should get slower,
// and neither hold elections nor log a command twice.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Bench, BenchContext, BenchReport } from './bench.ts';
import { findStores } from './clients/stores.ts';
import {
  measureOverload,
  type OverloadPlan,
  type OverloadResult,
} from './overload/overload-row.ts';
import { formatNumber, formatRate, formatRatio, formatShare } from './report/numbers.ts';
import type { Cell, Table } from './report/table.ts';

interface Row extends OverloadPlan, OverloadResult {
  readonly store: string;
}

/** Elections are counted, so rounds make one long window instead of several short ones. */
const ROUND_MS = 7000;
const MAX_ENTRIES_A_WRITE = 1.1;

export const overload: Bench = {
  name: 'overload',
  async run({ options, progress }: BenchContext): Promise<BenchReport> {
    if (process.platform !== 'linux') return { tables: [tableOf([])], records: [] };
    const { stores } = await findStores(options.checkout);
    const root = mkdtempSync(join(tmpdir(), 'coxswain-overload-'));
    const rows: Row[] = [];
    try {
      for (const plan of options.smoke ? [SMOKE] : plansFor(options.rounds * ROUND_MS)) {
        for (const store of stores.filter(({ kind }) => kind === 'coxswain')) {
          progress(`overload: ${formatShare(plan.share)} of a core, ${plan.inFlight} in flight`);
          const result = await measureOverload(store, plan, mkdtempSync(join(root, 'row')));
          rows.push({ store: store.name, ...plan, ...result });
        }
      }
    } finally {
      rmSync(root, { recursive: true, force: true });
    }
    return { tables: [tableOf(rows)], records: rows };
  },
};

const SMOKE: OverloadPlan = { share: 0.2, inFlight: 16, hasReason: true, windowMs: 200 };

function plansFor(windowMs: number): readonly OverloadPlan[] {
  return [0.1, 0.04].flatMap((share) =>
    [256, 4096].flatMap((inFlight) =>
      [false, true].map((hasReason) => ({ share, inFlight, hasReason, windowMs })),
    ),
  );
}

function tableOf(rows: readonly Row[]): Table {
  const judged = (text: string, isMet: boolean): Cell => (isMet ? { text } : { text, tone: 'bad' });
  return {
    title: 'overload: three members that are short of processor time, and one client',
    columns: [
      'store',
      'quota',
      'used',
      'in flight',
      'sets',
      'seconds',
      'confirmed/s',
      'p99 ms',
      'failed',
      'elections',
      'entries a write',
      'wasted entries',
    ],
    rows: rows.map((row) => [
      row.store,
      formatShare(row.share),
      formatShare(row.usedShare),
      String(row.inFlight),
      row.hasReason ? 'with a reason' : 'plain',
      row.seconds.toFixed(0),
      formatRate(row.confirmed / row.seconds),
      formatNumber(row.p99Ms),
      String(row.failed),
      judged(String(row.elections), row.elections === 0),
      judged(
        formatRatio(row.entries / row.confirmed),
        row.entries <= MAX_ENTRIES_A_WRITE * row.confirmed,
      ),
      String(row.wastedEntries),
    ]),
    notes: [
      `targets: no election, and at most ${MAX_ENTRIES_A_WRITE} entries for each confirmed write`,
      "wasted: commands that were logged twice or whose call failed, and the leader's own entries",
      'quota and used: of one core, for each member. A call fails after 10 s',
      ...(rows.length === 0 ? ['nothing was measured, because the throttle needs Linux'] : []),
    ],
  };
}
