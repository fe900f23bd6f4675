// Reports a file of tokens that cannot be used. Tokens that were removed from it still work then.
import type { Readings } from './alerts/alert-rule.ts';
import { type MonitoredNode, memberLabels } from './member-labels.ts';
import type { MetricSource } from './metric.ts';
import { metricsOf, readingsOf, row } from './monitors/monitor-table.ts';

const KEY = 'tokens_file_failing';
const ROWS = [row(KEY, KEY, 'gauge', '1 while the file of tokens cannot be used')];

/** `isFileFailing` is undefined if the member has no such file. */
export function tokenMetrics(
  node: MonitoredNode,
  tokens: { readonly isFileFailing: boolean | undefined } | undefined,
): MetricSource & Readings {
  const parts = () => {
    const values = { [KEY]: Number(tokens?.isFileFailing === true) };
    const labels = memberLabels(node);
    return [{ of: labels['member'], labels, values }];
  };
  return {
    collect: () => metricsOf(ROWS, tokens?.isFileFailing === undefined ? [] : parts()),
    read: () => readingsOf(parts()),
  };
}
