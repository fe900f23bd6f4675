// The header of a message in a stream of bytes: length u32 · kind u8. The length includes the kind
// and the body.

export const HEADER_BYTES: number = 4 + 1;

export function writeHeader(target: Uint8Array, kind: number, bodyBytes: number): void {
  const length = 1 + bodyBytes;
  target[0] = length >>> 24;
  target[1] = length >>> 16;
  target[2] = length >>> 8;
  target[3] = length;
  target[4] = kind;
}

/** The length in the header at the start of `bytes`. */
export function lengthIn(bytes: Uint8Array): number {
  const low = ((bytes[1] ?? 0) << 16) | ((bytes[2] ?? 0) << 8) | (bytes[3] ?? 0);
  return (bytes[0] ?? 0) * 2 ** 24 + low;
}
