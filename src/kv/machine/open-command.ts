// Turns a command from the log into a valid one in its long form, or into a refusal.

import type { ApplyContext } from '../../contracts/index.ts';
import { findFault, findLooseFault } from '../commands/check-command.ts';
import type { CheckedWrites } from '../commands/checked-writes.ts';
import type { KvCommand, KvRefusal } from '../commands/commands.ts';
import { KV_SINCE } from '../commands/machine-versions.ts';
import { expandBatch, expandWrite, INVALID_SHORT_WRITE } from '../commands/short-write.ts';
import { expandCommand } from '../commands/version-blocks.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import { composeContents } from './composed-contents.ts';
import { withInheritedLifetimes } from './inherited-lifetimes.ts';

/** The checks against the state fill in the lists. */
export interface OpenedCommand extends CheckedWrites {
  readonly command: KvCommand;
  /** See `KvResult`. */
  readonly expired?: readonly number[] | undefined;
}

export function openCommand(
  state: KvState,
  given: KvCommand,
  { machineVersion, timeMs }: Pick<ApplyContext, 'machineVersion' | 'timeMs'>,
): OpenedCommand | KvRefusal {
  if (Array.isArray(given) && machineVersion >= KV_SINCE.shortWrites) {
    const batch = machineVersion < KV_SINCE.batch ? undefined : expandBatch(given);
    const command = batch ?? expandWrite(given);
    if (command === undefined) return { reason: 'invalid', message: INVALID_SHORT_WRITE };
    return { command, own: 0, names: [], received: [], parts: undefined };
  }
  const composed = composeContents(state, given, machineVersion);
  if ('reason' in composed) return composed;
  const expanded = expandCommand(composed.command, machineVersion, state.checksum);
  if (typeof expanded === 'string') return { reason: 'invalid', message: expanded };
  const { command, own } = expanded;
  const message =
    machineVersion < KV_SINCE.strictChecks
      ? findLooseFault(command)
      : findFault(command, machineVersion);
  if (message !== undefined) return { reason: 'invalid', message };
  const inherits = command.type === 'write' && machineVersion >= KV_SINCE.storedLifetimes;
  const timed = inherits ? withInheritedLifetimes(state, command, timeMs) : undefined;
  const due =
    machineVersion < KV_SINCE.ifExists ? command : withoutSkipped(state, timed?.command ?? command);
  const leased = machineVersion < KV_SINCE.keepsLease ? due : withKeptLeases(state, due);
  return {
    command: leased,
    own,
    names: [],
    received: [],
    parts: composed.parts,
    expired: timed?.expired,
  };
}

/** Leaves out the deletions with `ifExists` whose keys are gone. No write may be left. */
function withoutSkipped(state: KvState, command: KvCommand): KvCommand {
  if (command.type !== 'write' || !command.writes.some(({ ifExists }) => ifExists)) return command;
  const writes = command.writes.filter((it) => !it.ifExists || state.revisionOf(nameOf(it)) > 0);
  return { ...command, writes };
}

/** Gives each write with `keepsLease` the present lease of its key. */
function withKeptLeases({ leases }: KvState, command: KvCommand): KvCommand {
  if (command.type !== 'write' || !command.writes.some((it) => it.keepsLease)) return command;
  const writes = command.writes.map((write) => {
    const lease = write.keepsLease ? leases.of(nameOf(write)) : undefined;
    return lease === undefined ? write : { ...write, lease };
  });
  return { ...command, writes };
}
