// An entry that a member has made itself.

import { Body } from '../../../src/encoding/msgpack/index.ts';
import type { EntryRun, PlacedEntry } from '../../../src/formats/entries/sized-entry.ts';
import { placeEntry } from '../../../src/formats/entries/sized-entry.ts';

export function ownEntry(index: number, run: EntryRun, body: Uint8Array): PlacedEntry {
  return placeEntry(index, run, Body.of(body));
}
