// The labels that identify the cluster and the member of a metric.
import type { MetricsSnapshot } from '../node/index.ts';
import { collectAll, type MetricSource } from './metric.ts';

/** The part of a `RaftNode` that monitors read. */
export interface MonitoredNode {
  /** Returns a snapshot of the node's metrics. */
  metrics(): MetricsSnapshot;
}

export type MetricLabels = Readonly<Record<string, string>>;

export function memberLabels(node: MonitoredNode | undefined): MetricLabels {
  if (node === undefined) return {};
  const { cluster, member } = node.metrics();
  return { cluster_name: cluster, member };
}

/** One source whose samples all have the node's labels, by which rules and dashboards select. */
export function labelledBy(
  node: MonitoredNode | undefined,
  sources: readonly MetricSource[],
): MetricSource {
  const collect = () => {
    const own = memberLabels(node);
    return collectAll(sources).map((metric) => ({
      ...metric,
      samples: metric.samples.map(({ labels, value }) => ({
        labels: { ...own, ...labels },
        value,
      })),
    }));
  };
  return { collect };
}
