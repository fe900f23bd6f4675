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
import { decodeAmongOthers } from '../../kv/internal.ts';
import { type Checksum, loadChecksum } from '../../lib/checksum.ts';
import type { Base, Dot, Version } from '../../versions/index.ts';
import {
  covers,
  findShared,
  includes,
  isLastIn,
  labelsOfMerge,
  writesIn,
} from '../../versions/internal.ts';
import { pagedHistory } from '../common/paged-history.ts';
import type { WorkPause } from '../common/work-slices.ts';
import {
  type ConflictRecord,
  conflictRecords,
  conflictsOf,
  recordsNear,
} from './stored-conflict.ts';

/** The number of versions to search, which is one page. Older versions count as pruned. */
const DEPTH = 1000;
/** A quick search reads this many first, and ends when it has reached what both sides know. */
const QUICK_DEPTHS = [4, 16, 64, DEPTH];
/** The maximum number of merges in one search. */
const MAX_MERGES = 100;
/** Comparing the stamp of a version takes about as long as parsing this many bytes. */
const STAMP_BYTES = 200;

export interface SearchOptions {
  readonly isQuick?: boolean;
  /**
   * The ancestor would change no value. A quick search then also ends at a merge that only one side
   * has: sites that keep editing a key would otherwise read its whole backlog for each conflict.
   */
  readonly isOptional?: boolean;
  readonly pause?: WorkPause;
}

/** By revision. Each deeper round of a search reads the newest records again. */
type DecodedRecords = Map<number, ConflictRecord | undefined>;

export class BaseFinder<V> {
  readonly #codec: ValueCodec<V>;
  readonly #keys: KvClient<Uint8Array>;
  readonly #records: KvClient<ConflictRecord>;
  readonly #recordCodec = conflictRecords();
  readonly #recordBytes: KvClient<Uint8Array>;

  constructor({ codec = jsonValues<V>(), namespace, proposer }: KvClientOptions<V>) {
    this.#codec = codec;
    this.#keys = new KvClient({ proposer, namespace, codec: byteValues() });
    const records = { proposer, namespace: conflictsOf(namespace), codec: this.#recordCodec };
    this.#records = new KvClient(records);
    this.#recordBytes = new KvClient({ ...records, codec: byteValues() });
  }

  /**
   * If both sides merged the same versions independently, the result is a virtual merge of those.
   */
  async find(a: Version<unknown>, b: Version<unknown>): Promise<Base<Version>> {
    return (await this.#find(a, b, {})).base;
  }

  /**
   * Adds the common ancestor to a conflict, if it is still stored. One write with two contents gets
   * none: the write itself would be the ancestor.
   */
  async addTo(
    found: Conflict<Uint8Array>,
    options: SearchOptions = {},
  ): Promise<Conflict<Uint8Array>> {
    if (found.type === 'contentConflict') return found;
    const { base, isExact } = await this.#find(found.source, found.target, options);
    return base.type === 'found' ? { ...found, base: base.version, isBaseExact: isExact } : found;
  }

  async #find(
    a: Version<unknown>,
    b: Version<unknown>,
    { isOptional = false, isQuick = false, pause = () => undefined }: SearchOptions,
  ): Promise<{ readonly base: Base<Version>; readonly isExact: boolean }> {
    const isShared = (version: Version) => {
      return [a, b].every(({ stamp }) => includes(stamp.ctx, writesIn(version)));
    };
    let versions: readonly Version[] = [];
    const decoded: DecodedRecords = new Map();
    for (const depth of isQuick ? QUICK_DEPTHS : [DEPTH]) {
      const read = await this.#versionsOf(a.key, depth, pause, decoded);
      versions = read.versions;
      if (read.oldest.every(isShared)) break;
      if (isOptional && versions.some((each) => each.kind === 'merge' && !isShared(each))) break;
    }
    await pause(versions.length * STAMP_BYTES);
    const { latest, missing } = findShared(a, b, versions);
    const [newest, other] = latest;
    const isOne = newest !== undefined && other === undefined && missing.length === 0;
    const isExact = isOne && [a, b].every(({ stamp }) => covers(stamp.ctx, newest.stamp.dot));
    const search = new AncestorSearch(this.#codec, await loadChecksum(), versions);
    // A virtual merge decodes and encodes its versions.
    const bytes = other === undefined ? 0 : 4 * (other.content?.length ?? 0);
    await pause(bytes + versions.length * STAMP_BYTES);
    return { base: baseOf(a, b, search, { latest, missing }), isExact };
  }

  /** `oldest` has the last version that was read from each history that goes further back. */
  async #versionsOf(
    key: string,
    limit: number,
    pause: WorkPause,
    decoded: DecodedRecords,
  ): Promise<{ readonly versions: readonly Version[]; readonly oldest: readonly Version[] }> {
    const versions: Version[] = [];
    for await (const version of pagedHistory(this.#keys, { key }, pause)) {
      if (versions.push(version) === limit) break;
    }
    const oldest = versions.slice(limit - 1);
    for await (const { content, key: id, revision } of recordsNear(this.#records, key)) {
      if (content?.conflict.key !== key) continue;
      decoded.set(revision, content);
      let left = limit;
      for await (const stored of pagedHistory(this.#recordBytes, { key: id }, pause)) {
        const record =
          decoded.get(stored.revision) ?? decodeAmongOthers(stored, this.#recordCodec).content;
        decoded.set(stored.revision, record);
        const { base, source, target } = record?.conflict ?? {};
        versions.push(...[source, target, base].flatMap((side) => side ?? []));
        if (--left > 0) continue;
        if (source !== undefined) oldest.push(source);
        break;
      }
    }
    return { versions, oldest };
  }
}

function baseOf<V>(
  a: Version<unknown>,
  b: Version<unknown>,
  search: AncestorSearch<V>,
  { latest, missing }: { readonly latest: readonly Version[]; readonly missing: readonly Dot[] },
): Base<Version> {
  // If nothing was written on top of a missing ancestor, both sides still have its value, and an
  // older base is enough. Otherwise a change back to an older value would look like no change.
  const isEnough = missing.every((dot) => isLastIn(a, dot) && isLastIn(b, dot));
  if (!isEnough) return { type: 'pruned' };
  let version: Version | undefined;
  try {
    version = search.mergeAll(latest);
  } catch {
    // One of the versions that were merged cannot be decoded.
    return { type: 'pruned' };
  }
  if (version !== undefined) return { type: 'found', version };
  return { type: missing.length > 0 ? 'pruned' : 'none' };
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

  /** Makes one ancestor of the latest versions that two sides share. */
  mergeAll([newest, ...others]: readonly Version[]): Version | undefined {
    return newest && others.reduce((base, other) => this.#merge(base, other), newest);
  }

  #merge(source: Version, target: Version): Version {
    if (++this.#merges > MAX_MERGES) return source;
    const { key, namespace } = source;
    const { latest } = findShared(source, target, this.versions);
    const base = this.mergeAll(latest) ?? { ...source, content: undefined, deleted: true };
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
