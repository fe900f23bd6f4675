// Describes the devices of a hub for the page.
import type { DeviceSample, TruncatedList } from './messages.ts';
import type { InspectedHub } from './options.ts';
import { partOf, shortName } from './part.ts';

const MAX_DEVICES = 1000;

/** Undefined if there are none. Those with held changes come first, then the longest absent. */
export function deviceSamples(
  hub: InspectedHub,
  wallMs: number,
): TruncatedList<DeviceSample> | undefined {
  const devices = hub.peers().filter(({ isDevice }) => isDevice === true);
  if (devices.length === 0) return undefined;
  devices.sort(
    (a, b) => b.deadLetters - a.deadLetters || (a.lastSyncedAt ?? 0) - (b.lastSyncedAt ?? 0),
  );
  return partOf(devices, MAX_DEVICES, ({ deadLetters, lastSyncedAt = 0, site }) => ({
    site: shortName(site),
    held: deadLetters,
    ageMs: lastSyncedAt === 0 ? undefined : Math.max(0, Math.round(wallMs - lastSyncedAt)),
  }));
}
