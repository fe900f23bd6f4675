// The alerts tab: firing alerts, every rule with its readings, and resolved alerts.

import type {
  AlertSample,
  AlertsSample,
  ReadingSample,
  RuleSample,
  RuleText,
} from '../../messages.ts';
import { banner } from '../cluster/banner.ts';
import { feed } from '../cluster/feed.ts';
import type { PageVerdict } from '../cluster/judge.ts';
import { clock, count, duration, span, zone } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { rest, table } from '../table.ts';

const LEVELS = { info: 'unknown', warning: 'warn', critical: 'bad' } as const;
const CALM: PageVerdict = { level: 'good', title: 'No alert is active', text: '' };

export function alertsPage(all: readonly AlertsSample[]): TemplateResult {
  const active = all.flatMap(({ active }) => active.shown).map(verdictOf);
  const rows = ruleRows(all.flatMap(({ rules }) => rules.shown));
  const stories = all
    .flatMap(({ recent }) => recent.shown)
    .map((alert) => {
      const text = `ended after ${span(alert.forMs)}`;
      return { atMs: alert.atMs, who: about(alert, alert.name), text, tone: 'plain' };
    });
  const isCalm = all.every(({ active }) => active.shown.length === 0 && !active.error);
  return html`${(isCalm ? [CALM] : active).map((each) => banner(each, 'heading'))}
    ${rest(all.map(({ active }) => active))}
    <section class="feed"><h2>Rules</h2>${table(['Rule', 'Fires when', 'Now'], rows)}
    ${rest(all.map(({ rules }) => rules))}</section>
    ${feed(stories, zone, 'Ended', 'None yet.')}`;
}

/** Each process has its own manager. A rule that several of them share is one row. */
export function ruleRows(rules: readonly RuleSample[]): readonly (readonly string[])[] {
  const rows = new Map<string, readonly string[]>();
  for (const rule of rules) {
    const key = rule.name + conditionOf(rule);
    const { more, shown } = rule.readings;
    const own = shown.map((each) => about(each, valueText(rule, each.value)));
    const now = [rows.get(key)?.[2], ...own, more > 0 && '…'].filter(Boolean).join(', ');
    rows.set(key, [rule.name, conditionOf(rule), now]);
  }
  return [...rows.values()].map((row) => row.map((text) => text || 'no reading'));
}

function verdictOf(alert: AlertSample): PageVerdict {
  const now = `Now ${valueText(alert, alert.value)}; it fires when ${conditionOf(alert)}.`;
  return {
    level: LEVELS[alert.severity],
    title: about(alert, alert.name),
    text: `${now} Since ${clock(alert.atMs)} ${zone(alert.atMs)}, for ${span(alert.forMs)}.`,
    todo: alert.advice,
  };
}

function about({ of }: ReadingSample, text: string): string {
  return of === undefined ? text : `${of}: ${text}`;
}

function conditionOf(rule: RuleText): string {
  return `${rule.metric} ${rule.when} ${valueText(rule, rule.threshold)}`;
}

/** The name of a reading ends with its unit. */
function valueText({ metric }: RuleText, value: number | undefined): string {
  if (value === undefined) return 'not known';
  if (metric.endsWith('_ms')) return duration(value);
  if (metric.endsWith('_bytes')) return `${count(value / 2 ** 20)} MiB`;
  return value < 100 ? `${+value.toFixed(2)}` : count(value);
}
