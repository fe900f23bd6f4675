// Reads one page of namespaces, keys, versions or locks from this member's own state. It needs no
// leader, so the page also works in an outage. Keys are found through the sorted index, so the
// cost of a page does not depend on their number.
import { isUtf8 } from 'node:buffer';
import type { KvMachine } from '../kv/index.ts';
import { hasPart } from '../lib/has-part.ts';
import type { Version } from '../versions/index.ts';
import type {
  ClaimSample,
  KeyHistoryView,
  KeysView,
  LockSample,
  LocksView,
  RecentChanges,
  VersionSample,
} from './messages.ts';
import { partOf, short, shortName } from './part.ts';

const PAGE_ITEMS = 50;
const SEARCHED_KEYS = 5000;
const SEARCHED_BYTES = 4 * 1024 * 1024;
const PAGE_VERSIONS = 20;
const MAX_CLAIMS = 10;
const PREVIEW_BYTES = 120;
const VALUE_BYTES = 64 * 1024;
/** They hold checkpoints, rejected rows, member records and the owners of leases. */
const INTERNAL: readonly string[] = ['.sync', '.tables', '.cluster', '.leases'];

export interface KeyViewer {
  readonly machine: KvMachine;
  readonly showsValues: boolean;
  /** Undefined: all namespaces. */
  readonly namespaces: ReadonlySet<string> | undefined;
}

/** Returns undefined if the viewer may not see the namespace. */
export function keysView(viewer: KeyViewer, query: URLSearchParams): KeysView | undefined {
  const { machine, showsValues } = viewer;
  const namespace = query.get('namespace');
  const key = query.get('key');
  if (namespace === null) {
    const sizes = machine.overview.namespaces;
    const { names, next } = pageOf(sizes.keys(), query, (name) => maySee(viewer, name));
    const items = names.map((name) => ({ name, keys: sizes.get(name) ?? 0 }));
    return { view: 'namespaces', revision: machine.revision, items, next };
  }
  if (!maySee(viewer, namespace)) return undefined;
  if (key !== null) return keyView(viewer, { namespace, key }, query);
  const { next, versions } = findKeys(machine, namespace, query);
  const items = versions.map((one) => versionSample(one, showsValues, PREVIEW_BYTES));
  return { view: 'keys', revision: machine.revision, showsValues, items, next };
}

/** A search reads a bounded number of keys, so its page may be short or empty before the end. */
function findKeys(machine: KvMachine, namespace: string, query: URLSearchParams) {
  const after = query.get('after');
  const part = query.get('search') ?? '';
  const range = { prefix: query.get('prefix') ?? '', ...(after !== null && { after }) };
  const limit = part === '' ? PAGE_ITEMS : SEARCHED_KEYS;
  const list = { type: 'list', namespace, limit, ...range } as const;
  const page = part === '' ? machine.query(list) : machine.queryPage(list, SEARCHED_BYTES).answer;
  const found = page.versions.filter(({ key }) => hasPart(key, part));
  const versions = found.slice(0, PAGE_ITEMS);
  if (found.length > PAGE_ITEMS) return { versions, next: versions.at(-1)?.key };
  return { versions, next: page.more ? page.versions.at(-1)?.key : undefined };
}

/** Returns undefined if the viewer may not see the namespace. */
export function changesView(viewer: KeyViewer, query: URLSearchParams): RecentChanges | undefined {
  const { overview, revision } = viewer.machine;
  const namespace = query.get('namespace');
  if (namespace && !maySee(viewer, namespace)) return undefined;
  return overview.changes({
    prefix: namespace ? `${namespace}/` : '',
    isVisible: (name) => name === namespace || (name !== '.jobs' && maySee(viewer, name)),
    revision: Math.min(numberIn(query, 'revision') ?? revision, revision),
    limit: PAGE_ITEMS,
  });
}

/** A lock belongs to the namespace before the first `/` in its name. */
export function locksView(viewer: KeyViewer, query: URLSearchParams): LocksView {
  const { machine } = viewer;
  const isVisible = (name: string) => maySee(viewer, name.split('/', 1).join());
  const { names, next } = pageOf(machine.lockNames(), query, isVisible);
  const items = names.map((name) => lockSample(machine, name));
  return { view: 'locks', revision: machine.revision, items, next };
}

/** With a `/` in the namespace, a query would read a part of another namespace. */
function maySee({ namespaces }: KeyViewer, namespace: string): boolean {
  if (namespace.includes('/') || INTERNAL.includes(namespace)) return false;
  return namespaces?.has(namespace) !== false;
}

/** By default it compares the latest version with the one before it. */
function keyView(
  { machine, showsValues }: KeyViewer,
  name: { readonly namespace: string; readonly key: string },
  query: URLSearchParams,
): KeyHistoryView {
  const history = (limit: number, before: number | undefined) =>
    machine.query({ type: 'history', ...name, limit, ...(before !== undefined && { before }) });
  const chosen = (parameter: string, before: number | undefined) => {
    const version = numberIn(query, parameter);
    const found =
      version === undefined ? history(1, before) : machine.query({ type: 'get', ...name, version });
    return found.versions.map((one) => versionSample(one, showsValues, VALUE_BYTES))[0];
  };
  const { more, revision, versions } = history(PAGE_VERSIONS, numberIn(query, 'after'));
  const items = versions.map((one) => versionSample(one, showsValues, PREVIEW_BYTES));
  const next = more ? String(items.at(-1)?.version) : undefined;
  const to = chosen('to', undefined);
  const from = to && chosen('from', to.version);
  return { view: 'key', revision, showsValues, items, next, from, to };
}

/** Omits the checksum, which could reveal a short value. */
function versionSample(version: Version, showsValues: boolean, maxBytes: number): VersionSample {
  const { content, contentType = '', createdAt, createdBy, key, kind, reason = '' } = version;
  const sample = {
    key,
    version: version.version,
    revision: version.revision,
    kind,
    atMs: createdAt,
    expiresAt: version.expiresAt,
    lease: version.lease,
    by: shortName(createdBy),
    reason: short(reason),
    type: shortName(contentType),
    bytes: content?.length,
  };
  if (!showsValues || content === undefined || !isUtf8(content)) return sample;
  // In streaming mode the decoder leaves out a character that the limit cuts in two.
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  const text = decoder.decode(content.subarray(0, maxBytes), { stream: true });
  return { ...sample, text, isTruncated: content.length > maxBytes };
}

function lockSample(machine: KvMachine, name: string): LockSample {
  const {
    holders = [],
    limit = 0,
    waiting = 0,
  } = machine.query({ type: 'lock', lock: name }).lock ?? {};
  const shown: ClaimSample[] = [];
  for (const { about, lease } of machine.overview.waiters(name)) {
    if (shown.push({ about: short(about), lease }) === MAX_CLAIMS) break;
  }
  return {
    name,
    permits: limit,
    holders: partOf(holders, MAX_CLAIMS, (one) => ({ ...one, about: short(one.about ?? '') })),
    waiters: { shown, more: waiting - shown.length },
  };
}

/** Selects a page from unsorted names in one pass, without sorting them all. */
function pageOf(
  all: Iterable<string>,
  query: URLSearchParams,
  isVisible: (name: string) => boolean,
): { readonly names: readonly string[]; readonly next: string | undefined } {
  const prefix = query.get('prefix') ?? '';
  const after = query.get('after') ?? '';
  const part = query.get('search') ?? '';
  let first: string[] = [];
  for (const name of all) {
    if (name <= after || !name.startsWith(prefix) || !hasPart(name, part) || !isVisible(name))
      continue;
    if (first.push(name) > 4 * PAGE_ITEMS) first = first.sort().slice(0, PAGE_ITEMS + 1);
  }
  const names = first.sort().slice(0, PAGE_ITEMS);
  return { names, next: first.length > PAGE_ITEMS ? names.at(-1) : undefined };
}

function numberIn(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name) ?? '';
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}
