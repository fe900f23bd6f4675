// Parses untrusted JSON. `JSON.parse` has no limits, and turns two brackets into an object of 60
// bytes, so the depth and memory use are estimated first.
import { frameError } from '../../lib/bytes.ts';
import { decodeUtf8 } from '../../lib/encodings.ts';
import type { ChargeMemory } from '../../versions/index.ts';

/** A value may have 1,000 levels, and a message adds a few. */
const MAX_DEPTH = 1010;
/** The approximate memory for a list, an object or a field, and for each item in one. */
const PART_BYTES = 96;
const ITEM_BYTES = 64;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;
/** Setting this bit turns a square bracket into the matching brace. */
const BRACE_BIT = 0x20;
const OPEN = 0x7b;
const CLOSE = 0x7d;

/** Returns undefined if the bytes are not JSON. Throws ERR_FRAME if they are nested too deeply. */
export function parseJson(bytes: Uint8Array, charge: ChargeMemory): unknown {
  charge(memoryFor(bytes));
  try {
    return JSON.parse(decodeUtf8(bytes));
  } catch {
    return undefined;
  }
}

function memoryFor(bytes: Uint8Array): number {
  let memory = 2 * bytes.length;
  let depth = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] ?? 0;
    if (byte === QUOTE) at = endOfString(bytes, at);
    else if (byte === COMMA) memory += ITEM_BYTES;
    else if (byte === COLON) memory += PART_BYTES;
    else if ((byte | BRACE_BIT) === CLOSE) depth--;
    else if ((byte | BRACE_BIT) === OPEN) {
      memory += PART_BYTES;
      if (++depth > MAX_DEPTH) throw frameError(`JSON is nested deeper than ${MAX_DEPTH} levels`);
    }
  }
  return memory;
}

function endOfString(bytes: Uint8Array, start: number): number {
  let at = start + 1;
  while (at < bytes.length && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1;
  return at;
}
