// Builds a Grafana dashboard. Most panels show one metric, and are described by its help text.
import { SYNC } from './monitors/monitor-table.ts';
import { nodeMetricHelp } from './node-metrics.ts';

interface Panel {
  readonly title: string;
  readonly description: string | undefined;
  readonly unit: string;
  readonly queries: readonly PanelQuery[];
}

type PanelQuery = readonly [legend: string, expression: string];
/**
 * All members count the same entries, so nothing is summed over members: `now`, `rate` and
 * `increase` take the maximum. `times` shows two percentiles.
 */
type Aggregation = 'now' | 'rate' | 'increase' | 'times';
/** The label that has one line per value. */
type LineLabel = 'cluster_name' | 'member' | 'peer';

const CLUSTER = 'cluster_name="$cluster"';
const RANGE = '[$__rate_interval]';

const CPU: Panel = {
  title: 'CPU',
  description: 'CPU time of the process, as a share of one core',
  unit: 'percentunit',
  queries: [
    [
      '{{member}}',
      `max by (member) (rate(coxswain_process_cpu_user_seconds_total{${CLUSTER}}${RANGE})` +
        ` + rate(coxswain_process_cpu_system_seconds_total{${CLUSTER}}${RANGE}))`,
    ],
  ],
};

const FIRING = `ALERTS{${CLUSTER}, alertstate="firing"}`;
const NO_ALERT = 'label_replace(vector(0), "alertname", "none", "", "")';
const ALERTS: Panel = {
  title: 'Alerts',
  description: 'Firing alerts, from the rules for Prometheus and from each AlertManager',
  unit: 'none',
  queries: [
    ['{{alertname}}', `count by (alertname) (${FIRING}) or on () ${NO_ALERT}`],
    ['{{rule}}', `max by (rule) (coxswain_alerts_active{${CLUSTER}}) > 0`],
  ],
};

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
  CPU,
  panel('Memory', 'process_resident_bytes', 'now', 'member', 'bytes'),
  ALERTS,
];

/** These panels have data only if the cluster has peers or devices. */
const SITE_PANELS: readonly Panel[] = [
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
    panels: [leaderPanel(), ...PANELS.map((each, at) => graph(each, at + 1)), sitesRow()],
  };
  return `${JSON.stringify(dashboard, undefined, 2)}\n`;
}

function panel(title: string, metric: string, as: Aggregation, by: LineLabel, unit: string): Panel {
  const legend = by === 'cluster_name' ? title : `{{${by}}}`;
  const queries = queriesOf(metric, as, by).map(([name, expression]): PanelQuery => {
    return [`${legend} ${name}`.trim(), expression];
  });
  return { title, description: helpOf(`coxswain_${metric}`), unit, queries };
}

/** A folded row holds its own panels. */
function sitesRow(): object {
  const at = Math.ceil((PANELS.length + 1) / COLUMNS) * COLUMNS;
  return {
    id: at + SITE_PANELS.length + 1,
    type: 'row',
    title: 'Sync between sites',
    collapsed: true,
    // Programs that adapt the dashboard expect these fields in every panel.
    datasource: SOURCE,
    fieldConfig: { defaults: {}, overrides: [] },
    targets: [],
    gridPos: { ...placeOf(at), w: WIDTH * COLUMNS, h: 1 },
    panels: SITE_PANELS.map((each, place) => graph(each, at + place)),
  };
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

function graph({ description, queries, title, unit }: Panel, at: number): object {
  const targets = queries.map(([legend, expr], number) =>
    targetOf(expr, legend, 'AB'[number] ?? 'C'),
  );
  return {
    id: at + 1,
    type: 'timeseries',
    title,
    datasource: SOURCE,
    gridPos: placeOf(at),
    description,
    // Gaps stay gaps: 0 would mean something else.
    fieldConfig: {
      defaults: { unit, min: 0, noValue: 'no data', custom: { spanNulls: false } },
      overrides: [],
    },
    targets,
  };
}

/** Returns the queries of a panel, each with the name that distinguishes it in the legend. */
function queriesOf(metric: string, as: Aggregation, by: LineLabel): readonly PanelQuery[] {
  const series = (suffix = '') => `coxswain_${metric}${suffix}{${CLUSTER}}`;
  switch (as) {
    case 'now':
      return [['', `max by (${by}) (${series()})`]];
    case 'rate':
      return [['', `max by (${by}) (rate(${series()}${RANGE}))`]];
    case 'increase':
      return [['', `max by (${by}) (increase(${series()}${RANGE}))`]];
    case 'times':
      return ['0.5', '0.99'].map((share) => {
        const buckets = `sum by (${by}, le) (rate(${series('_bucket')}${RANGE}))`;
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
  const row = SYNC.find((each) => each.name === name);
  return row?.help ?? nodeMetricHelp().get(name);
}
