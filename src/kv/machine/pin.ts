// Applies the command that pins a version.
import type { KvCommand } from '../commands/commands.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import { ownContent } from '../state/rows/row.ts';

type PinCommand = KvCommand & { readonly type: 'pin' };

export function pin(state: KvState, { tag, version: number, ...key }: PinCommand): void {
  const version = state.versionOf(nameOf(key), number);
  if (version === undefined) return;
  state.pins.put(nameOf(key), { tag, version: { ...version, content: ownContent(version) } });
}
