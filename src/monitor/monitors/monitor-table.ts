// Every metric of the monitors: its name for alerts, and its name and help text for the exporters.
// Users' dashboards depend on the names, so they never change.
import type { HistogramSnapshot } from '../../lib/histogram.ts';
import type { Reading } from '../alerts/alert-rule.ts';
import type { MetricLabels } from '../member-labels.ts';
import type { Metric } from '../metric.ts';

export interface MonitorRow {
  /** The name in `metrics()` and in readings. */
  readonly key: string;
  readonly name: string;
  readonly type: Metric['type'];
  readonly help: string;
  readonly divisor?: number;
}

/** The values for one subject, such as a peer. Unknown values are undefined. */
export interface MonitorPart {
  readonly of: string | undefined;
  readonly labels: MetricLabels;
  readonly values: Readonly<Record<string, number | HistogramSnapshot | undefined>>;
  /** True if the unknown values may never become known, so their alerts resolve. */
  readonly isOver?: boolean;
}

export const SYNC: readonly MonitorRow[] = [
  row('sync_lag', 'sync_lag_revisions', 'gauge', 'Changes from the peer not yet applied here'),
  {
    ...row('sync_lag_ms', 'sync_lag_seconds', 'gauge', 'Age of the oldest unapplied change'),
    divisor: 1000,
  },
  row(
    'sync_unsent',
    'sync_unsent_changes',
    'gauge',
    'Changes here that the peer has not confirmed',
  ),
  row(
    'sync_success_rate',
    'sync_success_ratio',
    'gauge',
    'Fraction of the records in the last minutes that succeeded',
  ),
  row(
    'sync_stalled',
    'sync_stalled',
    'gauge',
    '1 while changes are pending and replication makes no progress',
  ),
  {
    ...row(
      'sync_silent_ms',
      'sync_silent_seconds',
      'gauge',
      'Time since the peer was last heard from',
    ),
    divisor: 1000,
  },
  {
    ...row(
      'sync_paused_ms',
      'sync_paused_seconds',
      'gauge',
      'Time since the peer was paused, or 0',
    ),
    divisor: 1000,
  },
  row('sync_waiting', 'sync_waiting', 'gauge', '1 while a restored site waits for its operator'),
  row('conflict_count', 'sync_conflicts', 'gauge', 'Unresolved conflicts'),
  row(
    'conflicts_evicted',
    'sync_conflicts_evicted_total',
    'counter',
    'Conflict records that were evicted with a losing write',
  ),
  row('retry_count', 'sync_retries_total', 'counter', 'Attempts that were retried'),
  row('records_synced', 'sync_records_total', 'counter', 'Records that were written'),
  row('error_count', 'sync_errors_total', 'counter', 'Records and attempts that failed'),
  row('sync_tasks', 'sync_tasks', 'gauge', 'Unfinished tasks of the engine, by state'),
  row('sync_differs', 'sync_differs', 'gauge', '1 if the last completed check found differences'),
  row(
    'sync_differing_keys',
    'sync_differing_keys',
    'gauge',
    'Keys that differed in the last check',
  ),
  {
    ...row(
      'sync_check_age_ms',
      'sync_check_age_seconds',
      'gauge',
      'Age of the last completed check',
    ),
    divisor: 1000,
  },
  row('check_count', 'sync_checks_total', 'counter', 'Consistency checks that were completed'),
  row(
    'check_failure_count',
    'sync_check_failures_total',
    'counter',
    'Consistency checks that failed',
  ),
  row(
    'keys_repaired',
    'sync_repaired_keys_total',
    'counter',
    'Keys that checks have repaired here',
  ),
];

export const SYSTEM: readonly MonitorRow[] = [
  row('cpu_usage', 'system_cpu_ratio', 'gauge', 'CPU time of the process; 1 is one core'),
  row(
    'memory_usage',
    'system_memory_ratio',
    'gauge',
    "Resident memory as a fraction of the container's limit, or else of the machine's memory",
  ),
  row('disk_usage', 'system_disk_ratio', 'gauge', "Used fraction of the data directory's disk"),
  row(
    'network_traffic',
    'system_network_bytes_per_second',
    'gauge',
    'Bytes per second that the member sends and receives',
  ),
  row('loop_utilization', 'system_loop_ratio', 'gauge', 'Busy fraction of the event loop'),
];

export const REQUESTS: readonly MonitorRow[] = [
  row('request_count', 'requests_total', 'counter', 'Finished requests'),
  row('error_count', 'request_errors_total', 'counter', 'Requests that failed'),
  {
    ...row('durations', 'request_seconds', 'histogram', 'Time from a request to its response'),
    divisor: 1000,
  },
];

export const BUSINESS: readonly MonitorRow[] = [
  row('config_changes', 'config_changes_total', 'counter', 'Revisions of the keys'),
];

export const ALERTS: readonly MonitorRow[] = [
  row('active', 'alerts_active', 'gauge', 'Firing alerts, by rule'),
  row(
    'failures',
    'alert_notices_failed_total',
    'counter',
    'Alert notifications that could not be delivered',
  ),
];

export function row(key: string, name: string, type: Metric['type'], help: string): MonitorRow {
  return { key, name: `coxswain_${name}`, type, help };
}

export function metricsOf(
  rows: readonly MonitorRow[],
  parts: readonly MonitorPart[],
): readonly Metric[] {
  return rows.flatMap(({ key, ...about }) => {
    const samples = parts.flatMap(({ labels, values }) => {
      const value = values[key];
      return value === undefined ? [] : [{ labels, value }];
    });
    return samples.length === 0 ? [] : [{ ...about, samples }];
  });
}

export function readingsOf(parts: readonly MonitorPart[]): readonly Reading[] {
  return parts.flatMap(({ isOver, of, values }) => {
    return Object.entries(values).flatMap(([key, known]): readonly Reading[] => {
      const value = known ?? (isOver === true ? 'gone' : undefined);
      if (value === undefined || typeof value === 'object') return [];
      return [of === undefined ? [key, value] : [key, value, of]];
    });
  });
}
