// The metadata that a `KvSink` stores about a stream: its claim, its cursor and its rejected rows.
// These are keys too, so one transaction writes them together with the rows.
import type { KeyCondition, KvProposer, Write } from '../../kv/index.ts';
import { jsonValues } from '../../kv/index.ts';
import { hashText } from '../shared/sql-text.ts';

/** No `SyncEngine` replicates this namespace, so each site has its own. */
const NAMESPACE = '.tables';
const MAX_READ = 10_000;
const VALUES = jsonValues<unknown>();

export interface MetadataEntry<T> {
  /** Undefined if there is none. */
  readonly value: T | undefined;
  /** The revision of its last write; 0 if there is none. */
  readonly revision: number;
  /** When it was written, in ms since 1970. */
  readonly timeMs: number;
}

export class StreamMetadata {
  readonly stream: string;
  readonly #proposer: KvProposer;
  /** The name of a stream may be longer than a key. */
  readonly #prefix: string;

  constructor(proposer: KvProposer, stream: string) {
    this.stream = stream;
    this.#proposer = proposer;
    this.#prefix = `${hashText(stream)}/`;
  }

  async read<T>(name: string, signal: AbortSignal): Promise<MetadataEntry<T>> {
    const query = { type: 'get', ...this.#key(name) } as const;
    const [version] = (await this.#proposer.read(query, { signal })).versions;
    if (version?.content === undefined) return { value: undefined, revision: 0, timeMs: 0 };
    const value = VALUES.decode(version.content) as T;
    return { value, revision: version.revision, timeMs: version.createdAt };
  }

  /** Returns all entries whose names begin with `prefix`. */
  async list<T>(prefix: string, signal: AbortSignal): Promise<readonly MetadataEntry<T>[]> {
    const { key, namespace } = this.#key(prefix);
    const query = { type: 'list', namespace, prefix: key, limit: MAX_READ } as const;
    const { versions } = await this.#proposer.read(query, { signal });
    return versions.map(({ content, createdAt, revision }) => {
      const value = content === undefined ? undefined : (VALUES.decode(content) as T);
      return { value, revision, timeMs: createdAt };
    });
  }

  write(name: string, value: unknown): Write {
    const content = VALUES.encode(value);
    return { ...this.#key(name), content, contentType: 'application/json' };
  }

  remove(name: string): Write {
    return { ...this.#key(name), delete: true };
  }

  /** Returns the condition that the entry has not been written since `revision`. */
  isAt(name: string, revision: number): KeyCondition {
    return { ...this.#key(name), revision };
  }

  #key(name: string): Pick<Write, 'key' | 'namespace'> {
    return { namespace: NAMESPACE, key: this.#prefix + name };
  }
}
