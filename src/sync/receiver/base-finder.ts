// Finds the common ancestor of two versions of a key. It searches the stored versions of the key
// and the records of its conflicts: a version that was merged as soon as it arrived is stored only
// there.
import { type Conflict, decide, resolvers } from '../../conflicts/index.ts';
import {
  byteValues,
  decodeVersion,
  jsonValues,
  KvClient,
  type KvClientOptions,
  type ValueCodec,
} from '../../kv/index.ts';
import { type Checksum, loadChecksum } from '../../lib/checksum.ts';
import {
  type Base,
  findShared,
  isLastIn,
  labelsOfMerge,
  type Version,
} from '../../versions/index.ts';
import {
  type ConflictRecord,
  conflictRecords,
  conflictsOf,
  recordsNear,
} from './stored-conflict.ts';

/** The number of versions to search, which is one page. Older versions count as pruned. */
const DEPTH = 1000;
/** The maximum number of merges in one search. */
const MAX_MERGES = 100;

export class BaseFinder<V> {
  readonly #codec: ValueCodec<V>;
  readonly #keys: KvClient<Uint8Array>;
  readonly #records: KvClient<ConflictRecord>;

  constructor({ codec = jsonValues<V>(), namespace, proposer }: KvClientOptions<V>) {
    this.#codec = codec;
    this.#keys = new KvClient({ proposer, namespace, codec: byteValues() });
    const records = { proposer, namespace: conflictsOf(namespace), codec: conflictRecords() };
    this.#records = new KvClient(records);
  }

  /**
   * If both sides merged the same versions independently, the result is a virtual merge of those.
   */
  async find(a: Version<unknown>, b: Version<unknown>): Promise<Base<Version>> {
    const search = await this.#search(a.key);
    const { missing } = findShared(a, b, search.versions);
    // If nothing was written on top of a missing ancestor, both sides still have its value, and an
    // older base is enough. Otherwise a change back to an older value would look like no change.
    const isEnough = missing.every((dot) => isLastIn(a, dot) && isLastIn(b, dot));
    if (!isEnough) return { type: 'pruned' };
    let version: Version | undefined;
    try {
      version = search.newest(a, b);
    } catch {
      // One of the versions that were merged cannot be decoded.
      return { type: 'pruned' };
    }
    if (version !== undefined) return { type: 'found', version };
    return { type: missing.length > 0 ? 'pruned' : 'none' };
  }

  /**
   * Adds the common ancestor to a conflict, if it is still stored. One write with two contents gets
   * none: the write itself would be the ancestor.
   */
  async addTo(found: Conflict<Uint8Array>): Promise<Conflict<Uint8Array>> {
    if (found.type === 'contentConflict') return found;
    const base = await this.find(found.source, found.target);
    return base.type === 'found' ? { ...found, base: base.version } : found;
  }

  async #search(key: string): Promise<AncestorSearch<V>> {
    const [checksum, versions] = await Promise.all([loadChecksum(), this.#versionsOf(key)]);
    return new AncestorSearch(this.#codec, checksum, versions);
  }

  async #versionsOf(key: string): Promise<readonly Version[]> {
    const versions = [...(await this.#keys.history(key, { limit: DEPTH }))];
    for await (const { content, key: id } of recordsNear(this.#records, key)) {
      if (content?.conflict.key !== key) continue;
      for (const { content } of await this.#records.history(id, { limit: DEPTH })) {
        if (content === undefined) continue;
        const { base, source, target } = content.conflict;
        versions.push(source, target, ...(base === undefined ? [] : [base]));
      }
    }
    return versions;
  }
}

class AncestorSearch<V> {
  readonly versions: readonly Version[];
  readonly #codec: ValueCodec<V>;
  readonly #checksum: Checksum;
  #merges = 0;

  constructor(codec: ValueCodec<V>, checksum: Checksum, versions: readonly Version[]) {
    this.#codec = codec;
    this.#checksum = checksum;
    this.versions = versions;
  }

  /** Returns the newest stored version that is an ancestor of both. */
  newest(a: Version<unknown>, b: Version<unknown>): Version | undefined {
    const [newest, ...others] = findShared(a, b, this.versions).latest;
    return newest && others.reduce((base, other) => this.#merge(base, other), newest);
  }

  #merge(source: Version, target: Version): Version {
    if (++this.#merges > MAX_MERGES) return source;
    const { key, namespace } = source;
    const base = this.newest(source, target) ?? { ...source, content: undefined, deleted: true };
    const conflict = { id: '', type: 'concurrentModification', key, namespace } as const;
    const { lastWriterWins, threeWayJson } = resolvers;
    const decision = decide(threeWayJson<V>({ onOverlap: lastWriterWins() }), {
      ...conflict,
      source: decodeVersion(source, this.#codec),
      target: decodeVersion(target, this.#codec),
      base: decodeVersion(base, this.#codec),
    });
    if (decision.type !== 'merged') return source;
    const { value } = decision;
    const content = value === undefined ? undefined : this.#codec.encode(value);
    const bytes = content ?? new Uint8Array(0);
    return {
      ...source,
      kind: 'merge',
      content,
      deleted: content === undefined,
      checksum: this.#checksum(bytes, 0n).toString(16).padStart(16, '0'),
      checksumAlgorithm: 'xxh64',
      labels: labelsOfMerge(source, target),
    };
  }
}
