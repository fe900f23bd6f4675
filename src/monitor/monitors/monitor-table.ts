// Every number of the monitors: its name for alerts, and its name and meaning for the exporters.
// The names are in people's dashboards, so they never change.
import type { HistogramSnapshot } from '../../lib/histogram.ts';
import type { Reading } from '../alerts/alert-rule.ts';
import type { Labels } from '../member-labels.ts';
import type { Metric } from '../metric.ts';

export interface MonitorRow {
  /** The name in `metrics()` and in readings. */
  readonly key: string;
  readonly name: string;
  readonly type: Metric['type'];
  readonly help: string;
  readonly divisor?: number;
}

/** Numbers that belong together, such as those of one peer. What is not known is undefined. */
export interface MonitorPart {
  readonly of: string | undefined;
  readonly labels: Labels;
  readonly values: Readonly<Record<string, number | HistogramSnapshot | undefined>>;
  /** True when what is not known may never be, so alerts about it end. */
  readonly isOver?: boolean;
}

export const SYNC: readonly MonitorRow[] = [
  row('sync_lag', 'sync_lag_revisions', 'gauge', 'Changes of the peer that are not applied here'),
  {
    ...row('sync_lag_ms', 'sync_lag_seconds', 'gauge', 'Age of the oldest change not applied'),
    divisor: 1000,
  },
  row(
    'sync_success_rate',
    'sync_success_ratio',
    'gauge',
    'Records that succeeded, of those tried in the last minutes',
  ),
  row(
    'sync_stalled',
    'sync_stalled',
    'gauge',
    '1 while there is something to do and nothing moves',
  ),
  {
    ...row('sync_silent_ms', 'sync_silent_seconds', 'gauge', 'Time since the peer was last heard'),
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
  row('conflict_count', 'sync_conflicts', 'gauge', 'Conflicts that are not decided'),
  row('retry_count', 'sync_retries_total', 'counter', 'Attempts that were repeated'),
  row('records_synced', 'sync_records_total', 'counter', 'Records that were written'),
  row('error_count', 'sync_errors_total', 'counter', 'Records and attempts that failed'),
  row(
    'sync_tasks',
    'sync_tasks',
    'gauge',
    'Tasks of the engine that have not ended, by their state',
  ),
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
    "Resident memory, of the container's limit or else of the machine's memory",
  ),
  row('disk_usage', 'system_disk_ratio', 'gauge', 'Used part of the disk that holds the folder'),
  row(
    'network_traffic',
    'system_network_bytes_per_second',
    'gauge',
    'What the member sends and receives',
  ),
  row('loop_utilization', 'system_loop_ratio', 'gauge', 'Part of the time the event loop is busy'),
];

export const REQUESTS: readonly MonitorRow[] = [
  row('request_count', 'requests_total', 'counter', 'Requests that have ended'),
  row('error_count', 'request_errors_total', 'counter', 'Requests that failed'),
  {
    ...row('durations', 'request_seconds', 'histogram', 'Time from a request to its answer'),
    divisor: 1000,
  },
];

export const BUSINESS: readonly MonitorRow[] = [
  row('config_changes', 'config_changes_total', 'counter', 'Revisions of the keys'),
];

export const ALERTS: readonly MonitorRow[] = [
  row('active', 'alerts_active', 'gauge', 'Alerts that fire now, by their rule'),
  row(
    'failures',
    'alert_notices_failed_total',
    'counter',
    'Notices about alerts that could not be delivered',
  ),
];

function row(key: string, name: string, type: Metric['type'], help: string): MonitorRow {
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
