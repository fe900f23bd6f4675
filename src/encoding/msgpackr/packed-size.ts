// Measures the bytes of `encodeValue` before they are decoded. One byte can stand for an object,
// which takes fifty times as much memory, and decoding cannot be interrupted.

export interface PackedSize {
  /** Whatever becomes an object. An entry of a `Map` counts as a pair. */
  readonly objects: number;
  /** The names of fields. msgpackr writes each sequence of names once. */
  readonly entries: number;
  /** All values, including those that a list only announces. */
  readonly values: number;
}

const RECORD = 0x72;
/** These extensions describe the value after them: a record, a set, and a reference's id. */
const PREFIXES: readonly number[] = [RECORD, 0x73, 0x69];
/** For the tokens from 0xc0 on: how many bytes give a length, and how many more always follow. */
const LENGTH_BYTES = [
  0, 0, 0, 0, 1, 2, 4, 1, 2, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 4, 2, 4, 2, 4,
];
const FIXED_BYTES = [0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 4, 8, 1, 2, 4, 8, 1, 2, 4, 8, 2, 3, 5, 9, 17];

/** Takes any bytes. For malformed ones, the size covers what is decoded before the fault. */
export function sizeOfPacked(bytes: Uint8Array): PackedSize {
  let [objects, entries, values, announced] = [0, 0, 0, 0];
  let isRecord = false;
  for (let at = 1; at < bytes.length; values++) {
    const token = bytes[at++] as number;
    let length = token < 0x80 || token >= 0xc0 ? 0 : token & (token < 0xa0 ? 0x0f : 0x1f);
    for (let left = LENGTH_BYTES[token - 0xc0] ?? 0; left > 0; left--) {
      length = 256 * length + (bytes[at++] ?? 0);
    }
    const isMap = (token >= 0x80 && token < 0x90) || token === 0xde || token === 0xdf;
    const isList = (token >= 0x90 && token < 0xa0) || token === 0xdc || token === 0xdd;
    const isExtension = (token >= 0xc7 && token <= 0xc9) || (token >= 0xd4 && token <= 0xd8);
    if (isMap || isList) {
      objects += isMap ? 1 + length : 1;
      announced += length;
      if (isRecord) entries += length;
    } else if (isExtension ? !PREFIXES.includes(bytes[at] ?? 0) : isRecordOrBuffer(token))
      objects++;
    isRecord = isExtension && bytes[at] === RECORD;
    if (!isMap && !isList) at += length + (FIXED_BYTES[token - 0xc0] ?? 0);
  }
  return { objects, entries, values: Math.max(values - entries, announced) };
}

function isRecordOrBuffer(token: number): boolean {
  return (token >= 0x40 && token < 0x80) || (token >= 0xc4 && token <= 0xc6);
}
