// The copy of a namespace from which `live` starts while the cluster is down. It is replaced
// atomically, so a crash leaves the old copy or the new one. Only its owner may read it. Several
// processes may share it.
//
// A file serves only the cluster that has written it. In an outage, a process does not learn the
// instance ID, so the file also records the addresses of its cluster, of which one must match.
import { createHash, randomUUID } from 'node:crypto';
import { type FileHandle, mkdir, open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { CoxswainError } from '../../errors.ts';
import type { ValueCodec } from '../../kv/index.ts';
import { withoutData } from '../../lib/error-helpers.ts';
import {
  type CacheHeader,
  cacheText,
  type EncodedKey,
  headerText,
  MAX_HEADER_BYTES,
  MAX_SOURCES,
  parseEntries,
  parseHeader,
} from './cache-format.ts';

export interface CachedKeys<V> {
  readonly revision: number;
  /** When the cluster confirmed these values, in ms since 1970. */
  readonly confirmedAt: number;
  /** The instance ID of that cluster, if it had one. */
  readonly birth?: string | undefined;
  readonly values: Map<string, V>;
}

/** What a process knows about the cluster that it follows. */
export interface FollowedCluster {
  readonly addresses: readonly string[];
  readonly feed: { readonly birth: string | undefined };
}

export class CacheFile<V> {
  readonly path: string;
  readonly #namespace: string;
  readonly #codec: ValueCodec<V>;
  readonly #cluster: FollowedCluster;
  readonly #sources: readonly string[];

  constructor(path: string, namespace: string, codec: ValueCodec<V>, cluster: FollowedCluster) {
    this.#cluster = cluster;
    this.#sources = cluster.addresses.slice(0, MAX_SOURCES).map(digestOf);
    this.path = path;
    this.#namespace = namespace;
    this.#codec = codec;
  }

  /**
   * Reads at most `limit` keys. Resolves with undefined if the file does not exist. Rejects if it
   * cannot be used.
   */
  read(limit: number = Number.POSITIVE_INFINITY): Promise<CachedKeys<V> | undefined> {
    return this.#opened('r', async (file) => {
      const { sources, text, ...header } = await this.#headerOf(file);
      const isSame = header.birth !== undefined && header.birth === this.#cluster.feed.birth;
      if (!isSame && sources !== undefined && !this.#sharesAddress(sources))
        throw new Error('it is from a cluster with other addresses');
      const start = Buffer.byteLength(text);
      const pieces = file.createReadStream({ start, encoding: 'utf8', autoClose: false });
      const values = new Map<string, V>();
      for await (const [key, bytes] of parseEntries(pieces)) {
        if (values.set(key, this.#decoded(key, bytes)).size >= limit) break;
      }
      return { ...header, values };
    }).catch((cause: Error) => {
      const what = `${this.path} is not a usable cache of the namespace '${this.#namespace}'`;
      // The parser's message quotes the file.
      if (cause instanceof SyntaxError) throw new Error(`${what}: it is damaged`);
      throw new Error(`${what}: ${cause.message}`, { cause });
    });
  }

  /** Writes the keys as they are at the call, so the map may change meanwhile. */
  async write({ values, ...header }: CachedKeys<V>, path: string = this.path): Promise<void> {
    const entries = this.#encoded([...values.keys()], [...values.values()]);
    const text = cacheText(
      { ...header, namespace: this.#namespace, sources: this.#sources },
      entries,
    );
    const temporary = `${path}.${randomUUID()}.tmp`;
    await mkdir(dirname(path), { recursive: true });
    try {
      await writeFile(temporary, text, { flag: 'wx', mode: 0o600, flush: true });
      await rename(temporary, path);
    } finally {
      await rm(temporary, { force: true });
    }
  }

  /**
   * Overwrites only the time in the file, which is much cheaper than rewriting it. The keys have
   * not changed between the revision `from` and that of `keys`. Resolves with false if the file
   * has to be written, for example because it is from an earlier revision.
   */
  async refresh(from: number, keys: Omit<CachedKeys<V>, 'values'>): Promise<boolean> {
    const { confirmedAt, revision: to } = keys;
    const isFresh = await this.#opened('r+', async (file) => {
      const { birth, revision, sources = [], text } = await this.#headerOf(file);
      if (birth !== keys.birth || !this.#sharesAddress(sources)) return false;
      // Another process is ahead, and has written it.
      if (revision > to) return true;
      const fresh = headerText({
        namespace: this.#namespace,
        revision,
        confirmedAt,
        birth,
        sources,
      });
      if (revision < from || fresh.length !== text.length) return false;
      await file.write(fresh, 0);
      return true;
    }).catch(() => false);
    return isFresh === true;
  }

  #sharesAddress(sources: readonly string[]): boolean {
    return sources.some((source) => this.#sources.includes(source));
  }

  #decoded(key: string, bytes: Uint8Array): V {
    try {
      return this.#codec.decode(bytes);
    } catch (thrown) {
      const { original, text } = withoutData(thrown);
      const message = `the codec refuses the value of '${key}': ${text}`;
      throw new CoxswainError('ERR_VERSION_RECORD', message, { original });
    }
  }

  *#encoded(keys: readonly string[], values: readonly V[]): Generator<EncodedKey> {
    for (const [at, key] of keys.entries()) yield [key, this.#codec.encode(values[at] as V)];
  }

  async #headerOf(
    file: FileHandle,
  ): Promise<Omit<CacheHeader, 'namespace'> & { readonly text: string }> {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(MAX_HEADER_BYTES), { position: 0 });
    const start = buffer.toString('utf8', 0, bytesRead);
    const { length, namespace, ...header } = parseHeader(start);
    if (namespace !== this.#namespace) throw new Error('it holds another namespace');
    return { ...header, text: start.slice(0, length) };
  }

  async #opened<T>(flags: string, use: (file: FileHandle) => Promise<T>): Promise<T | undefined> {
    const file = await open(this.path, flags).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    });
    return file === undefined ? undefined : use(file).finally(() => file.close());
  }
}

function digestOf(address: string): string {
  return createHash('sha256').update(address).digest('hex').slice(0, 16);
}
