// The part of the sync bench with three and five sites, as a star, a ring and a mesh. A write has
// to reach each other site once; every further copy is waste.
import type { BenchContext, BenchReport } from './bench.ts';
import { formatNumber } from './report/numbers.ts';
import { median } from './report/statistics.ts';
import type { Table } from './report/table.ts';
import type { LayoutResult, LayoutSpec, SyncMedium } from './rows/row-types.ts';

type Shape = Pick<LayoutSpec, 'layout' | 'sites' | 'strategies'>;

interface Row {
  readonly spec: LayoutSpec;
  readonly results: LayoutResult[];
}

const LAYOUTS = ['star', 'ring', 'mesh'] as const;
const DEFAULTS = [3, 5].flatMap((sites) => {
  return LAYOUTS.map((layout): Shape => ({ sites, layout, strategies: 'default' }));
});
const OTHERS = (['push', 'pull'] as const).flatMap((strategies) => {
  return LAYOUTS.map((layout): Shape => ({ sites: 5, layout, strategies }));
});
const LOAD = { warmWrites: 3000, writes: 6000, singles: 15, idleMs: 1000 };
const SMOKE_LOAD = { warmWrites: 0, writes: 5, singles: 1, idleMs: 10 };
/** A row is marked if it sends more than this many times the ideal. */
const MAX_TO_IDEAL = 1.25;

/** `media` has the words for each medium in a title. */
export async function syncLayouts(
  { options: { rounds, smoke }, progress, runner }: BenchContext,
  media: Readonly<Record<SyncMedium, string>>,
): Promise<BenchReport> {
  const load = smoke ? SMOKE_LOAD : LOAD;
  const shapes = smoke ? DEFAULTS : [...DEFAULTS, ...OTHERS];
  const names = Object.keys(media) as SyncMedium[];
  const rows = names.flatMap((medium) =>
    shapes.map(
      (shape): Row => ({ spec: { kind: 'layout', medium, ...shape, ...load }, results: [] }),
    ),
  );
  for (let round = 1; round <= rounds; round++) {
    for (const { results, spec } of rows) {
      progress(`sync, round ${round}: a ${spec.layout} of ${spec.sites} ${media[spec.medium]}`);
      results.push(await runner.measure(spec));
    }
  }
  const tables = names.map(
    (medium): Table => ({
      title: `sync: several sites ${media[medium]}`,
      columns: [
        'layout',
        'strategies',
        'sent',
        'ideal',
        'bytes',
        'cpu µs',
        'one change ms',
        'idle writes',
      ],
      rows: rows.filter(({ spec }) => spec.medium === medium).map(cellsOf),
      notes: [
        `the sites take turns to write ${load.writes} keys; they ended equal in every row`,
        `sent, bytes, cpu: for each write, at all sites. ▼: over ${MAX_TO_IDEAL} × the ideal`,
        `one change: until all sites have it. Idle writes: the most in ${load.idleMs} ms`,
        'push: pushes, and pulls once a second. pull: only pulls, every 100 ms',
        'a ring of 3 has the same links as a mesh of 3',
      ],
    }),
  );
  return { tables, records: rows };
}

function cellsOf({ results, spec: { layout, sites, strategies } }: Row): Table['rows'][number] {
  const middle = (name: keyof LayoutResult) => median(results.map((result) => result[name]));
  const sent = middle('sent');
  const text = sent.toFixed(1);
  return [
    `${layout} of ${sites}`,
    strategies,
    sent > (sites - 1) * MAX_TO_IDEAL ? { text: `▼ ${text}`, tone: 'bad' } : text,
    String(sites - 1),
    ...(['bytes', 'cpuUs', 'singleMs'] as const).map((name) => formatNumber(middle(name))),
    String(Math.max(...results.map(({ idleWrites }) => idleWrites))),
  ];
}
