// Reads entries that a store has kept in the form in which members send them. What they contain was
// checked when they were sent.
import type { EntryKind, LogEntry } from '../../contracts/index.ts';
import { ByteReader, frameError } from '../../lib/bytes.ts';
import { kindsByNumber } from '../frames/entries.ts';

/** Consecutive entries that only differ in index and body. */
interface SectionRun {
  readonly from: number;
  readonly count: number;
  readonly term: number;
  readonly timeMs: number;
  readonly kind: EntryKind;
}

interface SectionSummary {
  readonly runs: readonly SectionRun[];
  /** The lengths of the bodies, in bytes. */
  readonly sizes: readonly number[];
}

/** Sums up a section that begins with entry `from`. Throws ERR_FRAME if it is damaged. */
export function summarizeSection(section: Uint8Array, from: number): SectionSummary {
  const reader = new ByteReader(section);
  const runs: SectionRun[] = [];
  const sizes: number[] = [];
  while (reader.remaining > 0) {
    const run = readRun(reader, from + sizes.length);
    runs.push(run);
    for (let left = run.count; left > 0; left--) {
      const size = reader.u32();
      reader.skip(size);
      sizes.push(size);
    }
  }
  return { runs, sizes };
}

/**
 * Reads entries [from, until) of a section that begins with entry `first`, or fewer if it ends
 * before. Their bodies are views. Throws ERR_FRAME if it is damaged.
 */
export function readSection(
  section: Uint8Array,
  first: number,
  from: number,
  until: number,
): LogEntry[] {
  const entries: LogEntry[] = [];
  const reader = new ByteReader(section);
  for (let index = first; index < until && reader.remaining > 0;) {
    const { count, kind, term, timeMs } = readRun(reader, index);
    for (const end = index + count; index < end; index++) {
      const size = reader.u32();
      if (index < from || index >= until) reader.skip(size);
      else entries.push({ index, term, timeMs, kind, body: reader.bytes(size) });
    }
  }
  return entries;
}

function readRun(reader: ByteReader, from: number): SectionRun {
  const count = reader.u32();
  const term = reader.u53();
  const timeMs = reader.u53();
  const kind = kindsByNumber.get(reader.u8());
  if (kind === undefined || count === 0) throw frameError('a run of entries that nobody writes');
  return { from, count, term, timeMs, kind };
}
