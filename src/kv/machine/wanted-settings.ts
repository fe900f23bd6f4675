// Decides which of its start settings a new leader proposes. While members are restarted one by one
// with new settings, members with old ones may lead as well. So a setting wins if it is new and
// keeps more. A member with old settings can then never make the others forget data. A setting that
// a user has changed is never proposed.
import type { OwnCommandContext } from '../../contracts/index.ts';
import type { KvCommand } from '../commands/commands.ts';
import { KV_SINCE } from '../commands/machine-versions.ts';
import { checkSettings, type KvSettings } from '../commands/settings.ts';
import type { MemoryQuota } from '../quota/memory-quota.ts';
import type { KvState } from '../state/kv-state.ts';

/** In a cluster of one member, every setting that has changed counts. */
export function wantedSettings(
  state: KvState,
  given: Partial<KvSettings>,
  { machineVersion, members }: OwnCommandContext,
  memory: Pick<MemoryQuota, 'keepBytes'>,
): KvCommand | undefined {
  if (machineVersion < KV_SINCE.replicatedSettings) return undefined;
  const { adopted, settings } = state;
  const { count } = adopted;
  // A cluster begins with the settings of its first leader. All of them go into the log.
  if (count === 0) {
    const first = checkSettings({ keepBytes: firstKeepBytes(state, memory.keepBytes), ...given });
    return { type: 'configure', settings: first, adopts: 0 };
  }
  const isAlone = members === 1;
  const wanted = Object.entries(given).filter(([name, value]) => {
    if (isChanged(state, name)) return false;
    const before = adopted.settings[name as keyof KvSettings];
    return isAlone ? value !== before : isMore(value, before);
  });
  if (wanted.length === 0) return undefined;
  const changes = wanted.map(([name, value]) => {
    const now = settings[name as keyof KvSettings];
    return [name, isAlone || isMore(value, now) ? value : now];
  });
  return { type: 'configure', settings: Object.fromEntries(changes), adopts: count };
}

/** Says which start settings have no effect, now or once this member leads. */
export function unusedSettings(
  state: KvState,
  given: Partial<KvSettings>,
  { members }: OwnCommandContext,
): string | undefined {
  const { adopted, settings } = state;
  if (adopted.count === 0) return undefined;
  const unused = Object.entries(given).flatMap(([name, value]) => {
    const active = settings[name as keyof KvSettings];
    // The sync engine reports another name of the site.
    if (name === 'site' || value === active) return [];
    const isComing = !isChanged(state, name) && (members === 1 || isMore(value, active));
    return isComing ? [] : `${name} is ${active}, not ${value}`;
  });
  if (unused.length === 0) return undefined;
  return (
    `the cluster's settings differ from this member's start options: ${unused.join('; ')}. ` +
    'Correct the options, or change the settings with `coxswain settings` (changeSettings)'
  );
}

/** Before machine version 18, a change may show only as a difference from the start settings. */
function isChanged({ adopted, settings }: KvState, name: string): boolean {
  if (name === 'site') return false;
  const field = name as keyof KvSettings;
  return adopted.changed?.includes(name) === true || settings[field] !== adopted.settings[field];
}

/** A cluster from machine version 1 adopts its first settings too, and must not lose history. */
function firstKeepBytes({ retention, settings }: KvState, fittingBytes: number): number {
  const isLossless = retention.oldBytes <= fittingBytes;
  return isLossless ? Math.min(fittingBytes, settings.keepBytes) : settings.keepBytes;
}

/** Only `maxBytes` can be unset, or 0 for no limit. */
function isMore(value: unknown, than: unknown): boolean {
  if (typeof value !== 'number' || than === 0) return false;
  return than === undefined || value === 0 || (typeof than === 'number' && value > than);
}
