// Encodes log entries: each run of equal term, time and kind is written once, then the length and
// the body of each entry. The result is sent to every follower that needs the same entries.
import type { EntryKind, LogEntry } from '../../contracts/index.ts';
import { Block, LENGTH_BYTES } from '../../encoding/msgpack/index.ts';
import { type ByteReader, ByteWriter, frameError, type SlabAllocator } from '../../lib/bytes.ts';
import { decodeMembers } from '../entries/members-entry.ts';
import { checkSessionEntry, nameOfCommand } from '../entries/session-entries.ts';
import { type EntryRun, isSameRun, PlacedEntry } from '../entries/sized-entry.ts';
import { decodeVerify } from '../entries/verify-entry.ts';
import { decodeVersion } from '../entries/version-entry.ts';

const RUN_BYTES = 4 + 8 + 8 + 1;

/** The numbers are part of the format, and are never reused. */
const kindNumbers: Readonly<Record<EntryKind, number>> = {
  command: 1,
  noop: 2,
  members: 3,
  'session-open': 4,
  'session-close': 5,
  fence: 6,
  verify: 7,
  tick: 8,
  version: 9,
  'session-command': 10,
};

export const kindsByNumber: ReadonlyMap<number, EntryKind> = new Map(
  Object.entries(kindNumbers).map(([kind, number]) => [number, kind as EntryKind]),
);

/** Bodies of this mean length are sent from where they are. */
const LONG_BODY_BYTES = 8 * 1024;

/** Encoded entries that are about to be written. */
export interface Section {
  readonly bytes: number;
  readonly write: (writer: ByteWriter) => void;
}

export function encodeEntries(entries: readonly LogEntry[], slab: SlabAllocator): Uint8Array {
  const { bytes, write } = sectionOf(entries);
  const section = slab.take(bytes);
  write(new ByteWriter(section));
  return section;
}

/** The same bytes in parts. Long bodies are parts of their own, which saves copying them. */
export function encodeEntryParts(entries: readonly LogEntry[], slab: SlabAllocator): Uint8Array[] {
  if (entries.length === 0) return [];
  const placed = entries.map(PlacedEntry.of);
  let bytes = 0;
  for (const { size } of placed) bytes += size;
  if (bytes < LONG_BODY_BYTES * placed.length) return [encodeEntries(placed, slab)];
  const parts: Uint8Array[] = [];
  let until = 0;
  for (const [place, { at, block, size }] of placed.entries()) {
    const writer = new ByteWriter(slab.take(RUN_BYTES + LENGTH_BYTES));
    if (place === until) until = writeRun(writer, placed, place);
    writer.u32(size);
    parts.push(writer.block(), block.view(at, size));
  }
  return parts;
}

export function sectionOf(given: readonly LogEntry[]): Section {
  const entries = given.map(PlacedEntry.of);
  let bytes = 0;
  let before: EntryRun | undefined;
  for (const { run, size } of entries) {
    bytes += LENGTH_BYTES + size;
    if (before === undefined || !isSameRun(before, run)) bytes += RUN_BYTES;
    before = run;
  }
  return { bytes, write: (writer) => writeEntries(writer, entries) };
}

function writeEntries(writer: ByteWriter, entries: readonly PlacedEntry[]): void {
  for (let from = 0; from < entries.length;) {
    const until = writeRun(writer, entries, from);
    while (from < until) from = writeBodies(writer, entries, from, until);
  }
}

/** Writes the head of the run that begins at `from`, and returns where the next run begins. */
function writeRun(writer: ByteWriter, entries: readonly PlacedEntry[], from: number): number {
  const { run } = entries[from] as PlacedEntry;
  let until = from + 1;
  while (until < entries.length && isSameRun(run, (entries[until] as PlacedEntry).run)) until++;
  writer.u32(until - from);
  writer.u53(run.term);
  writer.u53(run.timeMs);
  writer.u8(kindNumbers[run.kind]);
  return until;
}

/**
 * Writes the body of entry `from`, and of those after it that follow it in its block: they are
 * copied in one go, with the lengths that are in front of them. Returns the place of the next one.
 */
function writeBodies(
  writer: ByteWriter,
  entries: readonly PlacedEntry[],
  from: number,
  until: number,
): number {
  const { at, block, size } = entries[from] as PlacedEntry;
  if (!block.hasLengths) {
    writer.u32(size);
    writer.bytes(block.view(at, size));
    return from + 1;
  }
  let end = at + size;
  let next = from + 1;
  for (; next < until; next++) {
    const entry = entries[next] as PlacedEntry;
    if (entry.block !== block || entry.at !== end + LENGTH_BYTES) break;
    end = entry.at + entry.size;
  }
  writer.bytes(block.view(at - LENGTH_BYTES, end - at + LENGTH_BYTES));
  return next;
}

/**
 * Reads entries [from, until) of an append message. The entry before them has the term `prevTerm`.
 */
export function decodeEntries(
  reader: ByteReader,
  range: { from: number; until: number; prevTerm: number; term: number },
): PlacedEntry[] {
  const entries: PlacedEntry[] = [];
  const frame = new Block(reader.source, true);
  let index = range.from;
  let lastTerm = range.prevTerm;
  while (index < range.until) {
    const count = reader.u32();
    if (count === 0 || count > range.until - index) throw frameError(`a run of ${count} entries`);
    const term = reader.u53();
    if (term < lastTerm || term > range.term) throw frameError(`an entry of term ${term}`);
    lastTerm = term;
    const timeMs = reader.u53();
    const kind = kindsByNumber.get(reader.u8());
    if (kind === undefined) throw frameError('an entry of unknown kind');
    const run: EntryRun = { term, timeMs, kind };
    for (let last = index + count; index < last; index++) {
      const size = reader.u32();
      const entry = new PlacedEntry(index, run, frame, reader.skip(size), size);
      if (kind === 'session-command') nameOfCommand(entry);
      else if (kind !== 'command') checkBody(kind, entry.body);
      entries.push(entry);
    }
  }
  return entries;
}

/** Checks that the entry can be applied. Throws ERR_FRAME. */
function checkBody(kind: EntryKind, body: Uint8Array): void {
  if (kind === 'members') decodeMembers(body);
  else if (kind === 'version') decodeVersion(body);
  else if (kind === 'verify') decodeVerify(body);
  else checkSessionEntry(kind, body);
}
