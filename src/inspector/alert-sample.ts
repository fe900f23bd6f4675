// Converts alerts and their rules into the samples that are sent to the page.
import type { Alert, AlertPhase, AlertRule, RuleReading, RuleReport } from '../monitor/index.ts';
import type { AlertSample, AlertsSample, RuleSample, RuleText } from './messages.ts';
import type { InspectedAlerts } from './options.ts';
import { partOf, short, shortName } from './part.ts';

const MAX_ACTIVE = 50;
const MAX_RECENT = 20;
const MAX_RULES = 50;
const MAX_READINGS = 4;
const URGENCY: readonly RuleText['severity'][] = ['critical', 'warning', 'info'];
const PHASES: readonly AlertPhase[] = ['firing', 'clearing', 'pending', 'calm'];

export function alertSamples(alerts: InspectedAlerts, nowMs: number): AlertsSample {
  const sampleOf = (alert: Alert) => sampleAt(alert, nowMs);
  const urgency = ({ rule }: Alert): number => URGENCY.indexOf(rule.severity);
  const active = [...alerts.active()].sort((one, other) => urgency(one) - urgency(other));
  return {
    active: partOf(active, MAX_ACTIVE, sampleOf),
    recent: partOf([...alerts.recent()].reverse(), MAX_RECENT, sampleOf),
    rules: partOf(alerts.rules(), MAX_RULES, ruleOf),
  };
}

function sampleAt({ firedAt, of, resolvedAt, rule, value }: Alert, nowMs: number): AlertSample {
  const times = { atMs: resolvedAt ?? firedAt, forMs: (resolvedAt ?? nowMs) - firedAt };
  return { ...textOf(rule), of: of && shortName(of), value, ...times };
}

function ruleOf({ readings, rule }: RuleReport): RuleSample {
  const phase = (reading: RuleReading): number => PHASES.indexOf(reading.phase);
  const sorted = [...readings].sort((one, other) => phase(one) - phase(other));
  const toSample = ({ of, value }: RuleReading) => ({ of: of && shortName(of), value });
  return { ...textOf(rule), readings: partOf(sorted, MAX_READINGS, toSample) };
}

function textOf({ advice, metric, name, severity, threshold, when }: AlertRule): RuleText {
  const texts = { name: shortName(name), metric: shortName(metric), advice: short(advice) };
  return { ...texts, when, threshold, severity };
}
