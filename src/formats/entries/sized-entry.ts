// Log entries in memory. An entry knows the place of its body, and has no view of it until somebody
// asks: a view takes more memory than most bodies. Entries of one batch share their term, time and
// kind.
import type { EntryKind, LogEntry } from '../../contracts/index.ts';
import { type Block, Body } from '../../encoding/msgpack/index.ts';
import type { Configuration } from '../../raft/index.ts';
import { decodeMembers } from './members-entry.ts';

/** What the entries of one batch have in common. */
export interface EntryRun {
  readonly term: number;
  readonly timeMs: number;
  readonly kind: EntryKind;
}

/** An entry whose length is known without reading its body. */
export interface SizedEntry extends LogEntry {
  /** Length of the body, in bytes. */
  readonly size: number;
  /** The decoded body of a `members` entry. */
  readonly config: Configuration | undefined;
}

export class PlacedEntry implements SizedEntry {
  readonly index: number;
  readonly run: EntryRun;
  readonly term: number;
  readonly timeMs: number;
  readonly kind: EntryKind;
  readonly block: Block;
  /** Where the body is in the block. */
  readonly at: number;
  readonly size: number;

  constructor(index: number, run: EntryRun, block: Block, at: number, size: number) {
    this.index = index;
    this.run = run;
    this.term = run.term;
    this.timeMs = run.timeMs;
    this.kind = run.kind;
    this.block = block;
    this.at = at;
    this.size = size;
  }

  /** The same entry, and no copy of its body. */
  static of(entry: LogEntry): PlacedEntry {
    if (entry instanceof PlacedEntry) return entry;
    const { index, kind, term, timeMs } = entry;
    return placeEntry(index, { term, timeMs, kind }, Body.of(entry.body));
  }

  /** Throws ERR_FRAME. */
  get config(): Configuration | undefined {
    return this.kind === 'members' ? decodeMembers(this.body).config : undefined;
  }

  get body(): Uint8Array {
    return this.block.view(this.at, this.size);
  }
}

export function placeEntry(index: number, run: EntryRun, body: Body): PlacedEntry {
  return new PlacedEntry(index, run, body.block, body.at, body.length);
}

export function isSameRun(one: EntryRun, other: EntryRun): boolean {
  if (one === other) return true;
  return one.term === other.term && one.timeMs === other.timeMs && one.kind === other.kind;
}
