// What the core knows about the log: positions, terms and sizes, but never the bytes of an entry.
// By the Log Matching Property (§5.3), terms are enough for every check.
//
// Terms are kept as runs, and sizes as running sums in a ring. So the leader knows at once how many
// entries fit into an append, its windows are exact, and the driver never has to report how much of
// it fitted.
import { assert } from '../lib/assert.ts';

/** The most that an entry takes beyond its body, in a message and against every limit in bytes. */
const ENTRY_OVERHEAD_BYTES = 32;

/**
 * A position in a log: an index, and the term of the entry there.
 *
 * @category Storage
 */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/**
 * The entries from `from` up to the next run have this term.
 *
 * @category Storage
 */
export interface TermRun {
  readonly from: number;
  readonly term: number;
}

/** Plain data, which only the functions in this file change. */
export interface Log {
  /** The position before the first entry: index 0, or where the log was compacted. */
  base: LogPosition;
  /** The index of the last entry; equal to `base.index` when the log is empty. */
  last: number;
  /** Everything up to here is durable on this member, as it is now. */
  durable: number;
  /** The time stamp of the last entry. Stamps never go back. */
  lastTimeMs: number;
  readonly runs: TermRun[];
  /**
   * A ring, by index: the bytes of all entries up to and including this one, from an arbitrary
   * origin.
   */
  bytes: Float64Array;
}

/** The indexes, terms and sizes of the stored log, without the bodies of its entries. */
export interface StoredPositions {
  readonly base: LogPosition;
  readonly runs: readonly TermRun[];
  /** The sizes of the bodies of the entries after `base`, in order. */
  readonly sizes: readonly number[];
  readonly lastTimeMs: number;
}

export function createLog(stored: StoredPositions): Log {
  const log: Log = {
    base: stored.base,
    last: stored.base.index,
    durable: stored.base.index,
    lastTimeMs: stored.lastTimeMs,
    runs: [],
    bytes: new Float64Array(64),
  };
  let next = 0;
  for (const size of stored.sizes) {
    const index = log.last + 1;
    while ((stored.runs[next + 1]?.from ?? Number.POSITIVE_INFINITY) <= index) next++;
    const run = stored.runs[next];
    assert(run !== undefined && run.from <= index, `the term of stored entry ${index} is known`);
    appendHead(log, run.term, size);
  }
  log.durable = log.last;
  return log;
}

/** The term of the entry at `index`; undefined outside [base, last]. */
export function termAt(log: Log, index: number): number | undefined {
  if (index > log.last || index < log.base.index) return undefined;
  for (let at = log.runs.length - 1; at >= 0; at--) {
    const run = log.runs[at];
    if (run !== undefined && run.from <= index) return run.term;
  }
  return log.base.term;
}

export function lastTerm(log: Log): number {
  return log.runs[log.runs.length - 1]?.term ?? log.base.term;
}

/** Is a log that ends at this position at least as up to date as this one? (§5.4.1) */
export function isUpToDate(log: Log, lastIndex: number, term: number): boolean {
  const ours = lastTerm(log);
  return term > ours || (term === ours && lastIndex >= log.last);
}

/**
 * The largest index ≤ `limit` whose term is ≤ `term`: the last place where the two logs can agree
 * (§5.3, end).
 */
export function findTermAtMost(log: Log, limit: number, term: number): LogPosition {
  let index = Math.min(limit, log.last);
  for (let at = log.runs.length - 1; at >= 0; at--) {
    const run = log.runs[at];
    if (run === undefined || run.from > index) continue;
    if (run.term <= term) return { index, term: run.term };
    index = run.from - 1;
  }
  return index < log.base.index ? { index, term: 0 } : log.base;
}

/** Adds an entry at `last + 1`. */
export function appendHead(log: Log, term: number, bodyBytes: number): void {
  const index = log.last + 1;
  if (term !== lastTerm(log) || log.runs.length === 0) log.runs.push({ from: index, term });
  if (index - log.base.index >= log.bytes.length) growRing(log);
  const mask = log.bytes.length - 1;
  const before = log.bytes[log.last & mask] ?? 0;
  log.bytes[index & mask] = before + bodyBytes + ENTRY_OVERHEAD_BYTES;
  log.last = index;
}

/** Removes the entries from `from` on, durable or not. */
export function truncateLog(log: Log, from: number): void {
  assert(from > log.base.index, `truncation at ${from} is above the base ${log.base.index}`);
  log.last = from - 1;
  log.durable = Math.min(log.durable, log.last);
  while ((log.runs[log.runs.length - 1]?.from ?? 0) >= from) log.runs.pop();
}

/** Removes the entries up to `to`. Only the term of the last one stays known. */
export function compactLog(log: Log, to: LogPosition): void {
  assert(to.index <= log.durable, `compaction to ${to.index} leaves what is not durable alone`);
  log.base = to;
  while ((log.runs[1]?.from ?? Number.POSITIVE_INFINITY) <= to.index + 1) log.runs.shift();
  const first = log.runs[0];
  if (first === undefined || first.from > to.index) return;
  if (log.last === to.index) log.runs.shift();
  else log.runs[0] = { from: to.index + 1, term: first.term };
}

/** Empties the log. The next entry follows this position, which is durable in a snapshot. */
export function resetLog(log: Log, { index, term }: LogPosition, timeMs: number): void {
  log.base = { index, term };
  log.last = index;
  log.durable = index;
  log.lastTimeMs = timeMs;
  log.runs.length = 0;
}

/** The bytes of entries [from, until), overhead included. Entries before the base do not count. */
export function bytesOf(log: Log, from: number, until: number): number {
  const before = Math.max(from - 1, log.base.index);
  if (until - 1 <= before) return 0;
  const mask = log.bytes.length - 1;
  return (log.bytes[(until - 1) & mask] ?? 0) - (log.bytes[before & mask] ?? 0);
}

/**
 * The largest `until` ≤ last + 1 such that [from, until) fits in `maxBytes`; at least one entry.
 */
export function fitBytes(log: Log, from: number, maxBytes: number): number {
  if (bytesOf(log, from, log.last + 1) <= maxBytes) return log.last + 1;
  let low = from + 1;
  let high = log.last + 1;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (bytesOf(log, from, middle) <= maxBytes) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** The smallest `after` ≥ base such that the entries (after, last] fit in `maxBytes`. */
export function fitBytesBefore(log: Log, last: number, maxBytes: number): number {
  // The log is only reset after a received snapshot is kept, so it may end before `last`.
  if (last > log.last) return last;
  let low = log.base.index;
  let high = last;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (bytesOf(log, middle + 1, last + 1) <= maxBytes) high = middle;
    else low = middle + 1;
  }
  return low;
}

export function entryBytes(bodyBytes: number): number {
  return bodyBytes + ENTRY_OVERHEAD_BYTES;
}

function growRing(log: Log): void {
  const bigger = new Float64Array(log.bytes.length * 2);
  for (let index = log.base.index; index <= log.last; index++) {
    bigger[index & (bigger.length - 1)] = log.bytes[index & (log.bytes.length - 1)] ?? 0;
  }
  log.bytes = bigger;
}
