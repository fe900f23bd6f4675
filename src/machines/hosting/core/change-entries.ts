// The entries of transactional machines, and how they are recognised without being decoded.
//
// A session recognises a retry by the checksum of its call. A change set takes the place of that
// call, and a member may add the caller's name to it. So both end with the checksum of the plain
// call.
import { msgpack } from '../../../formats/index.ts';
import { fingerprint } from '../../../lib/fingerprint.ts';
import type { Projection } from '../../../lib/projection.ts';
import type { CommandRole } from '../../abilities/index.ts';
import { APPLIED_CHANGES, type LoggedChanges } from '../../index.ts';
import {
  begins,
  beginsCustomCall,
  type ChangesEntry,
  type CustomCall,
  SIGNED_CALL_START,
} from './commands.ts';

const CHANGES_START = Buffer.from('\xde\x00\x04\xa4type\xa7changes\xa7machine', 'latin1');
const PAUSE_START = Buffer.from('\xde\x00\x06\xa4type\xadpause-machine', 'latin1');
/** A repeat that ran before the purge was applied would log an erased result after the purge. */
const PURGE_START = Buffer.from('\xde\x00\x01\xa4type\xa5purge', 'latin1');
const APPLIED_ENTRY: Projection = { parts: { set: APPLIED_CHANGES } };
const CODEC = /* @__PURE__ */ msgpack();
const CHECKSUM = new DataView(new ArrayBuffer(8));
const CHECKSUM_BYTES = new Uint8Array(CHECKSUM.buffer);

export function changesEntry(machine: string, set: LoggedChanges, checksum: number): ChangesEntry {
  return { type: 'changes', machine, set, of: bytesOf(checksum) };
}

/** False if the fields have another order, in which a leader would not have refused a forgery. */
export function isFromLeader(entry: ChangesEntry): boolean {
  const fields = Object.keys(entry);
  return fields.length === 4 && fields[0] === 'type' && fields[1] === 'machine';
}

/**
 * Adds the name of the caller's token, which the leader records in the change set. A leader that
 * has amended the call gives the `checksum` of the original.
 */
export function signCall({ call, machine }: CustomCall, by: string, checksum?: number): CustomCall {
  const plain = { type: 'machine', machine, call } as const;
  if (checksum !== undefined) return { ...plain, by, of: bytesOf(checksum) };
  const bytes = CODEC.encode(plain);
  return { ...plain, by, of: bytesOf(fingerprint(bytes, 0, bytes.length)) };
}

export function roleOfCommand(bytes: Uint8Array, at: number): CommandRole | undefined {
  if (beginsCustomCall(bytes, at)) return 'call';
  if (begins(bytes, at, PAUSE_START)) return 'barrier';
  if (begins(bytes, at, PURGE_START)) return 'barrier';
  return begins(bytes, at, CHANGES_START) ? 'changes' : undefined;
}

export function projectionOfCommand(bytes: Uint8Array, at: number): Projection | undefined {
  return begins(bytes, at, CHANGES_START) ? APPLIED_ENTRY : undefined;
}

/** Undefined unless the command from `at` to `end` is a change set or a signed call. */
export function checksumOfCall(bytes: Uint8Array, at: number, end: number): number | undefined {
  if (!begins(bytes, at, CHANGES_START) && !begins(bytes, at, SIGNED_CALL_START)) return undefined;
  for (let place = 0; place < 8; place++) CHECKSUM_BYTES[place] = bytes[end - 8 + place] as number;
  return CHECKSUM.getFloat64(0);
}

function bytesOf(checksum: number): Uint8Array {
  CHECKSUM.setFloat64(0, checksum);
  return CHECKSUM_BYTES.slice();
}
