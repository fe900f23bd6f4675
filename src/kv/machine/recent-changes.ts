// Summarises the latest transactions that wrote keys with a prefix. It reads the change log
// backwards, for a bounded time, so a page may be short or empty before the end.
import type { ChangeLog } from '../state/change-log.ts';

/** @internal */
export interface ChangeSummary {
  /** The last revision of the transaction. */
  readonly revision: number;
  /** A rollback to this revision undoes it, and all later ones. */
  readonly undoRevision: number;
  readonly createdAt: number;
  readonly createdBy: string;
  readonly reason: string | undefined;
  /** The numbers of keys with the prefix. */
  readonly written: number;
  readonly deleted: number;
  /** The first of these keys. */
  readonly keys: readonly string[];
}

/** @internal */
export interface ChangeSummaries {
  /** The latest comes first. */
  readonly changes: readonly ChangeSummary[];
  /** The `revision` for the next page. Undefined at the end of the log. */
  readonly next: number | undefined;
}

/** @internal */
export interface ChangeRange {
  /** Begins with the namespace and a slash. */
  readonly prefix: string;
  /** The latest revision to list. One in the middle of a transaction stands for its end. */
  readonly revision: number;
  readonly limit: number;
}

const NAMED_KEYS = 3;
/** In revisions that are skipped. One that matches counts as `MATCH_WORK`. */
const MAX_WORK = 50_000;
const MATCH_WORK = 20;

export function recentChanges(log: ChangeLog, range: ChangeRange): ChangeSummaries {
  const matches = log.matcherOf(range.prefix);
  const changes: ChangeSummary[] = [];
  let work = 0;
  let at = range.revision <= log.floor ? log.floor : log.endOf(range.revision);
  while (at > log.floor) {
    if (changes.length === range.limit || work >= MAX_WORK) return { changes, next: at };
    const end = at;
    const found: number[] = [];
    for (; at > log.floor && log.endOf(at) === end; at--) if (matches(at)) found.push(at);
    work += end - at + MATCH_WORK * found.length;
    if (found.length === 0) continue;
    changes.push({ revision: end, undoRevision: at, ...describe(log, found.reverse()) });
  }
  return { changes, next: undefined };
}

function describe(log: ChangeLog, revisions: readonly number[]) {
  const { createdAt, createdBy, reason } = log.rowAt(revisions[0] as number).version();
  const deleted = revisions.filter((revision) => log.rowAt(revision).isDeletion).length;
  const keys = revisions.slice(0, NAMED_KEYS).map((revision) => log.rowAt(revision).version().key);
  return { createdAt, createdBy, reason, written: revisions.length - deleted, deleted, keys };
}
