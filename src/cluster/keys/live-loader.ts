// Turns versions, a cache file or the defaults into the values of a `LiveKeys`.
//
// A value that cannot be decoded, or that fails its schema, must not look like a deletion. Its key
// gets the last good value from the first of these that has one: the key's history, the memory of
// this process, the cache file, the defaults. So old and new processes usually agree. A required
// key that is missing fails its schema too, and values that lack such a key are never shown.
import type { Logger, ReadOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isThenable } from '../../host/index.ts';
import type { KvClient, KvVersion } from '../../kv/index.ts';
import type { FailureLog } from '../../kv/internal.ts';
import { isRecreated } from '../../lib/origin.ts';
import type { JsonValue } from '../../versions/index.ts';
import { orderedJson } from '../../versions/internal.ts';
import type { CachedKeys, CacheFile } from './cache-file.ts';
import type { LiveOptions } from './live-keys.ts';
import type { LiveSchema } from './live-schema.ts';
import { LiveValues } from './live-values.ts';

export interface LoaderParts<V, Out> {
  /** Begins each message. */
  readonly subject: string;
  readonly options: LiveOptions<V>;
  readonly schema: LiveSchema<V, Out>;
  readonly cache: CacheFile<V> | undefined;
  /** Has the instance ID of the cluster. */
  readonly feed: { readonly birth: string | undefined };
  readonly log: FailureLog;
  readonly logger: Logger;
}

/** The current versions of all keys, and the way to their histories. */
export interface ListedKeys<V> {
  readonly versions: AsyncIterable<KvVersion<V>>;
  readonly client: KvClient<V>;
  readonly read: ReadOptions;
}

/** A schema that refuses a whole namespace must not cause a read for each key. */
const HISTORY = { keys: 100, limit: 10, timeoutMs: 3000 };

/** A missing key has no version. */
type UnusableVersion = { readonly key: string; readonly version?: number };

export class LiveLoader<V, Out> {
  /** Rejects with ERR_INVALID_INPUT if a default fails its schema. */
  readonly ready: Promise<void>;
  /** The option `defaults`, once `ready` has resolved. */
  defaults: LiveValues<V, Out> | undefined;
  readonly #parts: LoaderParts<V, Out>;
  #fills: ReadonlyMap<string, Out> | undefined;
  #required: ReadonlySet<string> = new Set();

  constructor(parts: LoaderParts<V, Out>) {
    this.#parts = parts;
    this.ready = this.#checkDefaults();
  }

  /** Logs why a file cannot be used, and then resolves with undefined. */
  async readCache(): Promise<CachedKeys<V> | undefined> {
    return this.#parts.cache?.read().catch((err: unknown) => {
      this.#parts.log.note('cache', 'cannot use its cache file', err);
      return undefined;
    });
  }

  /** The file may be from a release with another schema. */
  async fromCache({ values }: CachedKeys<V>): Promise<LiveValues<V, Out>> {
    const refused = new Set<string>();
    const checked = await this.#checked(values, 'the cached value of', (err, key) => {
      this.#parts.logger.warn({ err }, 'live ignores a value in its cache');
      refused.add(key);
    });
    for (const key of [...refused, ...this.#lacking(checked)]) checked.keep(key, [this.defaults]);
    return checked;
  }

  /** `former` has the values that this process has read before, if there are any. */
  async fromList(listed: ListedKeys<V>, former?: LiveValues<V, Out>): Promise<LiveValues<V, Out>> {
    const { options, schema } = this.#parts;
    await this.ready;
    const values = new LiveValues<V, Out>(this.#fills);
    const unusable: UnusableVersion[] = [];
    for await (const version of listed.versions) {
      const { content, key } = version;
      values.listedCount++;
      // Both maps exist for a while, so they share the values that have not changed.
      const old = options.codec === undefined ? former?.stored.get(key) : undefined;
      if (old && old !== this.defaults?.stored.get(key) && isSameJson(old, content)) {
        values.keep(key, [former]);
        continue;
      }
      const checked = schema.read(version);
      this.take(values, version, isThenable(checked) ? await checked : checked, former);
      const hasRoom = unusable.length < HISTORY.keys || this.isRequired(key);
      if (values.ignored.has(key) && hasRoom) unusable.push(version);
    }
    for (const key of this.#lacking(values).filter((each) => !values.ignored.has(each))) {
      this.#takeMissing(values, key, former);
      unusable.push({ key });
    }
    if (former === undefined && values.ignored.size > 0) {
      const file = await this.readCache();
      const isOwn = file !== undefined && !isRecreated(file.birth, this.#parts.feed.birth);
      const cached = isOwn ? await this.fromCache(file) : undefined;
      for (const key of values.ignored.keys()) values.keep(key, [cached]);
    }
    await Promise.all(unusable.map((version) => this.#takeLastGood(values, version, listed)));
    return values;
  }

  /** `checked` is `version` as the schema has read it. */
  take(
    values: LiveValues<V, Out>,
    version: KvVersion<V>,
    checked: KvVersion<Out>,
    former: LiveValues<V, Out> = values,
  ): void {
    const { error, key, revision } = checked;
    if (checked.deleted && this.isRequired(key)) return this.#takeMissing(values, key, former);
    if (error === undefined) return values.take(version, checked);
    const isLogged = former.ignored.get(key)?.revision === revision;
    values.keep(key, [former, this.defaults]);
    values.ignored.set(key, { revision, error });
    if (isLogged) return;
    const why = version.error === undefined ? 'fails its schema' : 'it cannot decode';
    this.#parts.logger.warn({ err: error }, `live ignores a value that ${why}`);
  }

  isRequired(key: string): boolean {
    return this.#required.has(key);
  }

  /** Returns the reason why readers must not get these values, if a required key has none. */
  refusalOf(values: LiveValues<V, Out>): CoxswainError | undefined {
    const keys = this.#lacking(values);
    if (keys.length === 0) return undefined;
    const names = keys.map((key) => `'${key}'`).join(', ');
    const message =
      `${this.#parts.subject} has no good value for the required ${names}. ` +
      'Write each key, or give its schema a default, or make that schema optional';
    const cause = values.ignored.get(keys[0] as string)?.error;
    return new CoxswainError('ERR_VERSION_RECORD', message, { cause });
  }

  #lacking({ stored }: LiveValues<V, Out>): readonly string[] {
    return [...this.#required].filter((key) => !stored.has(key));
  }

  #takeMissing(values: LiveValues<V, Out>, key: string, former?: LiveValues<V, Out>): void {
    const { logger, subject } = this.#parts;
    const isLogged = former?.ignored.get(key)?.revision === 0;
    const message = `${subject}: the required key '${key}' does not exist`;
    const error = new CoxswainError('ERR_VERSION_RECORD', message);
    values.keep(key, [former, this.defaults]);
    values.ignored.set(key, { revision: 0, error });
    if (!isLogged) logger.warn({ err: error }, 'live ignores the absence of a required key');
  }

  async #takeLastGood(
    values: LiveValues<V, Out>,
    { key, version: before }: UnusableVersion,
    { client, read }: ListedKeys<V>,
  ): Promise<void> {
    const { log, schema } = this.#parts;
    const { limit, timeoutMs } = HISTORY;
    const failed = (error: unknown) => {
      read.signal?.throwIfAborted();
      log.note('history', `cannot read the last good value of '${key}'`, error);
      return [];
    };
    const options = { ...read, ...(before !== undefined && { before }), limit, timeoutMs };
    const history = await client.history(key, options).catch(failed);
    for (const version of history) {
      if (version.deleted && this.isRequired(key)) continue;
      if (version.deleted) return;
      const { content, error } = await schema.read(version);
      if (error === undefined) return values.set(key, version.content as V, content as Out);
    }
  }

  async #checkDefaults(): Promise<void> {
    const { options, schema } = this.#parts;
    const given = options.defaults && Object.entries(options.defaults);
    if (!schema.isEmpty) {
      const { defaults, required } = await schema.absentKeys();
      this.#fills = defaults;
      this.#required = new Set(required);
    }
    if (given === undefined) return;
    this.defaults = await this.#checked(given, 'the default for', (error) => {
      throw error;
    });
  }

  async #checked(
    entries: Iterable<[string, V]>,
    what: string,
    refused: (error: unknown, key: string) => void,
  ): Promise<LiveValues<V, Out>> {
    const { schema, subject } = this.#parts;
    const values = new LiveValues<V, Out>(this.#fills);
    for (const [key, value] of entries) {
      try {
        const output = schema.readValue(`${subject}: ${what} '${key}'`, key, value);
        values.set(key, value, isThenable(output) ? await output : output);
      } catch (error) {
        refused(error, key);
      }
    }
    return values;
  }
}

function isSameJson(one: unknown, other: unknown): boolean {
  return orderedJson(one as JsonValue) === orderedJson(other as JsonValue);
}
