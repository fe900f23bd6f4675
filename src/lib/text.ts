// Short texts as bytes: the length in one byte, then UTF-8.
import { type ByteReader, type ByteWriter, frameError } from './bytes.ts';

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** Each record of the log repeats the same text: the id for which the member has voted. */
let last = { text: '', encoded: new Uint8Array(0) };

/** How many bytes `writeText` needs for `text`. */
export function textBytes(text: string): number {
  return 1 + encode(text).length;
}

/** Writes a text of at most 255 bytes of UTF-8. */
export function writeText(writer: ByteWriter, text: string): void {
  const encoded = encode(text);
  writer.u8(encoded.length);
  writer.bytes(encoded);
}

/** Throws ERR_FRAME when the bytes are not UTF-8. */
export function readText(reader: ByteReader): string {
  return decodeText(reader.bytes(reader.u8()));
}

/** Throws ERR_FRAME when the bytes are not UTF-8. */
export function decodeText(encoded: Uint8Array): string {
  try {
    return decoder.decode(encoded);
  } catch (cause) {
    throw frameError('a text is not UTF-8', cause);
  }
}

function encode(text: string): Uint8Array {
  if (text !== last.text) last = { text, encoded: new Uint8Array(Buffer.from(text)) };
  return last.encoded;
}
