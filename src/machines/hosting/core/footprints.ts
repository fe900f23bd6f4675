// What a logged command may change, so that a read by a read lease need not ask the leader about
// the others. A command or a query that is not listed here conflicts with everything.
import type { CommandFootprint, TouchedRows } from '../../abilities/index.ts';
import {
  ADDITION,
  type LoggedChanges,
  REWRITE,
  touchedRowsOf,
  unpackChanges,
} from '../../index.ts';
import { isFromLeader } from './change-entries.ts';
import { type ClusterCommand, type ClusterQuery, isCustomCall } from './commands.ts';

/** An answer about keys names the revision of all keys, so it depends on each write to them. */
const KEYS: CommandFootprint = { machine: null, rows: undefined };
const NOTHING: CommandFootprint = { machine: undefined, rows: undefined };
const KEY_QUERIES: readonly ClusterQuery['type'][] = ['get', 'list', 'history', 'lock'];

/** The keys get the command of a machine that is not active. */
export function footprintOf(
  command: ClusterCommand,
  isActive: (machine: string) => boolean,
): CommandFootprint | undefined {
  if (Array.isArray(command)) return KEYS;
  switch (command.type) {
    case 'write':
    case 'batch':
    case 'grant':
    case 'renew':
    case 'acquire':
    case 'revoke':
      return KEYS;
    case 'check-machines':
    case 'report-machines':
      return NOTHING;
    case 'machine':
      return isActive(command.machine) ? { machine: command.machine, rows: undefined } : undefined;
    case 'changes':
      if (!isActive(command.machine) || !isFromLeader(command)) return undefined;
      return { machine: command.machine, rows: rowsOf(command.set) };
    default:
      return undefined;
  }
}

export function writtenFor(
  query: unknown,
  footprints: readonly CommandFootprint[],
): readonly TouchedRows[] | undefined {
  const name = isCustomCall(query) ? query.machine : null;
  if (name === null && !KEY_QUERIES.includes((query as ClusterQuery)?.type)) return undefined;
  const written: TouchedRows[] = [];
  for (const { machine, rows } of footprints) {
    if (machine !== name) continue;
    if (rows === undefined) return undefined;
    written.push(rows);
  }
  return written;
}

/** New fields, defaults and indexes also change how a query sees the rows that stay the same. */
function rowsOf(logged: LoggedChanges): TouchedRows | undefined {
  const { declarations, steps } = unpackChanges(logged);
  const isReshaped = steps.some(({ name }) => name === ADDITION || name === REWRITE);
  if (isReshaped || declarations !== undefined) return undefined;
  return touchedRowsOf(steps.flatMap(({ rows }) => rows ?? []));
}
