// The format of messages between two members: length u32 · kind u8 · body. The length includes the
// kind and the body.
import type { MemberId } from '../contracts/index.ts';
import { HEADER_BYTES, writeHeader } from '../encoding/framing/index.ts';
import { ByteReader, ByteWriter, frameError } from '../lib/bytes.ts';
import { readText, textBytes, writeText } from '../lib/text.ts';

const MAGIC = 0x4358_5357;
/** The version of these messages. Frames have a version of their own. */
const VERSION = 1;

/**
 * Both sides begin with `hello`. The member with the smaller id then sends `keep` on the connection
 * that the two will use. After that both send frames, and `ping` to ask for a sign of life.
 */
export const KINDS: Readonly<Record<TcpMessageKind, number>> = {
  hello: 1,
  keep: 2,
  refusal: 3,
  ping: 4,
  pong: 5,
  frame: 6,
};
export type TcpMessageKind = 'hello' | 'keep' | 'refusal' | 'ping' | 'pong' | 'frame';

/** The longest body of a message before the connection is open, and of all messages but frames. */
export const MAX_HANDSHAKE_BYTES = 1024;

const MAX_REASON_BYTES = 500;

export interface Hello {
  readonly clusterId: string;
  readonly from: MemberId;
  /** The member that the sender believes to have reached. */
  readonly to: MemberId;
  readonly maxFrameBytes: number;
}

export function messageOf(kind: TcpMessageKind, body: Uint8Array = NOTHING): Uint8Array {
  const message = new Uint8Array(HEADER_BYTES + body.length);
  writeHeader(message, KINDS[kind], body.length);
  message.set(body, HEADER_BYTES);
  return message;
}

export function encodeHello({ clusterId, from, maxFrameBytes, to }: Hello): Uint8Array {
  const texts = textBytes(clusterId) + textBytes(from) + textBytes(to);
  const writer = new ByteWriter(new Uint8Array(4 + 1 + 4 + texts));
  writer.u32(MAGIC);
  writer.u8(VERSION);
  writer.u32(maxFrameBytes);
  for (const text of [clusterId, from, to]) writeText(writer, text);
  return writer.block();
}

/** Throws ERR_FRAME on anything but a hello of this version. */
export function decodeHello(body: Uint8Array): Hello {
  const reader = new ByteReader(body);
  if (reader.u32() !== MAGIC) throw frameError('the other side is not a member of any cluster');
  const version = reader.u8();
  if (version !== VERSION) {
    throw frameError(`the other side speaks version ${version} of this protocol, not ${VERSION}`);
  }
  const maxFrameBytes = reader.u32();
  const clusterId = readText(reader);
  const from = readText(reader);
  const to = readText(reader);
  reader.end();
  return { clusterId, from, maxFrameBytes, to };
}

/** Encodes why the other side is refused, for its log. */
export function encodeRefusal(reason: string): Uint8Array {
  return Buffer.from(reason).subarray(0, MAX_REASON_BYTES);
}

export function decodeRefusal(body: Uint8Array): string {
  return printable(Buffer.from(body.subarray(0, MAX_REASON_BYTES)).toString());
}

/** Makes a text from the other side safe for a log: one short line without control characters. */
export function printable(text: string): string {
  return text.slice(0, MAX_REASON_BYTES).replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?');
}

const NOTHING = new Uint8Array(0);
