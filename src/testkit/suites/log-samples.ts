// The entries and helpers that the cases of the log store suite share.
import type { EntryKind, LogEntry, LogStore } from '../../contracts/index.ts';
import { expectCode } from './suite.ts';

/** A value for `maxBytes` that limits nothing. */
export const ALL: number = 1 << 30;

export function expectNoEntries(store: LogStore, from: number, until: number): Promise<void> {
  const call = `read(${from}, ${until}), which goes beyond the last entry,`;
  return expectCode(store.read(from, until, ALL), 'ERR_STORE_FAILED', call);
}

export function at(index: number, term: number): { index: number; term: number } {
  return { index, term };
}

export function entry(index: number, term: number, kind: EntryKind = 'command'): LogEntry {
  // Like the bodies of a node, this one is a view of a longer buffer.
  const body = new TextEncoder().encode(`[entry${index}@${term}]`).subarray(1, -1);
  return { index, term, timeMs: index * 1000, kind, body };
}

export function names(entries: readonly LogEntry[]): string[] {
  return entries.map(({ body }) => new TextDecoder().decode(body));
}
