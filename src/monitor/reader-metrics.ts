// The metrics of the readers of `live` that report to a member. Prometheus learns from them what is
// wrong with a worker, without scraping that worker.
import type { Readings } from './alerts/alert-rule.ts';
import { type MonitoredNode, memberLabels } from './member-labels.ts';
import type { MetricSource } from './metric.ts';
import { metricsOf, row } from './monitors/monitor-table.ts';

interface ReaderStats {
  readonly namespace: string;
  readonly isStale: boolean;
  readonly ignoredCount: number;
}

const ROWS = [
  row('count', 'readers', 'gauge', 'Readers of live keys that report to this member'),
  row('stale', 'readers_stale', 'gauge', 'Readers that do not follow the cluster'),
  row('ignored', 'readers_ignored_keys', 'gauge', 'The most keys that one reader cannot use'),
];

export function readerMetrics(
  node: MonitoredNode,
  readers: () => readonly ReaderStats[],
): MetricSource & Readings {
  return {
    collect: () => {
      const byNamespace = Map.groupBy(readers(), ({ namespace }) => namespace);
      const labels = memberLabels(node);
      const parts = [...byNamespace].map(([namespace, group]) => {
        return { of: namespace, labels: { ...labels, namespace }, values: totalsOf(group) };
      });
      return metricsOf(ROWS, parts);
    },
    // The readings are 0 without readers, so that alerts resolve.
    read: () => {
      const { ignored, stale } = totalsOf(readers());
      const { member } = node.metrics();
      return [
        ['readers_stale', stale, member],
        ['live_ignored_keys', ignored, member],
      ];
    },
  };
}

function totalsOf(readers: readonly ReaderStats[]): Record<'count' | 'ignored' | 'stale', number> {
  return {
    count: readers.length,
    stale: readers.filter(({ isStale }) => isStale).length,
    ignored: readers.reduce((most, { ignoredCount }) => Math.max(most, ignoredCount), 0),
  };
}
