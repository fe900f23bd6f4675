// Classifies commands by what they add to the state. A full cluster must go on with those that make
// room, and with those that coordinate the processes which do so.
//
// `maxBytes` uses `growthOfWrite` inside `apply`, so changing it needs a new machine version.
import { SYNC_NAMESPACE } from '../commands/check-command.ts';
import type { KvCommand, Write, WriteCommand } from '../commands/commands.ts';
import { expandWrite } from '../commands/short-write.ts';
import { expandCommand } from '../commands/version-blocks.ts';
import type { KvState } from '../state/kv-state.ts';

/**
 * - `none`: it adds nothing that lasts, or only an amount that has a limit of its own.
 * - `lock`: a lease, a claim to a lock, or the first key under its lease, which names the holder.
 * - `job`: the record of a job.
 * - `data`: anything else.
 */
export type Growth = 'none' | 'lock' | 'job' | 'data';

export const JOBS_NAMESPACE = '.jobs';
/** These namespaces hold the checkpoints of replication, and the records of a cluster's members. */
const METADATA_NAMESPACES: readonly string[] = [SYNC_NAMESPACE, '.tables', '.cluster'];
/** A longer content is data, in whatever namespace. */
const MAX_METADATA_BYTES = 64 * 1024;
const MAX_RECORD_BYTES = 4096;

/** The command has not been validated, so this may throw. */
export function growthOf(state: KvState, given: KvCommand): Growth {
  const long = Array.isArray(given) ? expandWrite(given) : given;
  if (long === undefined) return 'data';
  const expanded = expandCommand(long, state.machineVersion, state.checksum);
  if (typeof expanded === 'string') return 'data';
  const { command } = expanded;
  switch (command.type) {
    case 'write': {
      const growths = command.writes.map((write) => growthOfWrite(state, write, command));
      return (['data', 'job', 'lock'] as const).find((kind) => growths.includes(kind)) ?? 'none';
    }
    case 'grant':
    case 'acquire':
      return 'lock';
    case 'batch':
    case 'compose':
    case 'chunk':
    case 'pin':
      return 'data';
    default:
      return 'none';
  }
}

export function growthOfWrite(
  { leases, locks }: KvState,
  write: Write,
  { writes }: WriteCommand,
): Growth {
  const { content, lease, namespace, received, rollbackTo } = write;
  if (received !== undefined && received.take !== 'merged') {
    return received.take === 'source' && received.version.deleted ? 'none' : 'data';
  }
  if (content === undefined) return rollbackTo === undefined ? 'none' : 'data';
  if (METADATA_NAMESPACES.includes(namespace)) {
    return content.length <= MAX_METADATA_BYTES ? 'none' : 'data';
  }
  if (content.length > MAX_RECORD_BYTES) return 'data';
  if (namespace === JOBS_NAMESPACE) return 'job';
  const isOfHolder = lease !== undefined && locks.ofLease(lease) !== undefined;
  return isOfHolder && writes.length === 1 && !leases.hasKeys(lease) ? 'lock' : 'data';
}
