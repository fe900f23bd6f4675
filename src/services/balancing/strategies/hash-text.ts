// A string hash that is the same in every process, so that all clients send a key to the same node.
// It spreads keys evenly, but does not resist deliberate collisions.

/** A whole number in [0, 2^32). */
export function hashText(text: string, seed: number = 0): number {
  let hash = (0x811c9dc5 ^ seed) | 0;
  for (let at = 0; at < text.length; at++) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  }
  return scramble(hash ^ text.length);
}

/** The finalizer of MurmurHash3: each bit of the result depends on every bit of `word`. */
export function scramble(word: number): number {
  let mixed = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
