// Answers queries from a KvState, as it is or as it was at an earlier revision.
import type { Version } from '../../versions/index.ts';
import { checkQuery } from '../commands/check-query.ts';
import type { KvAnswer, KvQuery } from '../commands/commands.ts';
import type { MemoryQuota } from '../quota/memory-quota.ts';
import { exceededQuota } from '../quota/room.ts';
import { compacted } from '../state/change-log.ts';
import type { KeyHistory } from '../state/history.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import { withLifetime } from '../state/stored-lifetimes.ts';
import { copyVersion } from './copy-version.ts';
import { answerHousekeeping } from './housekeeping-queries.ts';

const MAX_LIMIT = 10_000;
/** Roughly what a version takes besides its content and its texts. */
const ANSWER_OVERHEAD_BYTES = 300;

/** An answer, and roughly how many bytes its versions take. */
export interface SizedAnswer {
  readonly answer: KvAnswer;
  readonly bytes: number;
}

/**
 * Throws ERR_COMPACTED for a revision that is no longer stored, and ERR_INVALID_OPTION for an
 * invalid query.
 */
export function answer(
  state: KvState,
  query: KvQuery,
  memory: MemoryQuota,
  maxBytes?: number,
): KvAnswer {
  checkQuery(query);
  if (query.type === 'room') {
    const exceeded = exceededQuota(state, memory, query);
    return { revision: state.revision, versions: [], more: false, ...(exceeded && { exceeded }) };
  }
  if (query.type === 'lock' || query.type === 'lease') return answerLockQuery(state, query);
  if (query.type !== 'get' && query.type !== 'list' && query.type !== 'history') {
    return answerHousekeeping(state, query);
  }
  const { more, revision, versions } = readVersions(state, query, maxBytes);
  const copies = versions.map((version) => copyVersion(withLifetime(state, version)));
  const { lineage, settings } = state;
  if (!query.namespace.endsWith('.conflicts') || lineage.lines[settings.site] === undefined) {
    return { revision, versions: copies, more };
  }
  const splits = lineage.splits.map((split) => ({ ...split }));
  return { revision, versions: copies, more, splits };
}

/** Like `answer`, but a list or a history ends, with `more`, once it has `maxBytes`. */
export function answerPage(
  state: KvState,
  query: KvQuery,
  memory: MemoryQuota,
  maxBytes: number,
): SizedAnswer {
  const page = answer(state, query, memory, maxBytes);
  let bytes = page.versions.reduce((sum, each) => sum + bytesOf(each), 0);
  for (const { key } of page.changes?.keys ?? []) bytes += ANSWER_OVERHEAD_BYTES + key.length;
  for (const { name } of page.namespaces ?? []) bytes += ANSWER_OVERHEAD_BYTES + name.length;
  return { answer: page, bytes };
}

function bytesOf({ content, key, labels, reason = '' }: Version): number {
  const ofLabels = labels === undefined ? 0 : Object.entries(labels).join().length;
  return ANSWER_OVERHEAD_BYTES + key.length + reason.length + ofLabels + (content?.length ?? 0);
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
function readVersions(
  state: KvState,
  query: QueryOfType<'get' | 'list' | 'history'>,
  maxBytes: number | undefined,
): KvAnswer {
  const revision = state.revision;
  if (query.type === 'get') {
    const version = find(state, query);
    return { revision, versions: version === undefined ? [] : [version], more: false };
  }
  const limit = Math.max(0, Math.min(query.limit, MAX_LIMIT));
  const found: Version[] = [];
  let room = maxBytes ?? Number.POSITIVE_INFINITY;
  for (const version of query.type === 'list' ? list(state, query) : history(state, query)) {
    if (found.length >= limit || room <= 0) return { revision, versions: found, more: true };
    found.push(version);
    if (maxBytes !== undefined) room -= bytesOf(version);
  }
  return { revision, versions: found, more: false };
}

type QueryOfType<T extends KvQuery['type']> = KvQuery & { readonly type: T };

/** A version that deleted the key is only found by its number. */
function find(state: KvState, query: QueryOfType<'get'>): Version | undefined {
  const name = nameOf(query);
  if (query.version !== undefined) return state.versionOf(name, query.version);
  const then = pastRevisionOf(state, query);
  const version = versionAt(state.histories.get(name), then);
  return version?.deleted === false ? version : undefined;
}

function* list(state: KvState, query: QueryOfType<'list'>): Generator<Version, void, undefined> {
  const { after, namespace, prefix } = query;
  const then = pastRevisionOf(state, query);
  const beginning = `${namespace}/${prefix}`;
  const from = after === undefined ? beginning : `${namespace}/${after}\0`;
  const start = from < beginning ? beginning : from;
  for (const [name, history] of state.histories.candidatesFrom(start, then)) {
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
  state: KvState,
  { namespace, revision: wanted }: QueryOfType<'get' | 'list'>,
): number | undefined {
  if (wanted === undefined || wanted >= state.revision) return undefined;
  const floor = state.floorOf(namespace);
  if (wanted < floor) throw compacted(wanted, floor);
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
