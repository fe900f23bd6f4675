// The identity record, which a node keeps in the `meta` of its log store. It says whose store this
// is.
import { randomBytes } from 'node:crypto';
import type { Identity, MemberId } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { ByteReader, ByteWriter } from '../lib/bytes.ts';
import { readText, textBytes, writeText } from '../lib/text.ts';
import type { KnownMembers } from '../raft/index.ts';
import { PROTOCOL_VERSION } from './frames/header.ts';

const FORMAT_VERSION = 1;
/** The same fields, with `isRecovering`. Earlier releases must not serve such a store. */
const RECOVERING_FORMAT = 2;

/** Everything durable about a member besides its log. */
export interface StoreIdentity extends KnownMembers {
  /**
   * See cluster-id.ts. A member that joins learns the second half from the leader that adds it.
   */
  readonly clusterId: string;
  readonly id: MemberId;
  /** A random number of 53 bits, made together with the store. 0: this is a backup. */
  readonly incarnation: number;
  /**
   * How often the store was opened. Distinguishes this run's requests from those of earlier runs.
   */
  readonly boot: number;
  /**
   * The member promises its leader not to vote for anybody else for this long after it has heard
   * from the leader, in ms. It is stored so that a restart with a shorter timeout does not break a
   * promise of an earlier run, on which a lease may rely.
   */
  readonly patienceMs: number;
  /**
   * The state machine has diverged from a majority. It is wrong until it is restored from a
   * snapshot of this index or later. 0: it is right.
   */
  readonly repairFrom: number;
  /** The store is from `recover`, and the machine's commands for that are not applied yet. */
  readonly isRecovering?: boolean;
}

/**
 * The incarnation of a backup. No member may run on one, because it has forgotten every vote and
 * promise since it was taken.
 */
export const BACKUP = 0;

/**
 * Even for a first member of a cluster, odd for one that joins. So a first member whose store was
 * emptied, and which then joins under its old id, is not mistaken for the old store. A test may
 * give `random`.
 */
export function newIncarnation(isFirst: boolean, random?: () => number): number {
  const bytes = randomBytes(8);
  for (let at = 0; random !== undefined && at < bytes.length; at++) bytes[at] = 256 * random();
  const low = (bytes.readUInt32BE(4) & 0xfffffffe) + (isFirst ? 0 : 1);
  return (bytes.readUInt32BE(0) & 0x1fffff) * 2 ** 32 + (low || 2);
}

/** The incarnation as people and transports see it: 14 hexadecimal digits. */
export function incarnationText(incarnation: number): string {
  return incarnation.toString(16).padStart(14, '0');
}

/** What a transport tells its peers about this member. */
export function introduce(store: StoreIdentity, address: string): Identity {
  const { clusterId, id, incarnation } = store;
  const protocolVersion = PROTOCOL_VERSION;
  return { clusterId, id, address, incarnation: incarnationText(incarnation), protocolVersion };
}

/** A text that is in the ids of all snapshots of one run, and of no other run. */
export function originOf({ boot, incarnation }: StoreIdentity): string {
  return `${incarnationText(incarnation)}-${boot}`;
}

/** format u8 · cluster u64 · incarnation, boot, patience, repair u53 · admitted u8 · id · pins. */
export function encodeIdentity(identity: StoreIdentity): Uint8Array {
  let bytes = 1 + 5 * 8 + 1 + textBytes(identity.id) + 4;
  for (const id of identity.pins.keys()) bytes += textBytes(id) + 8;
  const writer = new ByteWriter(new Uint8Array(bytes));
  writer.u8(identity.isRecovering === true ? RECOVERING_FORMAT : FORMAT_VERSION);
  writer.bytes(Buffer.from(identity.clusterId, 'hex'));
  writer.u53(identity.incarnation);
  writer.u53(identity.boot);
  writer.u53(identity.patienceMs);
  writer.u53(identity.repairFrom);
  writer.u8(identity.admitted ? 1 : 0);
  writeText(writer, identity.id);
  writer.u32(identity.pins.size);
  for (const [id, incarnation] of identity.pins) {
    writeText(writer, id);
    writer.u53(incarnation);
  }
  return writer.block();
}

export function decodeIdentity(meta: Uint8Array): StoreIdentity {
  const version = meta[0];
  if (version !== undefined && version !== FORMAT_VERSION && version !== RECOVERING_FORMAT) {
    throw new CoxswainError(
      'ERR_STORE_FORMAT',
      `the store has format version ${version}; this build reads up to ${RECOVERING_FORMAT}`,
    );
  }
  try {
    return readIdentity(new ByteReader(meta));
  } catch (cause) {
    throw new CoxswainError('ERR_STORE_CORRUPT', 'the identity record of the store is damaged', {
      cause,
    });
  }
}

function readIdentity(reader: ByteReader): StoreIdentity {
  const recovering = reader.u8() === RECOVERING_FORMAT && { isRecovering: true };
  const clusterId = Buffer.from(reader.bytes(8)).toString('hex');
  const incarnation = reader.u53();
  const boot = reader.u53();
  const patienceMs = reader.u53();
  const repairFrom = reader.u53();
  const admitted = reader.flag();
  const id = readText(reader);
  const pins = new Map<MemberId, number>();
  for (let count = reader.u32(); count > 0; count--) {
    const pinned = readText(reader);
    pins.set(pinned, reader.u53());
  }
  reader.end();
  return {
    clusterId,
    id,
    incarnation,
    boot,
    patienceMs,
    repairFrom,
    admitted,
    pins,
    ...recovering,
  };
}
