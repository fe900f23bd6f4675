// Reports the recurring jobs that fail or are overdue. Only the leader does, because on a member
// that is cut off or behind, every job looks overdue.
import type { Readings } from './alerts/alert-rule.ts';
import type { MonitoredNode } from './member-labels.ts';
import type { MetricSource } from './metric.ts';
import { type MonitorPart, metricsOf, readingsOf, row } from './monitors/monitor-table.ts';

export interface JobStats {
  readonly name: string;
  readonly lastRun?: { readonly result: string } | undefined;
  readonly isOverdue: boolean;
}

const ROWS = [
  row('job_failed', 'job_failed', 'gauge', '1 if the last attempt at a run of the job failed'),
  row('job_overdue', 'job_overdue', 'gauge', '1 while no process begins a run that is due'),
];

export function jobMetrics(
  node: MonitoredNode,
  list: () => readonly JobStats[],
): MetricSource & Readings {
  const known = new Set<string>();
  const parts = (): readonly MonitorPart[] => {
    const { cluster, member, role } = node.metrics();
    return (role === 'leader' ? list() : []).map(({ isOverdue, lastRun, name }) => ({
      of: name,
      // Prometheus gives each series a label `job` of its own.
      labels: { cluster_name: cluster, member, job_name: name },
      values: { job_failed: Number(lastRun?.result === 'failed'), job_overdue: Number(isOverdue) },
    }));
  };
  return {
    collect: () => metricsOf(ROWS, parts()),
    read: () => {
      const present = new Map(parts().map((part) => [part.of ?? '', part]));
      for (const name of present.keys()) known.add(name);
      // The job was removed, or another member leads now.
      const values = { job_failed: undefined, job_overdue: undefined };
      const partOf = (of: string) => present.get(of) ?? { of, labels: {}, values, isOver: true };
      return readingsOf([...known].map(partOf));
    },
  };
}
