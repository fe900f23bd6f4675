// The requests of the editor. All go to `/v1/` with a bearer token, so its rights and name apply.
import type { Grant } from '../../../lib/grants.ts';
import type { RecentChanges } from '../../messages.ts';
import { base64Content, formatOf, type KeyContent, textContent } from './content.ts';
import { ApiError, type ApiRequest, segment, sendRequest } from './send-request.ts';

export interface KeyAddress {
  readonly namespace: string;
  readonly key: string;
}

export interface TokenOwner {
  readonly name: string;
  readonly may: 'read' | 'write' | 'admin';
  readonly namespaces?: readonly string[];
  readonly grants?: readonly Grant[];
}

/** A process that keeps a namespace in memory, with `live`. */
export interface ReaderSample {
  readonly name: string;
  readonly token?: string;
  readonly member: string;
  readonly revision: number;
  readonly isCurrent: boolean;
  readonly isStale: boolean;
  readonly ageMs: number;
  /** The first few. */
  readonly ignored: readonly string[];
  readonly ignoredCount: number;
}

export interface ReadersView {
  readonly readers: readonly ReaderSample[];
  /** The members that have not answered. */
  readonly missing: readonly string[];
  readonly isTruncated: boolean;
}

export interface KeyVersion {
  readonly key: string;
  readonly version: number;
  readonly revision: number;
  readonly createdAt: number;
  readonly createdBy: string;
  readonly reason?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly rolledBackTo?: number;
  readonly expiresAt?: number;
  readonly lease?: number;
  /** Undefined for a deletion. Unless it is from `withLayout`, JSON has lost its line breaks. */
  readonly content: KeyContent | undefined;
}

export interface NamespacePage {
  readonly namespaces: readonly { readonly name: string; readonly keys: number }[];
  readonly revision: number;
  readonly more: boolean;
}

export interface RollbackPlan {
  /** The revision with which the member has compared, or which it has written. */
  readonly revision: number;
  readonly created: number;
  readonly changed: number;
  readonly deleted: number;
  /** The keys that stay deleted, because their lease or their TTL has ended. */
  readonly expired: number;
  readonly atomic: boolean;
  readonly changes: readonly { readonly key: string; readonly action: string }[];
  readonly undoRevision?: number;
  /** The settings that are too low to keep that revision. */
  readonly undoShortages: readonly { readonly setting: string }[];
}

export interface KeyPrefix {
  readonly namespace: string;
  readonly prefix: string;
}

export interface RollbackTarget extends KeyPrefix {
  readonly revision: number;
}

export interface FileUpload extends KeyPrefix {
  readonly body: string | Uint8Array;
  /** The other parameters of the import. */
  readonly query: Query;
}

export interface ImportOutcome
  extends Pick<RollbackPlan, 'atomic' | 'undoRevision' | 'undoShortages'> {
  readonly added: readonly string[];
  readonly changed: readonly string[];
  readonly deleted: readonly string[];
  readonly kept: readonly string[];
  readonly unchanged: readonly string[];
  readonly warnings: readonly string[];
}

export interface ImportPreview extends ImportOutcome {
  readonly revision: number;
  /** The first messages are in `warnings` too. A member of 0.6.0 sends none. */
  readonly typeChanges?: readonly { readonly key: string; readonly message: string }[];
  /** The new contents, by key. Long ones may be missing. */
  readonly contents: ReadonlyMap<string, KeyContent | undefined>;
}

/** A write succeeds only if the key is still at `revision`. 0: the key does not exist. */
export interface WriteTerms {
  readonly revision: number;
  readonly reason: string;
}

interface SentVersion extends Omit<KeyVersion, 'content'> {
  readonly contentType?: string;
  /** The source text of the JSON. */
  readonly value?: string;
  readonly text?: string;
  readonly base64?: string;
}

type Query = NonNullable<ApiRequest['query']>;

/** A write to more keys than one transaction holds takes many. */
const BULK_TIMEOUT_MS = 600_000;

export class KeysApi {
  readonly #url: string;
  readonly #token: () => string;
  readonly #onDenied: () => void;

  /** `url` ends with `/v1/`. `onDenied` is called when the token is refused, or lacks a right. */
  constructor(url: string, token: () => string, onDenied: () => void) {
    this.#url = url;
    this.#token = token;
    this.#onDenied = onDenied;
  }

  async owner(): Promise<TokenOwner> {
    return (await sendRequest(`${this.#url}token`, this.#token(), {})).json();
  }

  namespaces(query: Query): Promise<NamespacePage> {
    return this.#json('namespaces', { query });
  }

  async list(
    namespace: string,
    query: Query,
  ): Promise<{ keys: KeyVersion[]; revision: number; more: boolean }> {
    const path = `keys/${segment(namespace)}/`;
    const page = await this.#json<{ keys: SentVersion[]; revision: number; more: boolean }>(path, {
      query,
    });
    return { ...page, keys: page.keys.map(versionOf) };
  }

  async history(
    name: KeyAddress,
    query: Query,
  ): Promise<{ versions: KeyVersion[]; more: boolean }> {
    const path = `history/${pathOf(name)}`;
    const page = await this.#json<{ versions: SentVersion[]; more: boolean }>(path, { query });
    return { ...page, versions: page.versions.map((one) => versionOf(checkKey(name, one))) };
  }

  /** `which` may have a `version` or a `revision`. Resolves with undefined if there is none. */
  async get(name: KeyAddress, which: Query): Promise<KeyVersion | undefined> {
    try {
      const query = { ...which, meta: '' };
      return versionOf(checkKey(name, await this.#json(`keys/${pathOf(name)}`, { query })));
    } catch (error) {
      if (error instanceof ApiError && error.isMissing) return undefined;
      throw error;
    }
  }

  /** The latest version, which may be a deletion. */
  async current(name: KeyAddress): Promise<KeyVersion | undefined> {
    const latest =
      (await this.get(name, {})) ?? (await this.history(name, { limit: 1 })).versions[0];
    return latest && this.withLayout(name, latest);
  }

  /** Adds the white space of JSON, as it is stored. */
  async withLayout(name: KeyAddress, one: KeyVersion): Promise<KeyVersion> {
    const { content, version } = one;
    if (content === undefined || formatOf(content) !== 'json') return one;
    try {
      const { text } = await this.#send(`keys/${pathOf(name)}`, { query: { version } });
      return { ...one, content: textContent(content.type, text) };
    } catch (error) {
      // Later writes have removed this version from the history.
      if (error instanceof ApiError && error.isMissing) return one;
      throw error;
    }
  }

  put(name: KeyAddress, { bytes, type }: KeyContent, terms: WriteTerms): Promise<unknown> {
    const request = { method: 'PUT', body: bytes, headers: { 'content-type': type } };
    return this.#write(`keys/${pathOf(name)}`, request, terms);
  }

  delete(name: KeyAddress, terms: WriteTerms): Promise<unknown> {
    return this.#write(`keys/${pathOf(name)}`, { method: 'DELETE' }, terms);
  }

  rollBack(name: KeyAddress, version: number, terms: WriteTerms): Promise<unknown> {
    return this.#write(`rollback/${pathOf(name)}`, posting({ version }), terms);
  }

  /** Without `terms` it only compares. */
  rollBackAll(target: RollbackTarget, terms?: WriteTerms): Promise<RollbackPlan> {
    const { namespace, prefix, revision } = target;
    const request = bulk({ ...posting({ revision }), query: { prefix } }, terms);
    return this.#json(`rollback/${segment(namespace)}/`, request);
  }

  /** Without `terms` it only counts. */
  deleteAll({ namespace, prefix }: KeyPrefix, terms?: WriteTerms): Promise<RollbackPlan> {
    const request = bulk({ method: 'DELETE', query: { prefix } }, terms);
    return this.#json(`keys/${segment(namespace)}/`, request);
  }

  readers(namespace: string): Promise<ReadersView> {
    return this.#json(`readers/${segment(namespace)}`, {});
  }

  /** An empty namespace stands for all that the token may read. */
  changes({ namespace, prefix }: KeyPrefix, revision: number | undefined): Promise<RecentChanges> {
    const path = `changes/${namespace && segment(namespace)}`;
    return this.#json(path, { query: { prefix, revision } });
  }

  async previewImport(file: FileUpload): Promise<ImportPreview> {
    type Sent = Omit<ImportPreview, 'contents'> & { contents: SentVersion[] };
    const sent = await this.#import<Sent>({ ...file, query: { ...file.query, preview: '' } });
    const contents = new Map(sent.contents.map((one) => [one.key, versionOf(one).content]));
    return { ...sent, contents };
  }

  importFile(file: FileUpload, terms: WriteTerms): Promise<ImportOutcome> {
    return this.#import(file, terms);
  }

  async exportFile(
    { namespace, prefix }: KeyPrefix,
    query: Query,
  ): Promise<{ text: string; warnings: string[] }> {
    const request = { query: { ...query, prefix } };
    const { headers, text } = await this.#send(`export/${segment(namespace)}`, request);
    const warnings = headers.get('coxswain-warning')?.split(', ') ?? [];
    return { text, warnings: warnings.map(decodeURIComponent) };
  }

  #import<T>({ body, namespace, prefix, query }: FileUpload, terms?: WriteTerms): Promise<T> {
    const request = bulk({ method: 'POST', body, query: { ...query, prefix } }, terms);
    return this.#json(`import/${segment(namespace)}`, request);
  }

  #write(path: string, request: ApiRequest, { reason, revision }: WriteTerms): Promise<unknown> {
    const condition = revision === 0 ? { 'if-none-match': '*' } : { 'if-match': `"${revision}"` };
    const headers = { ...request.headers, ...condition };
    return this.#json(path, { ...request, headers, query: { reason } });
  }

  async #json<T>(path: string, request: ApiRequest): Promise<T> {
    return (await this.#send(path, request)).json();
  }

  async #send(path: string, request: ApiRequest): ReturnType<typeof sendRequest> {
    try {
      return await sendRequest(this.#url + path, this.#token(), request);
    } catch (error) {
      if (error instanceof ApiError && error.isDenied) this.#onDenied();
      throw error;
    }
  }
}

function posting(fields: object): ApiRequest {
  const body = JSON.stringify(fields);
  return { method: 'POST', body, headers: { 'content-type': 'application/json' } };
}

/** A write to all keys with a prefix, or without `terms` its dry run. */
function bulk(request: ApiRequest, terms: WriteTerms | undefined): ApiRequest {
  const more = terms === undefined ? { dryRun: '' } : { reason: terms.reason };
  return {
    ...request,
    headers: { ...request.headers, ...(terms && { 'if-match': `"${terms.revision}"` }) },
    query: { ...request.query, ...more },
    timeoutMs: BULK_TIMEOUT_MS,
  };
}

function pathOf({ key, namespace }: KeyAddress): string {
  return `${segment(namespace)}/${segment(key)}`;
}

/** A proxy that decodes `%2F` may also merge slashes, and resolve `..`. */
function checkKey({ key }: KeyAddress, sent: SentVersion): SentVersion {
  if (sent.key === key) return sent;
  throw new Error(`A proxy has changed the key to '${sent.key}'. It must pass paths on unchanged.`);
}

function versionOf({ base64, contentType = '', text, value, ...rest }: SentVersion): KeyVersion {
  const source = value ?? text;
  if (source !== undefined) return { ...rest, content: textContent(contentType, source) };
  return {
    ...rest,
    content: base64 === undefined ? undefined : base64Content(contentType, base64),
  };
}
