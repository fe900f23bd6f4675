// Renders the built-in alerts as a Prometheus rule file.
import { checkOptions, type Rule } from '../../lib/check-arguments.ts';
import { type AlertRulesOptions, type ReadyRule, RULE_OPTIONS, readyRules } from './ready-rules.ts';

/** The options of `prometheusRules`. */
export interface PrometheusRulesOptions extends AlertRulesOptions {
  /**
   * The labels that tell clusters apart beside `cluster_name`, such as `['job']`. Alerts keep them.
   * Each must have one value for all members of a cluster. Default: none.
   */
  readonly by?: readonly string[] | undefined;
}

/** These labels differ within one cluster, so no rule would see all its members. */
const INNER_LABELS: readonly string[] = ['instance', 'member', 'peer', 'machine', 'job_name', 'le'];
const LABELS: Rule = {
  accepted: `a list of label names, such as ['job'], without ${INNER_LABELS.join(', ')}`,
  accepts: (value) => Array.isArray(value) && [...value].every(isClusterLabel),
};

/** A cluster has one leader. An `AlertManager` sees one cluster, and needs no such rule. */
const SHARED_NAME: ReadyRule = {
  rule: {
    name: 'cluster-name-shared',
    metric: 'leaders',
    when: '>',
    threshold: 1,
    holdMs: 600_000,
    keepMs: 60_000,
    severity: 'warning',
    advice:
      "Clusters with one name hide each other's faults: use prometheusRules({ by: ['job'] })," +
      ' and scrape each member once.',
  },
  query: 'sum by (cluster_name) (coxswain_role{role="leader"})',
};

/**
 * Returns the rules of `alertRules` as YAML, for `rule_files` in Prometheus 2.42 or later. One more
 * rule warns of clusters that the rules cannot tell apart. The package ships the result for the
 * default options as `dist/monitor/alerts.yml`. Throws ERR_INVALID_OPTION.
 */
export function prometheusRules(options: PrometheusRulesOptions = {}): string {
  checkOptions('prometheusRules', options, { ...RULE_OPTIONS, by: LABELS });
  const cluster = [...new Set(['cluster_name', ...(options.by ?? [])])].join(', ');
  const rules = [...readyRules(options), SHARED_NAME].map((row) => textOf(row, cluster));
  return `groups:\n  - name: coxswain\n    rules:\n${rules.join('')}`;
}

function isClusterLabel(name: unknown): boolean {
  return (
    typeof name === 'string' && /^(?!__)[a-z_]\w*$/i.test(name) && !INNER_LABELS.includes(name)
  );
}

/** `cluster` lists the labels that identify a cluster. */
function textOf(row: ReadyRule, cluster: string): string {
  const expression = expressionOf(row).replaceAll('(cluster_name', `(${cluster}`);
  const { advice, holdMs = 0, keepMs = 0, name, severity } = row.rule;
  const fields = [
    `- alert: ${name}`,
    // Quoted as in JSON, which YAML reads as well.
    `  expr: ${JSON.stringify(expression)}`,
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
