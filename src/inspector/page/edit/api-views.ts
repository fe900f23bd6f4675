// Builds the views of the keys tab from `/v1/`, so that they show what the token may read.
import { textStart } from '../../../lib/clip.ts';
import type { KeyHistoryView, KeysView, NamespacesView, VersionSample } from '../../messages.ts';
import type { KeyAddress, KeysApi, KeyVersion } from './keys-api.ts';

const PAGE_ITEMS = 50;
const PAGE_VERSIONS = 20;
const PREVIEW_LENGTH = 120;
const VALUE_LENGTH = 64 * 1024;

/** `place` has the parameters of `keys.json`. */
export async function loadKeysView(api: KeysApi, place: URLSearchParams): Promise<KeysView> {
  const parameter = (name: string) => place.get(name) ?? undefined;
  const namespace = parameter('namespace');
  const key = parameter('key');
  const range = { prefix: parameter('prefix'), after: parameter('after'), limit: PAGE_ITEMS };
  if (namespace === undefined) return loadNamespaces(api, range.prefix ?? '', range.after);
  if (key !== undefined) return loadHistory(api, { namespace, key }, parameter);
  const { keys, more, revision } = await api.list(namespace, range);
  const items = keys.map((one) => sampleOf(one, PREVIEW_LENGTH));
  const next = more ? keys.at(-1)?.key : undefined;
  return { view: 'keys', revision, showsValues: true, items, next };
}

/** `/v1/namespaces` takes no prefix, but is sorted. So the page begins just before the prefix. */
async function loadNamespaces(
  api: KeysApi,
  prefix: string,
  from: string | undefined,
): Promise<NamespacesView> {
  const lower = (last: string) => `${String.fromCodePoint((last.codePointAt(0) || 1) - 1)}\uffff`;
  const after = from ?? (prefix.replace(/.$/su, lower) || undefined);
  const { more, namespaces, revision } = await api.namespaces({ after, limit: PAGE_ITEMS });
  const items = namespaces.filter(({ name }) => name.startsWith(prefix));
  const last = namespaces.at(-1)?.name;
  const next = more && last?.startsWith(prefix) ? last : undefined;
  return { view: 'namespaces', revision, items, next };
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
    by: createdBy,
    reason,
    type: content?.type ?? '',
    bytes: content?.bytes.length,
    text: content?.text && textStart(content.text, maxLength),
    isTruncated: (content?.text?.length ?? 0) > maxLength,
  };
}
