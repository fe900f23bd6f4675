// The tabs beside that of the cluster. One that would be empty does not exist.
import { html, type TemplateResult } from 'lit-html';
import type { Part } from '../messages.ts';
import { alertsPage } from './alerts-page.ts';
import { banner } from './banner.ts';
import { span } from './format.ts';
import { type Heard, OLD_MS, streamsOf, witnesses } from './reports.ts';
import { card, conflictTable, datedCard, streamCard } from './streams-page.ts';
import { rest } from './table.ts';

export interface Tab {
  /** Also its name in the address of the page. */
  readonly title: string;
  /** How many things need attention there. */
  readonly alarms: number;
  readonly body: TemplateResult;
}

export function tabsOf(all: readonly Heard[]): readonly Tab[] {
  const watching = witnesses(all, 'alerts');
  const alerts = watching.flatMap(({ report }) => report.alerts ?? []);
  return [
    ...streamTab(all, 'sites', 'Sites'),
    ...streamTab(all, 'databases', 'Databases'),
    ...tab(watching, 'Alerts', sizeOf(alerts.map(({ active }) => active)), alertsPage(alerts)),
  ];
}

function streamTab(
  all: readonly Heard[],
  kind: 'sites' | 'databases',
  title: string,
): readonly Tab[] {
  const watching = witnesses(all, kind);
  const parts = watching.flatMap(({ report }) => report[kind] ?? []);
  // Each process has its own tasks and checks.
  const working = kind === 'sites' ? witnesses(all, 'cards') : [];
  const work = working.flatMap(({ report }) => report.cards ?? []);
  const cards = [
    ...streamsOf(parts).map(streamCard),
    ...work.flatMap(({ shown }) => shown).map(datedCard),
  ];
  const ill = cards.filter(({ level }) => /bad|warn/.test(level));
  // All members of a cluster have the same conflicts.
  const deciding = kind === 'sites' ? witnesses(all, 'conflicts').slice(0, 1) : [];
  const conflicts = deciding.flatMap(({ report }) => report.conflicts ?? []);
  const body = html`<section class="cards">${cards.map(card)}</section>
    ${rest([...parts, ...work])}${conflicts.map(conflictTable)}`;
  return tab([...watching, ...working, ...deciding], title, ill.length + sizeOf(conflicts), body);
}

function tab(
  watching: readonly Heard[],
  title: string,
  alarms: number,
  body: TemplateResult,
): readonly Tab[] {
  if (watching.length === 0) return [];
  const ageMs = Math.min(...watching.map((heard) => heard.ageMs));
  if (ageMs <= OLD_MS) return [{ title, alarms, body }];
  const text = `Last heard ${span(ageMs)} ago.`;
  const old = banner({ level: 'unknown', title: 'Old data', text }, 'heading');
  return [{ title, alarms, body: html`${old}${body}` }];
}

function sizeOf(parts: readonly Part<unknown>[]): number {
  return parts.reduce((sum, { more, shown }) => sum + shown.length + more, 0);
}
