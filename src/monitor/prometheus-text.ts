// Renders metrics in the Prometheus text exposition format, which most other systems read too.
import { printable } from '../errors.ts';
import {
  checkSources,
  collectAll,
  distributionOf,
  type Metric,
  type MetricSource,
} from './metric.ts';

/** The `content-type` of `prometheusText`. */
export const prometheusType: string = 'text/plain; version=0.0.4; charset=utf-8';

/**
 * Returns the response body for `GET /metrics`. It can be concatenated with another exporter's.
 * Throws ERR_INVALID_OPTION.
 *
 * ```ts
 * response.setHeader('content-type', prometheusType);
 * response.end(prometheusText([nodeMetrics(node)]));
 * ```
 */
export function prometheusText(sources: readonly MetricSource[]): string {
  checkSources('prometheusText', sources);
  return collectAll(sources).map(textOf).join('');
}

function textOf({ divisor = 1, help, name, samples, type }: Metric): string {
  const lines = [`# HELP ${name} ${escapeHelp(help)}`, `# TYPE ${name} ${type}`];
  for (const { labels, value } of samples) {
    // A histogram has two dozen lines with the same labels.
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escapeLabel(text)}"`);
    const own = pairs.join();
    if (typeof value === 'number') {
      lines.push(`${name}{${own}} ${numberText(value / divisor)}`);
      continue;
    }
    const { bounds, counts } = distributionOf(value, divisor);
    const start = `${name}_bucket{${own}${own === '' ? '' : ','}le="`;
    for (const [at, bound] of bounds.entries()) {
      lines.push(`${start}${numberText(bound)}"} ${counts[at] ?? 0}`);
    }
    lines.push(`${start}+Inf"} ${value.count}`);
    lines.push(`${name}_sum{${own}} ${numberText(value.sum / divisor)}`);
    lines.push(`${name}_count{${own}} ${value.count}`);
  }
  return `${lines.join('\n')}\n`;
}

function numberText(value: number): string {
  if (Number.isNaN(value)) return 'NaN';
  if (Number.isFinite(value)) return String(value);
  return value > 0 ? '+Inf' : '-Inf';
}

/** The format has no escape for other control characters, so those are spelt out as in JSON. */
function escapeHelp(text: string): string {
  return text
    .replace(/[^\n\t]+/g, printable)
    .replaceAll('\\', '\\\\')
    .replaceAll('\n', '\\n');
}

function escapeLabel(text: string): string {
  return escapeHelp(text).replaceAll('"', '\\"');
}
