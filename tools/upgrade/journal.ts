// What the processes of an upgrade write down, and what the judge reads. It uses nothing from src.

import type { Call, Ending } from '../processes/calls.ts';
import { journalOf, readLines, type Stamped } from '../processes/journal.ts';

/** The namespace that both sites replicate. */
export const SHARED = 'shop';
/** The namespace that stays in its site. */
export const LOCAL = 'local';
/** The key in `LOCAL` that each transaction increments. */
export const COUNTER = 'counter';

export const BOOKS = ['plain', 'transactional', 'raised'] as const;
export type BookName = (typeof BOOKS)[number];

export type Site = 'eu' | 'us';

export type CallKind =
  | 'set'
  /** One of many sets that are made in one tick. */
  | 'burst'
  | 'long-ttl'
  | 'short-ttl'
  | 'transaction'
  /** A command from version 1 of the defined machine. */
  | 'append'
  /** A command from version 2 of the defined machine. */
  | 'append-v2'
  /** A command of a machine in `books.ts`. */
  | `enter-${BookName}`
  | 'delete-prefix'
  /** The write that a run of a job returns. Its key is `job/NAME/DUE/ID`. */
  | 'job-run'
  /** A wait until another run of a job is recorded. */
  | 'job-wait';

export interface CallDetails {
  readonly site: Site;
  readonly kind: CallKind;
  /** The key that it writes, as `NAMESPACE/KEY`, or the prefix that it deletes. */
  readonly key?: string | undefined;
  /** The stage whose check has made this call. The background load has none. */
  readonly stage?: string | undefined;
}

/** A time at which all members run, and none is being replaced. */
export interface Stage {
  readonly type: 'stage';
  readonly name: string;
  /** The version of `KvMachine`, and of the defined machine, that each site must have in force. */
  readonly versions: Readonly<Record<Site, { readonly keys: number; readonly ledger: number }>>;
}

/** The ledger's length, as a read or an append has returned it. The times are the host's. */
export interface Sighting {
  readonly type: 'sighting';
  readonly site: Site;
  readonly startMs: number;
  readonly endMs: number;
  readonly length: number;
}

/** How many reads a new member has answered by a read lease so far. */
export interface LeaseCount {
  readonly type: 'leases';
  readonly reads: number;
}

type Entry = Call<CallDetails> | Ending | Stage | Sighting | LeaseCount;

export type JournalLine = Stamped<Entry>;

export interface BookContents {
  readonly ids: readonly string[];
  /** How many commands have thrown, and have kept their change. */
  readonly spoiled: number;
  /** The first command deletes it. */
  readonly cover?: string;
}

export interface BookState extends BookContents {
  readonly name: BookName;
  /** True if a command that has thrown at the end has changed nothing. */
  readonly isConverted: boolean;
}

/** What one member has at the end. */
export interface MemberState {
  readonly member: string;
  readonly site: Site;
  /** By `NAMESPACE/KEY`. A key's version counts its writes. */
  readonly keys: Readonly<Record<string, { readonly value: unknown; readonly version: number }>>;
  /** The ids that the defined machine has appended. */
  readonly ledger: readonly string[];
  readonly books: readonly BookState[];
}

export const openJournal = journalOf<Entry>;
export const readJournals = readLines<Entry>;
