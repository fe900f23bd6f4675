// The copy of a namespace from which `live` starts while the cluster is down. It is JSON, and is
// replaced atomically, so a crash leaves the old copy or the new one. Only its owner may read it.
import { randomUUID } from 'node:crypto';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { ValueCodec } from '../../kv/index.ts';

const FORMAT = 1;

export interface CachedKeys<V> {
  readonly revision: number;
  /** When the cluster confirmed these values, in ms since 1970. */
  readonly confirmedAt: number;
  readonly values: Map<string, V>;
}

export class CacheFile<V> {
  readonly #path: string;
  readonly #namespace: string;
  readonly #codec: ValueCodec<V>;

  constructor(path: string, namespace: string, codec: ValueCodec<V>) {
    this.#path = path;
    this.#namespace = namespace;
    this.#codec = codec;
  }

  /** Resolves with undefined if the file does not exist. Rejects if it cannot be used. */
  async read(): Promise<CachedKeys<V> | undefined> {
    const text = await readFile(this.#path, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    });
    if (text === undefined) return undefined;
    const { confirmedAt, format, keys, namespace, revision } = JSON.parse(text);
    const hasNumbers = Number.isSafeInteger(revision) && Number.isFinite(confirmedAt);
    if (format !== FORMAT || namespace !== this.#namespace || !hasNumbers) {
      throw new Error(`${this.#path} is not a cache of the namespace '${this.#namespace}'`);
    }
    const values = new Map<string, V>();
    for (const [key, base64] of keys)
      values.set(key, this.#codec.decode(Buffer.from(base64, 'base64')));
    return { revision, confirmedAt, values };
  }

  /** Encodes the values before it returns, so they may change meanwhile. */
  async write({ confirmedAt, revision, values }: CachedKeys<V>): Promise<void> {
    const keys = [...values].map(([key, value]) => [
      key,
      Buffer.from(this.#codec.encode(value)).toString('base64'),
    ]);
    const text = JSON.stringify({
      format: FORMAT,
      namespace: this.#namespace,
      revision,
      confirmedAt,
      keys,
    });
    // Several processes may share the file.
    const temporary = `${this.#path}.${randomUUID()}.tmp`;
    await mkdir(dirname(this.#path), { recursive: true });
    try {
      await writeFile(temporary, text, { flag: 'wx', mode: 0o600, flush: true });
      await rename(temporary, this.#path);
    } finally {
      await rm(temporary, { force: true });
    }
  }
}
