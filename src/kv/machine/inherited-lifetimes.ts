// Gives a rollback the deadline and the lease of its version, and a write with `keepsLifetime`
// those of its key. From machine version 18 on.
import type { Mutable } from '../../lib/short-lived.ts';
import type { Write, WriteCommand } from '../commands/commands.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import { hasEnded, recordedLifetime, withLifetime } from '../state/stored-lifetimes.ts';

interface InheritedLifetimes {
  readonly command: WriteCommand;
  /** The positions of the rollbacks that have become deletions. Undefined if there are none. */
  readonly expired: readonly number[] | undefined;
}

/** Undefined if no write inherits anything. `timeMs` is the log time of the entry. */
export function withInheritedLifetimes(
  state: KvState,
  command: WriteCommand,
  timeMs: number,
): InheritedLifetimes | undefined {
  if (!command.writes.some(inherits)) return undefined;
  const expired: number[] = [];
  const writes = command.writes.map((write, at): Write => {
    if (!inherits(write)) return write;
    const { rollbackTo, contentType: _, ...rest } = write;
    const source =
      rollbackTo === undefined
        ? state.histories.find(write)?.latest
        : state.versionOf(nameOf(write), rollbackTo);
    if (source === undefined) return write;
    const lifetime = recordedLifetime(withLifetime(state, source));
    if (rollbackTo !== undefined && hasEnded(state, lifetime, timeMs)) {
      expired.push(at);
      return { ...rest, delete: true, ifExists: true };
    }
    const { deadlineMs, lease } = lifetime;
    const timed: Mutable<Write> = { ...write };
    if (lease !== undefined) timed.lease = lease;
    if (deadlineMs !== undefined) timed.keepMs = Math.max(1, deadlineMs - Math.ceil(timeMs));
    return timed;
  });
  return { command: { ...command, writes }, expired: expired.length > 0 ? expired : undefined };
}

function inherits({ keepMs, keepsLifetime, lease, rollbackTo }: Write): boolean {
  return keepsLifetime === true || (rollbackTo !== undefined && (keepMs ?? lease) === undefined);
}
