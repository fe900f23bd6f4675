// The bodies of entries that belong to sessions, and the answers to them. Session, sequence and
// floor are part of the body, so that log stores need no fields that few entries have.
import type { EntryKind } from '../../contracts/index.ts';
import { ByteReader, ByteWriter, frameError } from '../../lib/bytes.ts';
import { fingerprint } from '../../lib/fingerprint.ts';
import type { SequenceName } from '../../raft/index.ts';
import type { PlacedEntry } from './sized-entry.ts';

/** Bytes before the command of a `session-command`: session, sequence and floor, u53 each. */
export const SESSION_COMMAND_BYTES: number = 8 + 8 + 8;

const OPEN_FORMAT = 1;

export interface SessionOpening {
  readonly idleMs: number;
  /** Most open sessions: a count. */
  readonly max: number;
}

export interface SessionCommand extends SequenceName {
  /** A view of the entry's body. */
  readonly command: Uint8Array;
}

/** Tells what became of the command with a sequence. */
export interface SessionAnswer {
  /** False: the command was not applied, and never will be. */
  readonly applied: boolean;
  /** The entry at which it was applied; 0 if it was not. */
  readonly index: number;
  readonly term: number;
  /** The encoded result; undefined if there is none. */
  readonly result: Uint8Array | undefined;
}

/** format u8 · idleMs u53 · max u32. */
export function encodeSessionOpen({ idleMs, max }: SessionOpening): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(1 + 8 + 4));
  writer.u8(OPEN_FORMAT);
  writer.u53(idleMs);
  writer.u32(max);
  return writer.block();
}

/** Like all decoders here, throws ERR_FRAME for bytes that its encoder did not make. */
export function decodeSessionOpen(body: Uint8Array): SessionOpening {
  const reader = new ByteReader(body);
  const format = reader.u8();
  if (format !== OPEN_FORMAT) throw frameError(`a session of format ${format}`);
  const opening = { idleMs: reader.u53(), max: reader.u32() };
  reader.end();
  if (opening.idleMs === 0 || opening.max === 0) throw frameError('a session without room or time');
  return opening;
}

export function encodeSessionClose(session: number): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(8));
  writer.u53(session);
  return writer.block();
}

export function decodeSessionClose(body: Uint8Array): number {
  const reader = new ByteReader(body);
  const session = readSession(reader);
  reader.end();
  return session;
}

export function encodeSessionCommand(name: SequenceName, command: Uint8Array): Uint8Array {
  const body = new Uint8Array(SESSION_COMMAND_BYTES + command.length);
  const writer = new ByteWriter(body);
  writeName(writer, name);
  writer.bytes(command);
  return body;
}

export function decodeSessionCommand(body: Uint8Array): SessionCommand {
  const reader = new ByteReader(body);
  const { floor, sequence, session } = readName(reader);
  return { session, sequence, floor, command: reader.bytes(reader.remaining) };
}

type PlacedBody = Pick<PlacedEntry, 'at' | 'block' | 'size'>;

/** Reads the name in a `session-command`, and makes no view of its body. */
export function nameOfCommand({ at, block, size }: PlacedBody): SequenceName {
  if (size < SESSION_COMMAND_BYTES)
    throw frameError(`${SESSION_COMMAND_BYTES - size} bytes missing`);
  return readName(new ByteReader(block.bytes, at));
}

/** The checksum by which a session knows the command in a `session-command` again. */
export function checksumOfCommand({ at, block, size }: PlacedBody): number {
  return fingerprint(block.bytes, at + SESSION_COMMAND_BYTES, at + size);
}

export function encodeFence(name: SequenceName): Uint8Array {
  return encodeSessionCommand(name, new Uint8Array(0));
}

export function decodeFence(body: Uint8Array): SequenceName {
  const reader = new ByteReader(body);
  const name = readName(reader);
  reader.end();
  return name;
}

/** Checks that an entry can be applied. Throws ERR_FRAME. */
export function checkSessionEntry(kind: EntryKind, body: Uint8Array): void {
  switch (kind) {
    case 'session-open':
      decodeSessionOpen(body);
      break;
    case 'session-close':
      decodeSessionClose(body);
      break;
    case 'session-command':
      readName(new ByteReader(body));
      break;
    case 'fence':
      decodeFence(body);
      break;
    default:
  }
}

const CLOSED = 0;
const WITHOUT_RESULT = 1;
const WITH_RESULT = 2;

/** what u8 · index u53 · term u53 · result. */
export function encodeAnswer({ applied, index, result, term }: SessionAnswer): Uint8Array {
  const bytes = new Uint8Array(1 + 8 + 8 + (result?.length ?? 0));
  const writer = new ByteWriter(bytes);
  if (applied) writer.u8(result === undefined ? WITHOUT_RESULT : WITH_RESULT);
  else writer.u8(CLOSED);
  writer.u53(index);
  writer.u53(term);
  if (result !== undefined) writer.bytes(result);
  // A view of a short array would make V8 move it out of the heap, which costs more than a command.
  return bytes;
}

export function decodeAnswer(bytes: Uint8Array): SessionAnswer {
  const reader = new ByteReader(bytes);
  const what = reader.u8();
  if (what > WITH_RESULT) throw frameError(`an answer of kind ${what}`);
  const index = reader.u53();
  const term = reader.u53();
  const result = what === WITH_RESULT ? reader.bytes(reader.remaining) : undefined;
  reader.end();
  return { applied: what !== CLOSED, index, term, result };
}

export function writeName(writer: ByteWriter, { floor, sequence, session }: SequenceName): void {
  writer.u53(session);
  writer.u53(sequence);
  writer.u53(floor);
}

function readName(reader: ByteReader): SequenceName {
  const session = readSession(reader);
  const sequence = reader.u53();
  const floor = reader.u53();
  if (floor >= sequence) throw frameError(`sequence ${sequence} at the floor ${floor}`);
  return { session, sequence, floor };
}

function readSession(reader: ByteReader): number {
  const session = reader.u53();
  if (session === 0) throw frameError('a session without an id');
  return session;
}
