// Short texts as bytes: the length in one byte, then UTF-8.
import type { ByteReader, ByteWriter } from './bytes.ts';
import { decodeUtf8 } from './encodings.ts';

/** How many bytes `writeText` needs for `text`. */
export function textBytes(text: string): number {
  return 1 + Buffer.byteLength(text);
}

/** Writes a text of at most 255 bytes of UTF-8. */
export function writeText(writer: ByteWriter, text: string): void {
  const encoded = Buffer.from(text);
  writer.u8(encoded.length);
  writer.bytes(encoded);
}

/** Throws ERR_FRAME when the bytes are not UTF-8. */
export function readText(reader: ByteReader): string {
  return decodeUtf8(reader.bytes(reader.u8()));
}
