// The tabs beside the cluster tab. A tab that would be empty is not shown.

import type { MachineSample, TruncatedList } from '../../messages.ts';
import { banner } from '../cluster/banner.ts';
import { OLD_MS, type ReceivedReport, streamsOf, witnesses } from '../data/reports.ts';
import { span } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { rest } from '../table.ts';
import { alertsPage } from './alerts-page.ts';
import { devicesOf, devicesPage } from './devices-page.ts';
import { machineCard } from './machines-page.ts';
import { card, conflictTable, datedCard, streamCard } from './streams-page.ts';

export interface Tab {
  /** Also the tab's name in the URL. */
  readonly title: string;
  /** How many things need attention there. */
  readonly alarms: number;
  readonly body: TemplateResult;
}

export function tabsOf(all: readonly ReceivedReport[]): readonly Tab[] {
  const watching = witnesses(all, 'alerts');
  const alerts = watching.flatMap(({ report }) => report.alerts ?? []);
  return [
    ...machinesTab(all),
    ...streamTab(all, 'sites', 'Sites'),
    ...devicesTab(all),
    ...streamTab(all, 'databases', 'Databases'),
    ...tab(watching, 'Alerts', sizeOf(alerts.map(({ active }) => active)), alertsPage(alerts)),
  ];
}

export function machinesOf(all: readonly ReceivedReport[]): readonly MachineSample[] {
  return witnesses(all, 'machines').flatMap(({ report }) => report.machines?.shown ?? []);
}

function machinesTab(all: readonly ReceivedReport[]): readonly Tab[] {
  const watching = witnesses(all, 'machines');
  const parts = watching.flatMap(({ report }) => report.machines ?? []);
  const machines = machinesOf(all);
  const body = html`<section class="cards wide">${machines.map(machineCard)}</section>
    ${rest(parts)}`;
  return tab(watching, 'Machines', machines.filter(({ level }) => level !== 'good').length, body);
}

function devicesTab(all: readonly ReceivedReport[]): readonly Tab[] {
  const watching = witnesses(all, 'devices');
  const parts = watching.flatMap(({ report }) => report.devices ?? []);
  const devices = devicesOf(parts);
  const alarms = devices.filter(({ held }) => held > 0).length;
  return tab(watching, 'Devices', alarms, devicesPage(devices, parts));
}

function streamTab(
  all: readonly ReceivedReport[],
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
  watching: readonly ReceivedReport[],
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

function sizeOf(parts: readonly TruncatedList<unknown>[]): number {
  return parts.reduce((sum, { more, shown }) => sum + shown.length + more, 0);
}
