// Entries for tests: an own entry of some term, with a body of some size.
import type { SizedEntry } from '../../../src/formats/entries/sized-entry.ts';
import { ownEntry } from '../formats/own-entry.ts';

export function entryOf(index: number, term = 1, size = 8): SizedEntry {
  const body = new Uint8Array(size).fill(index & 0xff);
  return ownEntry(index, { term, timeMs: 1000 + index, kind: 'command' }, body);
}

/** Entries [from, until). */
export function entriesOf(from: number, until: number, term = 1, size = 8): SizedEntry[] {
  return Array.from({ length: until - from }, (_, at) => entryOf(from + at, term, size));
}
