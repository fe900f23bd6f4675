// Measures JSON before it is parsed. The time to parse, copy and encode a value depends on its
// shape more than on its length, and none of that work can be interrupted.

export interface JsonSize {
  /** Objects and arrays. */
  readonly objects: number;
  /**
   * The fields of objects that serve as dictionaries. V8 is many times as slow with a sequence
   * of names that it has not seen, or in an object with many, as with records that are alike.
   */
  readonly entries: number;
}

const QUOTE = 0x22;
const COLON = 0x3a;
const BRACKET = 0x5b;
const BACKSLASH = 0x5c;
const BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;
/** `JSON.parse` keeps an object with more fields as a hash table. */
const RECORD_FIELDS = 127;
/** Sequences are told apart by a hash, so a few count as known although they are new. */
const HASHES = 2 ** 20;

export function sizeOfJson(json: Uint8Array): JsonSize {
  const isSeen = new Uint8Array(HASHES);
  const outer: number[] = [];
  let objects = 0;
  let entries = 0;
  let fields = 0;
  let shape = 0;
  let hash = 0;
  for (let at = 0; at < json.length; at++) {
    const byte = json[at];
    if (byte === QUOTE) {
      for (hash = shape + 1, at++; at < json.length && json[at] !== QUOTE; at++) {
        if (json[at] === BACKSLASH) at++;
        hash = Math.imul(hash ^ (json[at] ?? 0), 0x9e3779b1);
      }
    } else if (byte === COLON) {
      shape = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
      const slot = (shape >>> 12) % HASHES;
      if (++fields > RECORD_FIELDS || isSeen[slot] === 0) entries++;
      isSeen[slot] = 1;
    } else if (byte === BRACE) {
      outer.push(fields, shape);
      fields = 0;
      shape = 0;
    } else if (byte === CLOSING_BRACE) {
      shape = outer.pop() ?? 0;
      fields = outer.pop() ?? 0;
    }
    if (byte === BRACE || byte === BRACKET) objects++;
  }
  return { objects, entries };
}
