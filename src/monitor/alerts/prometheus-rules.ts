// Renders the built-in alerts as a Prometheus rule file.
import { type AlertRulesOptions, type ReadyRule, readyRules } from './ready-rules.ts';

/**
 * Returns the rules of `alertRules` as YAML, for `rule_files` in Prometheus 2.42 or later. The
 * package ships the result for the default options as `dist/monitor/alerts.yml`. Throws
 * ERR_INVALID_OPTION.
 */
export function prometheusRules(options: AlertRulesOptions = {}): string {
  const rules = readyRules('prometheusRules', options).map(textOf);
  return `groups:\n  - name: coxswain\n    rules:\n${rules.join('')}`;
}

function textOf(row: ReadyRule): string {
  const { advice, holdMs = 0, keepMs = 0, name, severity } = row.rule;
  const fields = [
    `- alert: ${name}`,
    // Quoted as in JSON, which YAML reads as well.
    `  expr: ${JSON.stringify(expressionOf(row))}`,
    `  for: ${holdMs / 1000}s`,
    `  keep_firing_for: ${keepMs / 1000}s`,
    `  labels: { severity: ${severity} }`,
    `  annotations: { summary: ${JSON.stringify(advice)} }`,
  ];
  return fields.map((line) => `      ${line}\n`).join('');
}

function expressionOf({ also, only, query, rule }: ReadyRule): string {
  const { clear, metric, name, threshold, when } = rule;
  const unit = metric.endsWith('_ms') ? 1000 : 1;
  const begins = `${query} ${when} ${threshold / unit}`;
  const parts = [only === undefined ? begins : `(${begins}) and ${only}`];
  if (clear !== undefined) {
    // Hysteresis: a firing alert continues until the value crosses the `clear` threshold.
    const firing = `ALERTS{alertname="${name}", alertstate="firing"}`;
    const goesOn = `${query} ${when} ${clear / unit}`;
    parts.push(`(${goesOn}) and ignoring (alertname, alertstate, severity) ${firing}`);
  }
  if (also !== undefined) parts.push(also);
  return parts.length === 1 ? begins : parts.map((part) => `(${part})`).join(' or ');
}
