// The labels that identify the cluster and the member of a metric.
import type { MetricsSnapshot } from '../node/index.ts';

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
