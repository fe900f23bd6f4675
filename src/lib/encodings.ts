// UTF-8 and base64 for stored and replicated data. For what users send, see `decode-input.ts`.
import { frameError, plainView } from './bytes.ts';

const encoder = new TextEncoder();
/** A leading U+FEFF is a part of stored text. */
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** It repeats no group, which would overflow the stack after some megabytes. */
const BASE64_FORM = /^[A-Za-z0-9+/]*={0,2}$/;
const HALF_PAIR = /(\p{Surrogate})/u;

/** Writes `text` at `at` and returns where it ends. `target` has room for 3 bytes a code unit. */
export function writeUtf8(target: Uint8Array, at: number, text: string): number {
  return at + encoder.encodeInto(text, target.subarray(at)).written;
}

/** Half a surrogate pair becomes U+FFFD. */
export function encodeUtf8(text: string): Uint8Array {
  // For a short text, `encoder.encode` takes several times as long.
  return text.length < 1024 ? new Uint8Array(Buffer.from(text)) : encoder.encode(text);
}

/**
 * Like `encodeUtf8`, but half a surrogate pair keeps three bytes of its own (WTF-8). Digests and
 * seeds are taken of these bytes. They are stored, and compared with those of other releases.
 */
export function encodeWtf8(text: string): Uint8Array {
  if (!HALF_PAIR.test(text)) return encodeUtf8(text);
  const parts = text.split(HALF_PAIR).map((part, at) => {
    if (at % 2 === 0) return encodeUtf8(part);
    const unit = part.charCodeAt(0);
    return Uint8Array.of(0xed, 0x80 | ((unit >> 6) & 0x3f), 0x80 | (unit & 0x3f));
  });
  return plainView(Buffer.concat(parts));
}

/** Throws ERR_FRAME on bytes that are not UTF-8. */
export function decodeUtf8(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch (cause) {
    throw frameError('a text is not UTF-8', cause);
  }
}

export function encodeBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}

/** Undefined when `text` is not base64 with its padding. */
export function decodeBase64(text: string): Uint8Array | undefined {
  if (text.length % 4 !== 0 || !BASE64_FORM.test(text)) return undefined;
  return new Uint8Array(Buffer.from(text, 'base64'));
}
