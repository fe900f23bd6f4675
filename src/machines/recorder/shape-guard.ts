// What the drafts of a strict machine ask about the fields and indexes that its `state` declares.
// `../additions` has the answers.

import type { EntryPlace, EntryStore } from '../values/large-map/entry-store.ts';
import type { MapIndex } from '../values/large-map/map-index.ts';
import type { RowChange } from './change-format.ts';
import type { RowFiller } from './row-filler.ts';

export interface IndexGuard {
  /**
   * Undefined if the stored index applies. Otherwise it returns the index that this member has
   * built for its declaration, or the error for reading that too early.
   */
  own(field: string | null, name: string | null, store: EntryStore): MapIndex | Error | undefined;
  /** What to do about reading an index that the map lacks. */
  adviceOn(field: string | null, name: string | null): string;
  /** The names of the map's indexes that are declared as unique, and are not stored like that. */
  pendingUnique(field: string | null): readonly (string | null)[];
  /** How to get rid of a stored unique index. Undefined if this build declares it as unique. */
  adviceOnUnique(field: string | null, name: string): string | undefined;
  /** The error that makes a step wait, if the leader is about to replace or drop this index. */
  outgoing(field: string | null, name: string | null): Error | undefined;
}

export interface DefaultsGuard {
  readonly filler: RowFiller;
  /** True if each entry of this store is known to have the defaults. */
  isStoredIn(store: EntryStore): boolean;
  /** The index that also sees the defaults which are not stored, or the error for reading it. */
  filled(index: MapIndex, store: EntryStore): MapIndex | Error;
  /** The error for a write that may duplicate one of the rows which a unique index misses. */
  unchecked(index: MapIndex, entry: Buffer, old: EntryPlace | undefined): Error | undefined;
}

export interface ShapeGuard {
  readonly indexes: IndexGuard;
  defaultsOf(field: string | null): DefaultsGuard | undefined;
  /** What `state` returns in this field. */
  declaredValueOf(field: string): unknown;
  /** The error for reading a field that the state lacks. Undefined if it is not declared either. */
  missingField(field: string): Error | undefined;
  /** Throws if the change removes something that is declared. `draft` has all changes. */
  checkKept(change: RowChange, draft: unknown): void;
}
