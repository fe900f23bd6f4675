// Applies the command that changes the settings.
import type { KvCommand } from '../commands/commands.ts';
import { KV_SINCE } from '../commands/machine-versions.ts';
import { defined } from '../commands/settings.ts';
import type { KvState } from '../state/kv-state.ts';
import { configureSite } from './epochs.ts';

type ConfigureCommand = KvCommand & { readonly type: 'configure' };

export function configure(state: KvState, { adopts, settings: changes }: ConfigureCommand): void {
  const { adopted, machineVersion, settings } = state;
  const given = defined(changes);
  if (adopts !== undefined) {
    if (adopts !== adopted.count) return;
    state.adopted = { count: adopts + 1, settings: { ...adopted.settings, ...given } };
  }
  const next = { ...settings, ...given };
  const site =
    machineVersion < KV_SINCE.epochs ? next.site : configureSite(state, next.site, adopts === 0);
  state.configure({ ...next, site });
}
