// The metrics of a node, as a source for the exporters.
import { checkArgument, withMethods } from '../lib/check-arguments.ts';
import type { HistogramSnapshot, MetricsSnapshot } from '../node/index.ts';
import type { Metric, MetricSource, Sample } from './metric.ts';
import {
  CLUSTER,
  COUNTERS,
  GAUGES,
  HISTOGRAMS,
  type MetricRow,
  PEERS,
  PROCESS,
} from './node-table.ts';

type NodeLabels = Readonly<Record<string, string>>;
type MetricValue =
  number | boolean | HistogramSnapshot | Readonly<Record<string, number>> | undefined;

/** The counters that have a label, and the name of that label. */
const LABELS: Readonly<Record<string, string>> = {
  proposalsFailed: 'code',
  readsBegun: 'consistency',
  readsAnswered: 'basis',
  readsFailed: 'code',
};

const ROLES = ['follower', 'pre-candidate', 'candidate', 'leader'] as const;
const STATES = ['ok', 'degraded', 'stopped'] as const;

/**
 * Returns the metrics of a node, as a source for the exporters. The label `cluster_name` is the
 * name of its cluster, and `member` is its id. Throws ERR_INVALID_OPTION.
 */
export function nodeMetrics(node: { metrics(): MetricsSnapshot }): MetricSource {
  checkArgument('nodeMetrics: node', node, withMethods('metrics'));
  return { collect: () => metricsOf(node.metrics()) };
}

function metricsOf(snapshot: MetricsSnapshot): readonly Metric[] {
  const { cluster, counters, gauges, health, histograms, member, peers, resources, role } =
    snapshot;
  const labels = { cluster_name: cluster, member };
  const each = (name: string, help: string, all: readonly string[], now: string): Metric => ({
    name: `coxswain_${name}`,
    type: 'gauge' as const,
    help,
    samples: all.map((value) => {
      return { labels: { ...labels, [name]: value }, value: Number(value === now) };
    }),
  });
  return [
    each('role', '1 for the role of this member, 0 for the others', ROLES, role),
    each('health', '1 for the health of this member, 0 for the others', STATES, health.node),
    {
      name: 'coxswain_health_reason',
      type: 'gauge' as const,
      help: 'Reasons why this member is not ok',
      samples: health.reasons.map((reason) => ({ labels: { ...labels, reason }, value: 1 })),
    },
    ...COUNTERS.map((row) => metric('counter', '', row, [[labels, counters]])),
    ...GAUGES.map((row) => metric('gauge', '', row, [[labels, gauges]])),
    ...CLUSTER.map((row) => metric('gauge', 'cluster', row, [[labels, health.cluster]])),
    ...HISTOGRAMS.map((row) => metric('histogram', '', row, [[labels, histograms]])),
    ...PEERS.map((row) => {
      const type = peerTypeOf(row);
      const parts = peers.map((peer) => [{ ...labels, peer: peer.id }, peer] as const);
      return metric(type, 'peer', row, parts);
    }),
    ...PROCESS.map((row) => {
      // CPU time only rises.
      const type = row[0].startsWith('cpu') ? 'counter' : 'gauge';
      return metric(type, 'process', row, [[labels, resources]]);
    }),
  ].filter(({ samples }) => samples.length > 0);
}

/** Returns the help text of each node metric, by its exported name. */
export function nodeMetricHelp(): ReadonlyMap<string, string> {
  const names = <Part>(type: Metric['type'], group: string, rows: readonly MetricRow<Part>[]) => {
    return rows.map(([key, help]) => [nameOf(type, group, key), help] as const);
  };
  return new Map([
    ...names('counter', '', COUNTERS),
    ...names('gauge', '', GAUGES),
    ...names('gauge', 'cluster', CLUSTER),
    ...names('histogram', '', HISTOGRAMS),
    ...names('gauge', 'process', PROCESS),
    ...PEERS.flatMap((row) => names(peerTypeOf(row), 'peer', [row])),
  ]);
}

function peerTypeOf([key]: (typeof PEERS)[number]): Metric['type'] {
  if (key === 'replicationMs') return 'histogram';
  return key === 'leaseWaitMs' ? 'counter' : 'gauge';
}

function metric<Part extends object>(
  type: Metric['type'],
  group: string,
  [key, help]: MetricRow<Part>,
  parts: readonly (readonly [NodeLabels, Part])[],
): Metric {
  const samples = parts.flatMap(([labels, part]) =>
    samplesOf(key, labels, part[key] as MetricValue),
  );
  const name = nameOf(type, group, key);
  return { name, type, help, ...(key.endsWith('Ms') ? { divisor: 1000 } : {}), samples };
}

/** Unknown values are omitted: 0 would mean something else. */
function samplesOf(key: string, labels: NodeLabels, value: MetricValue): readonly Sample[] {
  if (value === undefined || Number.isNaN(value)) return [];
  if (typeof value === 'number' || typeof value === 'boolean') {
    return [{ labels, value: Number(value) }];
  }
  const label = LABELS[key];
  if (label === undefined) return [{ labels, value: value as HistogramSnapshot }];
  return Object.entries(value).map(([of, count]) => {
    return { labels: { ...labels, [label]: of }, value: count as number };
  });
}

/** `proposeMs` becomes `coxswain_propose_seconds`, and `sentBytes` `coxswain_sent_bytes_total`. */
function nameOf(type: Metric['type'], group: string, key: string): string {
  const words = key
    .replace(/Ms$/, 'Seconds')
    .replaceAll(/[A-Z]/g, (each) => `_${each.toLowerCase()}`);
  const name = ['coxswain', ...(group === '' ? [] : [group]), words].join('_');
  return type === 'counter' ? `${name}_total` : name;
}
