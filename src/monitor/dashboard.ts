// Builds a Grafana dashboard. Each panel shows one metric, with its help text as the description.
import { ALERTS, SYNC, SYSTEM } from './monitors/monitor-table.ts';
import { nodeMetricHelp } from './node-metrics.ts';

interface Panel {
  readonly title: string;
  /** The name of the metric without `coxswain_`. */
  readonly metric: string;
  /**
   * The aggregation. All members count the same entries, so nothing is summed over members: `now`,
   * `rate` and `increase` take the maximum. `times` shows two percentiles.
   */
  readonly as: 'now' | 'rate' | 'increase' | 'times';
  /** The label that has one line per value. */
  readonly by: 'cluster_name' | 'member' | 'peer' | 'rule';
  readonly unit: string;
}

const PANELS: readonly Panel[] = [
  panel('Writes accepted', 'cluster_can_commit', 'now', 'cluster_name', 'bool_yes_no'),
  panel('Term', 'term', 'now', 'cluster_name', 'none'),
  panel('Voters that may fail', 'cluster_fault_tolerance', 'now', 'cluster_name', 'none'),
  panel('Leader changes', 'leader_changes_total', 'increase', 'cluster_name', 'none'),
  panel('Committed entries', 'committed_entries_total', 'rate', 'cluster_name', 'ops'),
  panel('Time to commit', 'commit_seconds', 'times', 'cluster_name', 's'),
  panel('Entries behind', 'peer_lag_entries', 'now', 'peer', 'none'),
  panel('Silent for', 'peer_silent_seconds', 'now', 'peer', 's'),
  panel('Disk write latency', 'store_write_seconds', 'times', 'member', 's'),
  panel('Apply latency', 'apply_seconds', 'times', 'member', 's'),
  panel('Event loop delay', 'turn_lateness_seconds', 'times', 'member', 's'),
  panel('Free space', 'free_bytes', 'now', 'member', 'bytes'),
  panel('CPU', 'system_cpu_ratio', 'now', 'member', 'percentunit'),
  panel('Memory', 'system_memory_ratio', 'now', 'member', 'percentunit'),
  panel('Alerts', 'alerts_active', 'now', 'rule', 'none'),
  panel('Sync: age of missing changes', 'sync_lag_seconds', 'now', 'peer', 's'),
  panel('Sync: records', 'sync_records_total', 'rate', 'peer', 'ops'),
  panel('Sync: success', 'sync_success_ratio', 'now', 'peer', 'percentunit'),
  panel('Sync: open conflicts', 'sync_conflicts', 'now', 'peer', 'none'),
];

const SOURCE = { type: 'prometheus', uid: '$' + '{datasource}' } as const;
/** Grafana divides a row into 24 columns. */
const WIDTH = 6;
const HEIGHT = 7;
const COLUMNS = 4;

/**
 * Returns a dashboard as JSON, to import into Grafana. The package ships the same JSON as
 * `dist/monitor/grafana.json`.
 */
export function grafanaDashboard(): string {
  const dashboard = {
    uid: 'coxswain',
    title: 'coxswain',
    tags: ['coxswain'],
    schemaVersion: 39,
    refresh: '10s',
    time: { from: 'now-1h', to: 'now' },
    editable: true,
    templating: {
      list: [
        { name: 'datasource', label: 'Prometheus', type: 'datasource', query: 'prometheus' },
        {
          name: 'cluster',
          label: 'Cluster',
          type: 'query',
          datasource: SOURCE,
          refresh: 2,
          query: { query: 'label_values(coxswain_term, cluster_name)', refId: 'cluster' },
        },
      ],
    },
    panels: [leaderPanel(), ...PANELS.map((each, at) => graph(each, at + 1))],
  };
  return `${JSON.stringify(dashboard, undefined, 2)}\n`;
}

function panel(
  title: string,
  metric: string,
  as: Panel['as'],
  by: Panel['by'],
  unit: string,
): Panel {
  return { title, metric, as, by, unit };
}

/** Shows a name instead of a number. */
function leaderPanel(): object {
  const expr = 'max by (member) (coxswain_role{cluster_name="$cluster", role="leader"}) == 1';
  return {
    id: 1,
    type: 'stat',
    title: 'Leader',
    datasource: SOURCE,
    gridPos: placeOf(0),
    description: 'The current leader. During an election there is none.',
    options: { textMode: 'name', colorMode: 'none', reduceOptions: { calcs: ['lastNotNull'] } },
    fieldConfig: { defaults: { noValue: 'none' }, overrides: [] },
    targets: [{ ...targetOf(expr, '{{member}}', 'A'), instant: true }],
  };
}

function graph(panel: Panel, at: number): object {
  const { by, metric, title, unit } = panel;
  const legend = by === 'cluster_name' ? title : `{{${by}}}`;
  const targets = queriesOf(panel).map(([name, expr], number) => {
    return targetOf(expr, [legend, name].join(' ').trim(), 'AB'[number] ?? 'C');
  });
  return {
    id: at + 1,
    type: 'timeseries',
    title,
    datasource: SOURCE,
    gridPos: placeOf(at),
    description: helpOf(`coxswain_${metric}`),
    // Gaps stay gaps: 0 would mean something else.
    fieldConfig: {
      defaults: { unit, min: 0, noValue: 'no data', custom: { spanNulls: false } },
      overrides: [],
    },
    targets,
  };
}

/** Returns the queries of a panel, each with the name that distinguishes it in the legend. */
function queriesOf({ as, by, metric }: Panel): readonly (readonly [name: string, query: string])[] {
  const series = (suffix = '') => `coxswain_${metric}${suffix}{cluster_name="$cluster"}`;
  const range = '[$__rate_interval]';
  switch (as) {
    case 'now':
      return [['', `max by (${by}) (${series()})`]];
    case 'rate':
      return [['', `max by (${by}) (rate(${series()}${range}))`]];
    case 'increase':
      return [['', `max by (${by}) (increase(${series()}${range}))`]];
    case 'times':
      return ['0.5', '0.99'].map((share) => {
        const buckets = `sum by (${by}, le) (rate(${series('_bucket')}${range}))`;
        return [`p${Number(share) * 100}`, `histogram_quantile(${share}, ${buckets})`];
      });
    default:
      return as satisfies never;
  }
}

function targetOf(expr: string, legendFormat: string, refId: string): object {
  return { datasource: SOURCE, expr, legendFormat, refId };
}

function placeOf(at: number): object {
  return { x: (at % COLUMNS) * WIDTH, y: Math.floor(at / COLUMNS) * HEIGHT, w: WIDTH, h: HEIGHT };
}

function helpOf(name: string): string | undefined {
  const row = [...SYNC, ...SYSTEM, ...ALERTS].find((each) => each.name === name);
  return row?.help ?? nodeMetricHelp().get(name);
}
