// The commands and queries that a cluster has besides those of a `KvMachine`. They have a `type`
// like those, so a plain `KvMachine` refuses them as unknown, and changes nothing.

import type { MachineReport, MachineVersion } from '../../../cluster/rules/index.ts';
import type { ApplyContext, Proposer } from '../../../contracts/index.ts';
import type { KvCommand, KvQuery } from '../../../kv/index.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import type { PurgeQuery } from '../../../kv/purge/index.ts';
import { CLUSTER_NAMESPACE } from '../../../lib/cluster-namespace.ts';
import { isCall, type KeptTables, type LoggedChanges, type MachineCall } from '../../index.ts';

/** The versions of custom machines, by name. A list, because a name may be `__proto__`. */
export type MachineVersions = readonly MachineVersion[];

/** A command or a query for a custom machine. */
export interface CustomCall {
  readonly type: 'machine';
  readonly machine: string;
  readonly call: MachineCall;
  /** Only `signCall` in `change-entries.ts` adds these two. */
  readonly by?: string;
  readonly of?: Uint8Array;
}

/** What the leader logs in place of a call of a transactional machine. */
export interface ChangesEntry {
  readonly type: 'changes';
  readonly machine: string;
  readonly set: LoggedChanges;
  /** The checksum of the call. */
  readonly of: Uint8Array;
}

/** Begins the start of a transactional version. `version-stages.ts` has the rules. */
export interface PauseMachine {
  readonly type: 'pause-machine';
  readonly machine: string;
  /** The active version, or 0. */
  readonly from: number;
  readonly version: number;
  /** The member that creates the state, and for how long it may be silent. */
  readonly source: string;
  readonly waitMs: number;
}

export interface VersionChunk {
  readonly type: 'version-chunk';
  readonly machine: string;
  /** The entry that has paused the machine. */
  readonly pause: number;
  readonly part: number;
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
  /** Only the first chunk may have it, from version 15 of the keys on. */
  readonly outline?: VersionOutline;
}

/** Says that the chunks lack some tables, which each member takes from its own earlier state. */
export interface VersionOutline {
  readonly kept: KeptTables;
  /** The earlier fields that `migrate` has not read, and the digest of the outline without them. */
  readonly omitted: readonly string[];
  readonly digest: string;
}

/** Its result is true if it has ended the pause. */
export interface ResumeMachine {
  readonly type: 'resume-machine';
  readonly machine: string;
  readonly pause: number;
  /** False: the earlier version goes on. */
  readonly isActivated: boolean;
}

export type StageCommand = PauseMachine | VersionChunk | ResumeMachine;

/** Brings custom machines into force, or raises their versions. It never lowers one. */
export interface RaiseMachines {
  readonly type: 'raise-machines';
  readonly versions: MachineVersions;
}

/** Asks every member for a report about its machines, as they are at this entry. */
export interface CheckMachines {
  readonly type: 'check-machines';
  readonly voters: readonly string[];
  readonly leader: string;
  /** The machines whose reports need a digest. */
  readonly digests: readonly string[];
}

export interface ReportMachines {
  readonly type: 'report-machines';
  /** The entry of the check. */
  readonly check: number;
  readonly member: string;
  readonly machines: readonly MachineReport[];
}

/** The source will send the state that it has at this entry. */
export interface RepairMachine {
  readonly type: 'repair-machine';
  readonly machine: string;
  readonly source: string;
  readonly targets: readonly string[];
  /** Only 0.8.0 and earlier releases log these two. An operator has chosen this state. */
  readonly isChosen?: boolean;
  /** This member only wants to look at the state. */
  readonly viewer?: string;
}

export interface MachineChunk {
  readonly type: 'machine-chunk';
  readonly machine: string;
  /** The entry that began the repair. */
  readonly repair: number;
  /** Counts from 0. A chunk may be logged twice. */
  readonly part: number;
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

/** `../../rules/machine-status.ts` says what it does. */
export interface HoldTimers {
  readonly type: 'hold-timers';
  readonly machine: string;
  readonly isHeld: boolean;
}

/** `../supervision/kept-leases.ts` says what it does. Its result is true if it counts. */
export interface KeepLease {
  readonly type: 'keep-lease';
  readonly machine: string;
  readonly consumer: string;
  readonly leaseMs: number;
}

/** `purge-entries.ts` says what it does. */
export interface PurgeCommand {
  readonly type: 'purge';
}

/** Drops the data of a defined machine for good. Its result is true if it has. */
export interface RemoveMachine {
  readonly type: 'remove-machine';
  readonly machine: string;
  /** The term whose leader had no code for the machine. Another leader may have run its calls. */
  readonly term: number;
}

/** Only members log these. They change no replicated state, and have no result. */
export type SupervisionCommand = CheckMachines | ReportMachines | RepairMachine | MachineChunk;

/** Its answer is the active `MachineVersions`. */
export interface VersionsQuery {
  readonly type: 'machine-versions';
}

export type ClusterCommand =
  | KvCommand
  | CustomCall
  | HoldTimers
  | KeepLease
  | PurgeCommand
  | RemoveMachine
  | ChangesEntry
  | StageCommand
  | RaiseMachines
  | SupervisionCommand;
export type ClusterQuery = KvQuery | CustomCall | PurgeQuery | VersionsQuery;
export type ClusterProposer = Proposer<ClusterCommand, unknown, ClusterQuery, unknown>;

export function areVersions(given: unknown): given is MachineVersions {
  const isPair = (pair: unknown) =>
    Array.isArray(pair) &&
    typeof pair[0] === 'string' &&
    Number.isSafeInteger(pair[1]) &&
    (pair.length === 2 || typeof pair[2]?.hasDigest === 'boolean');
  return Array.isArray(given) && given.every(isPair);
}

const SUPERVISION: ReadonlySet<unknown> = new Set<SupervisionCommand['type']>([
  'check-machines',
  'report-machines',
  'repair-machine',
  'machine-chunk',
]);

export function isSupervision(command: ClusterCommand): command is SupervisionCommand {
  const type = command?.type;
  return type !== undefined && SUPERVISION.has(type);
}

/** The active version starts once more if it has logged commands so far. */
export function isNextStart(
  { from, version }: PauseMachine,
  active: number,
  entry: ApplyContext,
): boolean {
  const least = entry.machineVersion >= KV_SINCE.conversions ? Math.max(1, active) : active + 1;
  return from === active && version >= least;
}

export function isRemoval(command: ClusterCommand, entry: ApplyContext): command is RemoveMachine {
  return command?.type === 'remove-machine' && entry.machineVersion >= KV_SINCE.removedMachines;
}

export function isStageCommand(command: ClusterCommand): command is StageCommand {
  const type = command?.type;
  return type === 'pause-machine' || type === 'version-chunk' || type === 'resume-machine';
}

/** True for the commands with which a cluster looks after itself. No quota stops them. */
export function isUpkeep(command: ClusterCommand): boolean {
  const { type } = command;
  if (type === 'raise-machines' || type === 'hold-timers' || type === 'purge') return true;
  if (type === 'remove-machine') return true;
  if (type === 'keep-lease' || isSupervision(command) || isStageCommand(command)) return true;
  if (command.type !== 'write' || command.writes.length !== 1) return false;
  return command.writes[0]?.namespace === CLUSTER_NAMESPACE;
}

export function isCustomCall(command: unknown): command is CustomCall {
  const { call, machine, type } = (command ?? {}) as Partial<CustomCall>;
  return type === 'machine' && typeof machine === 'string' && isCall(call);
}

/** How the default codec begins a map of three fields, of which the first is `type: 'machine'`. */
const CUSTOM_CALL_START = Buffer.from('\xde\x00\x03\xa4type\xa7machine', 'latin1');
/** The same with the fields `by` and `of` at its end. */
export const SIGNED_CALL_START: Buffer = Buffer.from('\xde\x00\x05\xa4type\xa7machine', 'latin1');

/** Tells the calls of this library from the commands of keys, without decoding them. */
export function beginsCustomCall(bytes: Uint8Array, at: number): boolean {
  return begins(bytes, at, CUSTOM_CALL_START) || begins(bytes, at, SIGNED_CALL_START);
}

export function begins(bytes: Uint8Array, at: number, start: Uint8Array): boolean {
  for (let place = start.length - 1; place >= 0; place--) {
    if (bytes[at + place] !== start[place]) return false;
  }
  return true;
}

/** `machine`, its name, `call`, and the name of the command: four short strings. */
const HEAD_STRINGS = 4;
const SHORT_STRING = 0xa0;
const LIST_OF_THREE = 0x93;
const MAX_SHORT_NUMBER = 0x7f;

/** The length of an encoded `CustomCall` up to its input; 0 if a name or the version is long. */
export function headBytesOfCall(bytes: Uint8Array, at: number): number {
  let end = at + CUSTOM_CALL_START.length;
  for (let left = HEAD_STRINGS; left > 0; left--) {
    if (left === 1 && bytes[end++] !== LIST_OF_THREE) return 0;
    const token = bytes[end] ?? 0;
    if ((token & 0xe0) !== SHORT_STRING) return 0;
    end += 1 + (token & 0x1f);
  }
  return (bytes[end] ?? 0xff) <= MAX_SHORT_NUMBER ? end + 1 - at : 0;
}
