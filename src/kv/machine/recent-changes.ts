// Summarises the latest transactions that wrote keys with a prefix. It reads the change log
// backwards, for a bounded time, so a page may be short or empty before the end.
import type { Mutable } from '../../lib/short-lived.ts';
import type { Version } from '../../versions/index.ts';
import { KeyHistory } from '../state/history.ts';
import type { KvState } from '../state/kv-state.ts';
import type { KeptWrite } from '../state/namespace-logs.ts';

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

interface FoundTransaction extends Pick<ChangeSummary, 'revision' | 'undoRevision'> {
  /** Those with the prefix. */
  readonly versions: readonly Version[];
  /** The number of writes that were looked at. */
  readonly visited: number;
}

type OriginSummary = Mutable<Omit<ChangeSummary, 'namespace' | 'revision' | 'undoRevision'>>;

const NAMED_KEYS = 3;
/** In revisions that are skipped. One that matches counts as `MATCH_WORK`. */
const MAX_WORK = 50_000;
const MATCH_WORK = 20;

export function recentChanges(state: KvState, range: ChangeRange): ChangeSummaries {
  const { isVisible = () => true, prefix, sinceMs = 0 } = range;
  const only = prefix.slice(0, Math.max(0, prefix.indexOf('/')));
  const changes: ChangeSummary[] = [];
  let work = 0;
  for (const { revision, undoRevision, versions, visited } of transactionsOf(state, only, range)) {
    if (changes.length >= range.limit || work >= MAX_WORK) return { changes, next: revision };
    work += visited + MATCH_WORK * versions.length;
    for (const [namespace, own] of byNamespace(versions)) {
      if (!isVisible(namespace)) continue;
      const parts = byOrigin(own);
      const shared = parts.length > 1 && { sharesRevision: true as const };
      for (const part of parts.filter(({ createdAt }) => createdAt >= sinceMs)) {
        changes.push({ revision, undoRevision, namespace, ...part, ...shared });
      }
    }
  }
  const { log } = state;
  const floor = only === '' ? log.floor : state.floorOf(only);
  const reachesBack =
    floor === log.floor &&
    range.revision > floor &&
    log.rowAt(floor + 1).version().createdAt < sinceMs;
  return {
    changes,
    next: undefined,
    ...(floor > 0 && !reachesBack && { compactedRevision: floor }),
  };
}

/** The latest comes first. The change log is followed by the writes that `namespace` keeps. */
function* transactionsOf(
  { log, namespaces, rows }: KvState,
  namespace: string,
  { prefix, revision: wanted }: ChangeRange,
): Generator<FoundTransaction> {
  const matches = log.matcherOf(prefix);
  for (let at = wanted <= log.floor ? log.floor : log.endOf(wanted); at > log.floor;) {
    const revision = at;
    const versions: Version[] = [];
    for (; at > log.floor && log.endOf(at) === revision; at--) {
      if (matches(at)) versions.push(log.rowAt(at).version());
    }
    yield { revision, undoRevision: at, versions: versions.reverse(), visited: revision - at };
  }
  const isMatch = rows.matcherOf(prefix);
  for (const writes of namespaces.transactionsUpTo(namespace, wanted)) {
    const { end: revision, revision: first } = writes[0] as KeptWrite;
    const versions = writes
      .filter(({ id }) => isMatch(id))
      .map(({ id, revision }) => new KeyHistory(rows, id).rowOf(revision).version());
    yield { revision, undoRevision: first - 1, versions, visited: writes.length };
  }
}

function byNamespace(versions: readonly Version[]): ReadonlyMap<string, Version[]> {
  return Map.groupBy(versions, ({ namespace }) => namespace);
}

/** A batch from another site is one transaction here, but has the writes of many. Latest first. */
function byOrigin(versions: readonly Version[]): OriginSummary[] {
  const parts = new Map<string, OriginSummary>();
  for (const { createdAt, createdBy, deleted, key, reason } of versions) {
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
