// Decides which of its start settings a new leader proposes. While members are restarted one by one
// with new settings, members with old ones may lead as well. So a setting wins if it is new and
// keeps more. A member with old settings can then never make the others forget data.
import type { KvCommand } from '../commands/commands.ts';
import { checkSettings, type KvSettings } from '../commands/settings.ts';
import type { KvState } from '../state/kv-state.ts';

/** `isAlone` is true in a cluster of one member. There every setting that has changed counts. */
export function wantedSettings(
  { adopted, settings }: Pick<KvState, 'adopted' | 'settings'>,
  given: Partial<KvSettings>,
  isAlone: boolean,
): KvCommand | undefined {
  const { count } = adopted;
  // A cluster begins with the settings of its first leader. All of them go into the log.
  if (count === 0) return { type: 'configure', settings: checkSettings(given), adopts: 0 };
  const wanted = Object.entries(given).filter(([name, value]) => {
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

function isMore(value: unknown, than: unknown): boolean {
  return typeof value === 'number' && typeof than === 'number' && value > than;
}
