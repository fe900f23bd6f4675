// The body of a `verify` entry. Each member takes a digest of its state just before such an entry.
// The body contains the result of an earlier comparison, so that all members learn it at the same
// entry.
import type { MemberId } from '../../contracts/index.ts';
import { ByteReader, ByteWriter, frameError } from '../../lib/bytes.ts';
import { readText, textBytes, writeText } from '../../lib/text.ts';

/** A digest is half of a SHA-256, as hexadecimal digits. */
export const DIGEST_BYTES = 16;

/** The result of comparing the members' digests at one entry. */
export interface DigestComparison {
  /** The `verify` entry before which the digests were taken. */
  readonly index: number;
  /** The last entry at which all voters had the same digest; 0 if none is known. */
  readonly lastEqual: number;
  /** The digest of a majority of voters; undefined if no majority agrees. */
  readonly digest: string | undefined;
  /** Members that are known to have another digest than the majority. */
  readonly odd: readonly MemberId[];
}

const FORMAT = 1;
const NOTHING = 0;
const MAJORITY = 1;
const NO_MAJORITY = 2;

/** format u8 · what u8 · index u53 · lastEqual u53 · digest · odd u32, and their ids. */
export function encodeVerify(compared: DigestComparison | undefined): Uint8Array {
  if (compared === undefined) return Uint8Array.of(FORMAT, NOTHING);
  const { digest, index, lastEqual, odd } = compared;
  let bytes = 1 + 1 + 8 + 8 + DIGEST_BYTES + 4;
  for (const id of odd) bytes += textBytes(id);
  const writer = new ByteWriter(new Uint8Array(bytes));
  writer.u8(FORMAT);
  writer.u8(digest === undefined ? NO_MAJORITY : MAJORITY);
  writer.u53(index);
  writer.u53(lastEqual);
  if (digest !== undefined) writeDigest(writer, digest);
  writer.u32(odd.length);
  for (const id of odd) writeText(writer, id);
  return writer.block();
}

/** Throws ERR_FRAME for bytes that `encodeVerify` did not make. */
export function decodeVerify(body: Uint8Array): DigestComparison | undefined {
  const reader = new ByteReader(body);
  const format = reader.u8();
  if (format !== FORMAT) throw frameError(`a comparison of format ${format}`);
  const what = reader.u8();
  if (what > NO_MAJORITY) throw frameError(`a comparison of kind ${what}`);
  if (what === NOTHING) {
    reader.end();
    return undefined;
  }
  const index = reader.u53();
  const lastEqual = reader.u53();
  if (lastEqual >= index) throw frameError(`unequal at ${index}, and equal at ${lastEqual}`);
  const digest = what === MAJORITY ? readDigest(reader) : undefined;
  const odd: MemberId[] = [];
  for (let count = reader.count(1); count > 0; count--) odd.push(readText(reader));
  reader.end();
  return { index, lastEqual, digest, odd };
}

export function writeDigest(writer: ByteWriter, digest: string): void {
  writer.bytes(Buffer.from(digest, 'hex'));
}

export function readDigest(reader: ByteReader): string {
  return Buffer.from(reader.bytes(DIGEST_BYTES)).toString('hex');
}
