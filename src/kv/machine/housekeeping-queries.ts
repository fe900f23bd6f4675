// Answers the queries with which operators list namespaces, and plan deletions and rollbacks, and
// the query for the start of watches. Each does a bounded amount of work, however many keys exist.

import { CLUSTER_NAMESPACE, LINEAGE_KEY } from '../../lib/cluster-namespace.ts';
import type { Mutable } from '../../lib/short-lived.ts';
import { siteNameOf } from '../../versions/index.ts';
import type { HousekeepingQuery } from '../commands/check-query.ts';
import type {
  KeyChange,
  KeyChangePage,
  KvAnswer,
  NamespaceInfo,
  RetentionShortage,
} from '../commands/commands.ts';
import { INTERNAL_NAMESPACES } from '../commands/internal-namespaces.ts';
import { checkRevisionExists } from '../commands/option-rules.ts';
import { JOBS_NAMESPACE } from '../quota/growth.ts';
import { compacted } from '../state/change-log.ts';
import type { KvState } from '../state/kv-state.ts';
import { COUNTED_OVERHEAD_BYTES } from '../state/retention.ts';
import { rollbackVerdict } from './rollback-verdict.ts';

const MAX_NAMESPACES = 1000;
const MAX_SCANNED_KEYS = 4096;
const MAX_SCANNED_VERSIONS = 65_536;
const MAX_CHANGES = 1024;
const MAX_COMPARED_BYTES = 16 * 1024 * 1024;

type HousekeepingOf<T extends HousekeepingQuery['type']> = HousekeepingQuery & { readonly type: T };

export function answerHousekeeping(state: KvState, query: HousekeepingQuery): KvAnswer {
  const { log, retention, revision, settings } = state;
  const nothing = { revision, versions: [], more: false };
  switch (query.type) {
    case 'namespaces':
      return { ...nothing, ...listNamespaces(state, query) };
    case 'settings': {
      const history = { revision, oldestRevision: log.floor, historyBytes: retention.oldBytes };
      return { ...nothing, settings: { settings: { ...settings }, ...history } };
    }
    case 'changes':
      return { ...nothing, changes: findChanges(state, query) };
    case 'retention':
      return { ...nothing, shortages: findShortages(state, query) };
    case 'revision':
      return { ...nothing, ...findEarlierWrite(state, query.beforeMs) };
  }
}

/** A write from another site has that site's time, which does not say when it has arrived here. */
function findEarlierWrite(state: KvState, ms: number): Pick<KvAnswer, 'revisionThen'> {
  const { histories, log, settings } = state;
  // A restore precedes everything that its cluster serves, whatever the clocks say.
  const restored = histories.get(`${CLUSTER_NAMESPACE}/${LINEAGE_KEY}`)?.revision ?? 0;
  // Any earlier write will do, so the steps grow.
  for (let at = log.last; at > Math.max(log.floor, restored); at -= 1 + ((log.last - at) >>> 10)) {
    const row = log.rowAt(at);
    if (row.createdAt >= ms || row.dot !== at) continue;
    if (siteNameOf(row.version().stamp.dot.site) === siteNameOf(settings.site)) {
      return { revisionThen: log.endOf(at) };
    }
  }
  return restored === 0 ? {} : { revisionThen: restored };
}

function listNamespaces(
  state: KvState,
  { after, limit, only }: HousekeepingOf<'namespaces'>,
): Pick<KvAnswer, 'more' | 'namespaces'> {
  const namespaces: NamespaceInfo[] = [];
  const names =
    only === undefined ? state.histories.namespacesAfter(after) : sortedAfter(only, after);
  for (const name of names) {
    const keys = state.writer.sizeOf(name);
    if (keys === 0 || name === JOBS_NAMESPACE || INTERNAL_NAMESPACES.includes(name)) continue;
    if (namespaces.length >= Math.min(limit, MAX_NAMESPACES)) return { namespaces, more: true };
    namespaces.push({ name, keys });
  }
  return { namespaces, more: false };
}

/** Sorts as the index does, where each name ends with `/`. */
function sortedAfter(names: readonly string[], after: string | undefined): readonly string[] {
  const starts = [...new Set(names)].map((name) => `${name}/`).sort();
  const later = starts.filter((start) => after === undefined || start > `${after}/`);
  return later.map((start) => start.slice(0, -1));
}

function findChanges(state: KvState, query: HousekeepingOf<'changes'>): KeyChangePage {
  const { after, namespace, prefix } = query;
  const since =
    query.since === undefined ? undefined : wholeRevision(state, namespace, query.since);
  const beginning = `${namespace}/${prefix}`;
  const from = after === undefined ? beginning : `${namespace}/${after}\0`;
  const keys: KeyChange[] = [];
  const found: Mutable<KeyChangePage> = {
    since: since ?? 0,
    keys,
    unchanged: 0,
    expired: 0,
    lastRevision: 0,
  };
  if (since !== undefined && state.floorOf(namespace) < state.log.floor) {
    found.laterWrites = Math.min(
      state.revision - since,
      state.namespaces.countAfter(namespace, since),
    );
  }
  let scanned = 0;
  let scannedVersions = 0;
  let comparedBytes = 0;
  let last = '';
  for (const [name, history] of state.histories.entriesFrom(from < beginning ? beginning : from)) {
    if (!name.startsWith(beginning)) break;
    const isFull = keys.length === MAX_CHANGES || comparedBytes > MAX_COMPARED_BYTES;
    const isLong = scanned++ === MAX_SCANNED_KEYS || scannedVersions > MAX_SCANNED_VERSIONS;
    if (isFull || isLong) return { ...found, after: last };
    last = name.slice(namespace.length + 1);
    const { contentBytes: bytes, isDeletion, revision } = state.rows.latest(history.id);
    if (revision > found.lastRevision) {
      found.lastRevision = revision;
      found.lastKey = last;
    }
    const verdict = rollbackVerdict(state, history, since, isDeletion);
    if (since !== undefined && revision > since) scannedVersions += history.countAfter(since);
    if (verdict === 'unchanged') comparedBytes += revision > found.since ? bytes : 0;
    if (verdict === 'unchanged' || verdict === 'expired') found[verdict]++;
    else if (verdict !== 'absent') {
      keys.push({ key: last, revision: isDeletion ? 0 : revision, bytes, ...verdict });
    }
  }
  return found;
}

/** A state in the middle of a transaction never existed. */
function wholeRevision(state: KvState, namespace: string, wanted: number): number {
  const { revision } = state;
  const floor = state.floorOf(namespace);
  if (wanted < floor) throw compacted(wanted, floor);
  checkRevisionExists(wanted, revision);
  return state.endOf(namespace, wanted);
}

/** Once the old versions exceed `keepBytes`, any revision but the last ones may be removed. */
function findShortages(
  { retention, revision: now, settings }: KvState,
  { revision = now, supersededBytes, writes }: HousekeepingOf<'retention'>,
): readonly RetentionShortage[] {
  const bytes = retention.oldBytes + supersededBytes + writes * COUNTED_OVERHEAD_BYTES;
  const all: readonly RetentionShortage[] = [
    { setting: 'keepRevisions', needed: now + writes - revision },
    { setting: 'keepBytes', needed: bytes },
  ];
  return all.filter(({ needed, setting }) => needed > settings[setting]);
}
