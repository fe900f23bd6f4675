// The first 32 bytes of each frame: its kind, its cluster, and the store that it comes from.
import { type ByteReader, type ByteWriter, frameError } from '../../lib/bytes.ts';

/** Version of the frame format. A build reads only frames of its own version. */
export const PROTOCOL_VERSION = 1;

const MAGIC = 0x4358;
const SINGLE_GROUP = 0;
export const HEADER_BYTES = 32;
const INCARNATION_AT = 16;

/** Kinds of frames. The numbers are part of the format, and are never reused. */
export const frameKinds = {
  'pre-vote-request': 1,
  'pre-vote-reply': 2,
  'vote-request': 3,
  'vote-reply': 4,
  append: 5,
  'append-ack': 6,
  'append-reject': 7,
  heartbeat: 8,
  'heartbeat-ack': 9,
  'commit-notice': 10,
  'stale-term': 11,
  'timeout-now': 12,
  greeting: 13,
  'greeting-reply': 14,
  'read-request': 15,
  'read-reply': 16,
  'snapshot-chunk': 17,
  'snapshot-ack': 18,
  'snapshot-request': 19,
  forward: 32,
  'forward-reply': 33,
  'digest-report': 34,
  capabilities: 35,
  'address-report': 37,
  'outcome-report': 38,
} as const;

export type FrameKind = keyof typeof frameKinds;

const kindsByNumber: ReadonlyMap<number, FrameKind> = new Map(
  Object.entries(frameKinds).map(([kind, number]) => [number, kind as FrameKind]),
);

/** The sender of a frame: its cluster (8 bytes), its store, and how often that was opened. */
export interface FrameOrigin {
  readonly cluster: Uint8Array;
  readonly incarnation: number;
  readonly boot: number;
}

export interface FrameHeader extends Omit<FrameOrigin, 'cluster'> {
  readonly kind: FrameKind;
  /** Where the bytes of the cluster begin in the frame. */
  readonly clusterAt: number;
}

/** magic u16 · version u8 · kind u8 · group u32 · cluster u64 · incarnation u53 · boot u53. */
export function writeHeader(writer: ByteWriter, kind: FrameKind, origin: FrameOrigin): void {
  writer.u32((MAGIC << 16) | (PROTOCOL_VERSION << 8) | frameKinds[kind]);
  writer.u32(SINGLE_GROUP);
  writer.bytes(origin.cluster);
  writer.u53(origin.incarnation);
  writer.u53(origin.boot);
}

/** The store that a frame comes from, without decoding the rest. 0 if the frame is too short. */
export function incarnationInFrame(frame: Uint8Array): number {
  if (frame.length < HEADER_BYTES) return 0;
  let incarnation = 0;
  for (let at = INCARNATION_AT; at < INCARNATION_AT + 8; at++) {
    incarnation = 256 * incarnation + (frame[at] as number);
  }
  return incarnation;
}

/** The caller checks the cluster. */
export function readHeader(reader: ByteReader): FrameHeader {
  const start = reader.u32();
  if (start >>> 16 !== MAGIC) throw frameError('it does not start with the magic number');
  const version = (start >>> 8) & 0xff;
  if (version !== PROTOCOL_VERSION) {
    throw frameError(`format version ${version}; this build reads ${PROTOCOL_VERSION}`);
  }
  const number = start & 0xff;
  const group = reader.u32();
  if (group !== SINGLE_GROUP) throw frameError(`unknown group ${group}`);
  const clusterAt = reader.skip(8);
  const kind = kindsByNumber.get(number);
  if (kind === undefined) throw frameError(`unknown frame kind ${number}`);
  const incarnation = reader.u53();
  if (incarnation === 0) throw frameError('it comes from no store');
  return { kind, clusterAt, incarnation, boot: reader.u53() };
}
