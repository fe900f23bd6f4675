// Builds the views of the keys tab from `/v1/`, so that they show what the token may read.
import { textStart } from '../../../lib/clip.ts';
import { hasPart } from '../../../lib/has-part.ts';
import type { KeyHistoryView, KeysView, NamespacesView, VersionSample } from '../../messages.ts';
import type { KeyAddress, KeysApi, KeyVersion } from './keys-api.ts';

interface NameSearch {
  readonly prefix: string;
  readonly part: string;
  readonly after: string | undefined;
}

type NamesQuery = { readonly after: string | undefined; readonly limit: number };

const PAGE_ITEMS = 50;
const SEARCHED = { limit: 1000, requests: 10 };
const PAGE_VERSIONS = 20;
const PREVIEW_LENGTH = 120;
const VALUE_LENGTH = 64 * 1024;

/** `place` has the parameters of `keys.json`. */
export async function loadKeysView(api: KeysApi, place: URLSearchParams): Promise<KeysView> {
  const parameter = (name: string) => place.get(name) ?? undefined;
  const namespace = parameter('namespace');
  const key = parameter('key');
  const range = {
    prefix: parameter('prefix') ?? '',
    part: parameter('search') ?? '',
    after: parameter('after'),
  };
  if (namespace === undefined) return loadNamespaces(api, range);
  if (key !== undefined) return loadHistory(api, { namespace, key }, parameter);
  const page = await search(
    range,
    (one: VersionSample) => one.key,
    async (query) => {
      const { keys, ...rest } = await api.list(namespace, { ...query, prefix: range.prefix });
      return { ...rest, items: keys.map((one) => sampleOf(one, PREVIEW_LENGTH)) };
    },
  );
  return { view: 'keys', showsValues: true, ...page };
}

/** `/v1/namespaces` takes no prefix, but is sorted. So the page begins just before the prefix. */
async function loadNamespaces(api: KeysApi, range: NameSearch): Promise<NamespacesView> {
  const { prefix } = range;
  const lower = (last: string) => `${String.fromCodePoint((last.codePointAt(0) || 1) - 1)}\uffff`;
  const after = range.after ?? (prefix.replace(/.$/su, lower) || undefined);
  const read = async (query: NamesQuery) => {
    const { more, namespaces, revision } = await api.namespaces(query);
    const items = namespaces.filter(({ name }) => name.startsWith(prefix));
    return { revision, items, more: more && items.at(-1) === namespaces.at(-1) };
  };
  return { view: 'namespaces', ...(await search({ ...range, after }, ({ name }) => name, read)) };
}

/** It makes a bounded number of requests, so its page may be short or empty before the end. */
async function search<T>(
  { after, part }: NameSearch,
  nameOf: (item: T) => string,
  read: (query: NamesQuery) => Promise<{ items: readonly T[]; more: boolean; revision: number }>,
): Promise<{ items: readonly T[]; next: string | undefined; revision: number }> {
  const { limit, requests } = part === '' ? { limit: PAGE_ITEMS, requests: 1 } : SEARCHED;
  const items: T[] = [];
  let next = after;
  for (let request = 1; ; request++) {
    const { items: listed, more, revision } = await read({ after: next, limit });
    for (const item of listed) {
      if (hasPart(nameOf(item), part)) {
        if (items.length === PAGE_ITEMS) return { items, next, revision };
        items.push(item);
      }
      next = nameOf(item);
    }
    if (!more || request === requests) return { items, next: more ? next : undefined, revision };
  }
}

/** By default it compares the latest version with the one before it. */
async function loadHistory(
  api: KeysApi,
  name: KeyAddress,
  parameter: (name: string) => string | undefined,
): Promise<KeyHistoryView> {
  const after = parameter('after');
  const { more, versions } = await api.history(name, { before: after, limit: PAGE_VERSIONS });
  const latestBelow = async (before?: number) =>
    (await api.history(name, { before, limit: 1 })).versions[0];
  const stored = (version: number) => versions.find((one) => one.version === version);
  const chosen = async (side: string, byDefault: () => Promise<KeyVersion | undefined>) => {
    const version = parameter(side);
    if (version === undefined) return byDefault();
    return stored(Number(version)) ?? api.get(name, { version });
  };
  const to = await chosen('to', async () => (after === undefined ? versions[0] : latestBelow()));
  const from =
    to && (await chosen('from', async () => stored(to.version - 1) ?? latestBelow(to.version)));
  return {
    view: 'key',
    showsValues: true,
    items: versions.map((one) => sampleOf(one, PREVIEW_LENGTH)),
    next: more ? String(versions.at(-1)?.version) : undefined,
    from: from && sampleOf(from, VALUE_LENGTH),
    to: to && sampleOf(to, VALUE_LENGTH),
  };
}

function sampleOf(one: KeyVersion, maxLength: number): VersionSample {
  const { content, createdAt, createdBy, key, reason = '', revision, rolledBackTo, version } = one;
  const written = rolledBackTo === undefined ? 'write' : 'rollback';
  return {
    key,
    version,
    revision,
    kind: content === undefined ? 'delete' : written,
    atMs: createdAt,
    expiresAt: one.expiresAt,
    lease: one.lease,
    by: createdBy,
    reason,
    type: content?.type ?? '',
    bytes: content?.bytes.length,
    text: content?.text && textStart(content.text, maxLength),
    isTruncated: (content?.text?.length ?? 0) > maxLength,
  };
}
