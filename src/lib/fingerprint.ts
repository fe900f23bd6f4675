// A hash that tells bytes apart. It protects against mistakes, not against an attacker.

/** Two lanes of 32 bits, of which 53 are kept: as many as a number holds exactly. */
export function fingerprint(bytes: Uint8Array, from = 0, until: number = bytes.length): number {
  let high = 0xdeadbeef ^ (until - from);
  let low = 0x41c6ce57;
  for (let at = from; at < until; at++) {
    const byte = bytes[at] ?? 0;
    high = Math.imul(high ^ byte, 0x9e3779b1);
    low = Math.imul(low ^ byte, 0x5f356495);
  }
  high = Math.imul(high ^ (high >>> 16), 0x85ebca6b) ^ Math.imul(low ^ (low >>> 13), 0xc2b2ae35);
  low = Math.imul(low ^ (low >>> 16), 0x85ebca6b) ^ Math.imul(high ^ (high >>> 13), 0xc2b2ae35);
  return (low & 0x1fffff) * 0x1_0000_0000 + (high >>> 0);
}
