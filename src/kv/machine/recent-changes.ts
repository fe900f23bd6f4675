// Summarises the latest transactions that wrote keys with a prefix. It reads the change log
// backwards, for a bounded time, so a page may be short or empty before the end.
import type { Mutable } from '../../lib/short-lived.ts';
import type { ChangeLog } from '../state/change-log.ts';

/** @internal */
export interface ChangeSummary {
  /** A transaction has one summary for each namespace, author, reason and time. */
  readonly namespace: string;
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
  /** The transaction has other summaries in this namespace, and an undo takes back all of them. */
  readonly sharesRevision?: true;
}

/** @internal */
export interface ChangeSummaries {
  /** The latest comes first. */
  readonly changes: readonly ChangeSummary[];
  /** The `revision` for the next page. Undefined at the end of the log. */
  readonly next: number | undefined;
  /** On the last page: changes up to this revision might match, but are no longer stored. */
  readonly compactedRevision?: number;
}

/** @internal */
export interface ChangeRange {
  /** Begins with the namespace and a slash, or is empty for all namespaces. */
  readonly prefix: string;
  readonly isVisible?: (namespace: string) => boolean;
  /** Leaves out earlier changes. Times from other sites are not in order, so it searches on. */
  readonly sinceMs?: number | undefined;
  /** The latest revision to list. One in the middle of a transaction stands for its end. */
  readonly revision: number;
  readonly limit: number;
}

type OriginSummary = Mutable<Omit<ChangeSummary, 'namespace' | 'revision' | 'undoRevision'>>;

const NAMED_KEYS = 3;
/** In revisions that are skipped. One that matches counts as `MATCH_WORK`. */
const MAX_WORK = 50_000;
const MATCH_WORK = 20;

export function recentChanges(log: ChangeLog, range: ChangeRange): ChangeSummaries {
  const { isVisible = () => true, prefix, sinceMs = 0 } = range;
  const matches = log.matcherOf(prefix);
  const changes: ChangeSummary[] = [];
  let work = 0;
  let at = range.revision <= log.floor ? log.floor : log.endOf(range.revision);
  while (at > log.floor) {
    if (changes.length >= range.limit || work >= MAX_WORK) return { changes, next: at };
    const end = at;
    const found: number[] = [];
    for (; at > log.floor && log.endOf(at) === end; at--) if (matches(at)) found.push(at);
    work += end - at + MATCH_WORK * found.length;
    if (found.length === 0) continue;
    for (const [namespace, revisions] of byNamespace(log, found.reverse(), prefix)) {
      if (!isVisible(namespace)) continue;
      const parts = byOrigin(log, revisions);
      const shared = parts.length > 1 && { sharesRevision: true as const };
      for (const part of parts.filter(({ createdAt }) => createdAt >= sinceMs)) {
        changes.push({ revision: end, undoRevision: at, namespace, ...part, ...shared });
      }
    }
  }
  const { floor } = log;
  const reachesBack = range.revision > floor && log.rowAt(floor + 1).version().createdAt < sinceMs;
  return {
    changes,
    next: undefined,
    ...(floor > 0 && !reachesBack && { compactedRevision: floor }),
  };
}

function byNamespace(
  log: ChangeLog,
  revisions: number[],
  prefix: string,
): Iterable<[string, number[]]> {
  if (prefix !== '') return [[prefix.slice(0, prefix.indexOf('/')), revisions]];
  const groups = new Map<string, number[]>();
  for (const revision of revisions) {
    const { namespace } = log.rowAt(revision).version();
    const group = groups.get(namespace) ?? [];
    group.push(revision);
    groups.set(namespace, group);
  }
  return groups;
}

/** A batch from another site is one transaction here, but has the writes of many. Latest first. */
function byOrigin(log: ChangeLog, revisions: readonly number[]): OriginSummary[] {
  const parts = new Map<string, OriginSummary>();
  for (const revision of revisions) {
    const { createdAt, createdBy, deleted, key, reason } = log.rowAt(revision).version();
    const origin = JSON.stringify([createdAt, createdBy, reason]);
    const part = parts.get(origin) ?? {
      createdAt,
      createdBy,
      reason,
      written: 0,
      deleted: 0,
      keys: [],
    };
    parts.set(origin, part);
    part[deleted ? 'deleted' : 'written']++;
    if (part.keys.length < NAMED_KEYS) part.keys = [...part.keys, key];
  }
  return [...parts.values()].reverse().sort((one, other) => other.createdAt - one.createdAt);
}
