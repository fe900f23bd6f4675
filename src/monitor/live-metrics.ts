// The metrics of the namespaces that a process follows with `live`.
import type { Reading } from './alerts/alert-rule.ts';
import type { Metric } from './metric.ts';
import { type MonitorPart, type MonitorRow, metricsOf, row } from './monitors/monitor-table.ts';

export interface LiveStats {
  readonly namespace: string;
  readonly source: string;
  readonly ageMs: number;
  readonly revision: number;
  readonly ignoredCount: number;
}

const SOURCES = ['cluster', 'disk', 'cache', 'defaults'];
const LIVE: readonly MonitorRow[] = [
  {
    ...row('ageMs', 'live_age_seconds', 'gauge', 'Time since the cluster confirmed the values'),
    divisor: 1000,
  },
  row('revision', 'live_revision', 'gauge', 'The values include every change up to this revision'),
  row('ignoredCount', 'live_ignored_keys', 'gauge', 'Keys whose current values cannot be used'),
  row('source', 'live_source', 'gauge', '1 for the source of the values'),
];

export function liveMetrics(all: readonly LiveStats[]): readonly Metric[] {
  // A series must be unique, so several readers of one namespace show their worst values.
  const worst = new Map<string, LiveStats>();
  for (const one of all) {
    const other = worst.get(one.namespace) ?? one;
    worst.set(one.namespace, {
      ...(one.ageMs > other.ageMs ? one : other),
      revision: Math.min(one.revision, other.revision),
      ignoredCount: Math.max(one.ignoredCount, other.ignoredCount),
    });
  }
  return metricsOf(LIVE, [...worst.values()].flatMap(partsOf));
}

/** The worst age in the process. It is 0 without readers, so that alerts resolve. */
export function liveReadings(all: readonly LiveStats[], member: string): readonly Reading[] {
  const oldestMs = all.reduce((most, { ageMs }) => Math.max(most, ageMs), 0);
  return [['live_age_ms', Math.min(oldestMs, Number.MAX_SAFE_INTEGER), member]];
}

function partsOf(stats: LiveStats): readonly MonitorPart[] {
  const { ageMs, ignoredCount, namespace, revision } = stats;
  const sources = SOURCES.map((source) => ({
    of: namespace,
    labels: { namespace, source },
    values: { source: Number(source === stats.source) },
  }));
  return [
    { of: namespace, labels: { namespace }, values: { ageMs, ignoredCount, revision } },
    ...sources,
  ];
}
