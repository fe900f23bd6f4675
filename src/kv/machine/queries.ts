// Answers queries from a KvState, as it is or as it was at an earlier revision.
import type { Version } from '../../versions/index.ts';
import { checkQuery } from '../commands/check-query.ts';
import type { KvAnswer, KvQuery } from '../commands/commands.ts';
import { compacted } from '../state/change-log.ts';
import type { KeyHistory } from '../state/history.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import { copyVersion } from './copy-version.ts';

const MAX_LIMIT = 10_000;

/**
 * Throws ERR_COMPACTED for a revision that is no longer stored, and ERR_INVALID_OPTION for an
 * invalid query.
 */
export function answer(state: KvState, query: KvQuery): KvAnswer {
  checkQuery(query);
  if (query.type === 'lock' || query.type === 'lease') return answerLockQuery(state, query);
  const { more, revision, versions } = readVersions(state, query);
  return { revision, versions: versions.map(copyVersion), more };
}

function answerLockQuery(
  state: KvState,
  query: QueryOfType<'lock'> | QueryOfType<'lease'>,
): KvAnswer {
  const { leases, locks, revision } = state;
  const nothing = { revision, versions: [], more: false };
  if (query.type === 'lock') {
    const holders = locks.holders(query.lock).map(({ about, lease, token }) => {
      const evicted = leases.canRenew(lease) ? {} : ({ isEvicted: true } as const);
      return { lease, token, ...(about === '' ? {} : { about }), ...evicted };
    });
    const limit = locks.limitOf(query.lock) ?? 0;
    return { ...nothing, lock: { limit, holders, waiting: locks.waiting(query.lock) } };
  }
  const lease = leases.live(query.lease);
  if (lease === undefined) return nothing;
  const { lock, token = 0 } = locks.ofLease(query.lease) ?? {};
  const claim = { ...(lock === undefined ? {} : { lock }), ...(token > 0 ? { token } : {}) };
  return { ...nothing, lease: { ttlMs: lease.ttlMs, ...claim } };
}

/** Returns the versions of the state itself, not copies. */
function readVersions(state: KvState, query: QueryOfType<'get' | 'list' | 'history'>): KvAnswer {
  const revision = state.revision;
  if (query.type === 'get') {
    const version = find(state, query);
    return { revision, versions: version === undefined ? [] : [version], more: false };
  }
  const limit = Math.max(0, Math.min(query.limit, MAX_LIMIT));
  const found: Version[] = [];
  for (const version of query.type === 'list' ? list(state, query) : history(state, query)) {
    if (found.length === limit) return { revision, versions: found, more: true };
    found.push(version);
  }
  return { revision, versions: found, more: false };
}

type QueryOfType<T extends KvQuery['type']> = KvQuery & { readonly type: T };

/** A version that deleted the key is only found by its number. */
function find(state: KvState, query: QueryOfType<'get'>): Version | undefined {
  const name = nameOf(query);
  if (query.version !== undefined) return state.versionOf(name, query.version);
  const then = pastRevisionOf(state, query.revision);
  const version = versionAt(state.histories.get(name), then);
  return version?.deleted === false ? version : undefined;
}

function* list(state: KvState, query: QueryOfType<'list'>): Generator<Version, void, undefined> {
  const { after, namespace, prefix } = query;
  const then = pastRevisionOf(state, query.revision);
  const beginning = `${namespace}/${prefix}`;
  const from = after === undefined ? beginning : `${namespace}/${after}\0`;
  for (const [name, history] of state.histories.entriesFrom(from < beginning ? beginning : from)) {
    if (!name.startsWith(beginning)) return;
    const version = versionAt(history, then);
    if (version?.deleted === false) yield version;
  }
}

/** A pinned version is either part of the history, or older than all of it. */
function* history(
  state: KvState,
  query: QueryOfType<'history'>,
): Generator<Version, void, undefined> {
  const name = nameOf(query);
  const { after, before = Number.POSITIVE_INFINITY } = query;
  const history = state.histories.get(name);
  const oldest = history?.oldest.version ?? before;
  const pinned = state.pins.of(name).filter(({ version }) => version < Math.min(oldest, before));
  if (after === undefined) {
    yield* history?.newestFirst(before) ?? [];
    yield* pinned;
    return;
  }
  yield* pinned.filter(({ version }) => version > after).reverse();
  for (let number = Math.max(after + 1, oldest); number < before; number++) {
    const version = history?.get(number);
    if (version === undefined) return;
    yield version;
  }
}

/**
 * Undefined for the present state. Throws for a state that is no longer stored, even if no key is
 * left.
 */
function pastRevisionOf(
  { log, revision }: KvState,
  wanted: number | undefined,
): number | undefined {
  if (wanted === undefined || wanted >= revision) return undefined;
  if (wanted < log.floor) throw compacted(wanted, log.floor);
  return wanted;
}

function versionAt(history: KeyHistory | undefined, then: number | undefined): Version | undefined {
  return then === undefined ? history?.latest : history?.at(then);
}

/** The name of the lock that a lease holds or waits for, and the full names of its keys. */
export function* namesOfLease({ leases, locks }: KvState, lease: number): Iterable<string> {
  const claim = locks.ofLease(lease);
  if (claim !== undefined) yield claim.lock;
  yield* leases.keysOf(lease);
}
