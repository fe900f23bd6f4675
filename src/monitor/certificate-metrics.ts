// Reports how long the certificates of a member stay valid.
import type { Readings } from './alerts/alert-rule.ts';
import { type MonitoredNode, memberLabels } from './member-labels.ts';
import type { MetricSource } from './metric.ts';
import { metricsOf, readingsOf, row } from './monitors/monitor-table.ts';

/** The alert and the warning both begin two weeks ahead. */
export const EXPIRY_NOTICE_MS: number = 14 * 86_400_000;

const KEY = 'certificate_remaining_ms';
const HELP = 'Time until the certificate expires';
const ROWS = [{ ...row(KEY, 'certificate_remaining_seconds', 'gauge', HELP), divisor: 1000 }];

/** The reading for alerts is that of the certificate which expires first. */
export function certificateMetrics(
  node: MonitoredNode,
  certificates: { remainingMs(): readonly (readonly [kind: string, ms: number])[] },
): MetricSource & Readings {
  return {
    collect: () => {
      const parts = certificates.remainingMs().map(([certificate, ms]) => {
        const labels = { ...memberLabels(node), certificate };
        return { of: certificate, labels, values: { [KEY]: ms } };
      });
      return metricsOf(ROWS, parts);
    },
    read: () => {
      const times = certificates.remainingMs().map(([, ms]) => ms);
      const labels = memberLabels(node);
      const values = { [KEY]: times.length > 0 ? Math.min(...times) : undefined };
      return readingsOf([{ of: labels['member'], labels, values, isOver: true }]);
    },
  };
}
