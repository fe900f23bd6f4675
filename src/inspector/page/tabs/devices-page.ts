// The tab for the devices of a hub.
import type { DeviceSample, TruncatedList } from '../../messages.ts';
import { amount, count, span } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { rest, table } from '../table.ts';

/** A device may call any member, so the latest sync counts. The order is stable between reports. */
export function devicesOf(parts: readonly TruncatedList<DeviceSample>[]): readonly DeviceSample[] {
  const devices = new Map<string, DeviceSample>();
  for (const device of parts.flatMap(({ shown }) => shown)) {
    if (ageOf(device) <= ageOf(devices.get(device.site))) devices.set(device.site, device);
  }
  const { compare } = new Intl.Collator('en', { numeric: true });
  return [...devices.values()].sort((a, b) => b.held - a.held || compare(a.site, b.site));
}

export function devicesPage(
  devices: readonly DeviceSample[],
  parts: readonly TruncatedList<DeviceSample>[],
): TemplateResult {
  const rows = devices.map(({ ageMs, held, site }) => {
    return [site, ageMs === undefined ? 'never' : `${span(ageMs)} ago`, count(held)];
  });
  const head = ['Device', 'Last sync', 'Held changes'];
  return html`<section class="feed"><h2>${amount(rows.length, 'device', 'devices')}</h2>
    ${table(head, rows, 'rows')}${rest(parts.slice(0, 1))}</section>`;
}

function ageOf(device: DeviceSample | undefined): number {
  return device?.ageMs ?? Number.POSITIVE_INFINITY;
}
