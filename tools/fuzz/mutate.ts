// Damages a valid block of bytes: it inserts extreme numbers, flips bits, and removes, repeats or
// replaces pieces.
import { nextInteger, type Prng } from '../../src/lib/prng.ts';

const EDGES: readonly number[] = [
  0,
  1,
  2,
  3,
  127,
  128,
  255,
  1024,
  1025,
  65_536,
  0x1f_ffff,
  0x20_0000,
  2 ** 31 - 1,
  2 ** 31,
  2 ** 32 - 2,
  2 ** 32 - 1,
];

/** Pieces can come from `others`. The first `kept` bytes stay as they are. */
export function mutate(
  prng: Prng,
  bytes: Uint8Array,
  others: readonly Uint8Array[],
  kept = 0,
): Uint8Array {
  if (bytes.length <= kept) return bytes;
  let changed: Uint8Array = bytes.slice();
  for (let count = nextInteger(prng, 1, 4); count > 0; count--) {
    const at = nextInteger(prng, kept, Math.max(kept + 1, changed.length));
    const choice = nextInteger(prng, 0, 16);
    if (choice < 6) changed[at] = nextInteger(prng, 0, 256);
    else if (choice < 9) changed[at] = (changed[at] ?? 0) ^ (1 << nextInteger(prng, 0, 8));
    else if (choice < 13) writeEdge(prng, changed, at);
    else if (choice === 13) changed = changed.slice(0, at);
    else changed = splice(prng, changed, at, others);
  }
  return changed;
}

function writeEdge(prng: Prng, bytes: Uint8Array, at: number): void {
  if (at + 4 > bytes.length) return;
  const edge = EDGES[nextInteger(prng, 0, EDGES.length)] ?? 0;
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(at, edge);
}

/** Inserts up to 40 bytes of another block, or replaces bytes with them. */
function splice(
  prng: Prng,
  bytes: Uint8Array,
  at: number,
  others: readonly Uint8Array[],
): Uint8Array {
  const other = others[nextInteger(prng, 0, others.length)] ?? bytes;
  const from = nextInteger(prng, 0, other.length + 1);
  const piece = other.subarray(from, from + nextInteger(prng, 0, 40));
  const rest = bytes.subarray(nextInteger(prng, 0, 2) === 0 ? at : at + piece.length);
  const joined = new Uint8Array(at + piece.length + rest.length);
  joined.set(bytes.subarray(0, at));
  joined.set(piece, at);
  joined.set(rest, at + piece.length);
  return joined;
}
