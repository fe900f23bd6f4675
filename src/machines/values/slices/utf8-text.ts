// Decodes UTF-8. `Buffer.toString` calls the runtime, which is slow for the few bytes of most keys.
import { asciiText } from '../../../encoding/msgpack/index.ts';

/** V8 joins texts of up to this length at once, so the result is one flat string. */
const JOINED_BYTES = 12;

export function utf8Text(bytes: Buffer, from: number, end: number): string {
  const length = end - from;
  let all = length === 0 || length > JOINED_BYTES || end > bytes.length ? 0x80 : 0;
  for (let at = from; at < end && all < 0x80; at++) all |= bytes[at] as number;
  if (all >= 0x80) return bytes.toString('utf8', from, end);
  if (length <= 8) return asciiText(bytes, from, length);
  return asciiText(bytes, from, 8) + asciiText(bytes, from + 8, length - 8);
}
