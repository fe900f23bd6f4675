// Creates, reads, compares, restores, pins and prunes the versions of the keys of one namespace.
//
// Versions have no store of their own. VersionManager works with any proposer whose members run a
// KvMachine: a cluster, one member on disk or one in memory. So there is one log, one snapshot
// format and one set of tools, and a history can move from one to the other.
import type { ReadOptions, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { Interrupt, Interruptible } from '../../host/index.ts';
import {
  decodeVersion,
  type GetOptions,
  jsonValues,
  KvClient,
  type KvClientOptions,
  type KvCommand,
  type KvEvent,
  type KvVersion,
  refusalError,
  type WriteOptions,
  type Written,
} from '../../kv/index.ts';
import { WRITE_OPTIONS } from '../../kv/internal.ts';
import { checkOptions, wholeNumber } from '../../lib/check-arguments.ts';
import {
  type Base,
  compareVersions,
  type RetentionPolicy,
  type Version,
  type VersionDiff,
} from '../../versions/index.ts';
import { hasSameContent } from '../../versions/internal.ts';
import {
  checkClass,
  checkNumber,
  checkRead,
  checkVersions,
  checkWait,
} from '../common/check-calls.ts';
import { BaseFinder } from '../conflict-records/base-finder.ts';

/** Selects versions in `VersionManager.getVersionHistory`. */
export interface VersionRange extends ReadOptions {
  /** Only versions with lower numbers, the latest first, which is the default order. */
  readonly before?: number | undefined;
  /** Only versions with higher numbers, the oldest first. */
  readonly after?: number | undefined;
}

/** The number of versions to read at a time. */
const PAGE = 1000;

/**
 * Reads and writes the version history of the keys in one namespace.
 *
 * @example
 * ```ts
 * const versions = new VersionManager<string>({ proposer, namespace: 'shop' });
 * const first = await versions.createVersion('notice', 'Open');
 * await versions.createVersion('notice', 'Closed');
 * await versions.rollbackVersion('notice', first.version);
 * ```
 */
export class VersionManager<V> {
  readonly #options: KvClientOptions<V>;
  readonly #client: KvClient<V>;

  /**
   * Throws ERR_INVALID_OPTION for an option that is wrong, missing or misspelt. Methods reject with
   * it.
   */
  constructor(options: KvClientOptions<V>) {
    checkClass('VersionManager', options);
    this.#options = options;
    this.#client = new KvClient(options);
  }

  /**
   * Writes a new version of the key. Rejects with ERR_CONDITION when the key is not at `ifRevision`
   * any more, so one of two concurrent writers learns that the other was first.
   */
  async createVersion(key: string, content: V, options?: WriteOptions): Promise<Version<V>> {
    return this.#written(key, await this.#client.set(key, content, options));
  }

  /** Deletes the key and keeps its history. Returns the version that marks the deletion. */
  async deleteCurrent(key: string, options?: WriteOptions): Promise<Version<V>> {
    return this.#written(key, await this.#client.delete(key, options));
  }

  /** Undefined if the key does not exist. */
  getCurrent(key: string, options?: ReadOptions): Promise<Version<V> | undefined> {
    return this.#client.get(key, options);
  }

  /** Undefined if the key has no version with this number, or not any more. */
  async getVersion(
    key: string,
    version: number,
    options?: Omit<GetOptions, 'version'>,
  ): Promise<Version<V> | undefined> {
    checkNumber('getVersion', version);
    return this.#client.get(key, { ...options, version });
  }

  /**
   * Reads all stored versions of a key, page by page. A version that cannot be decoded has an
   * `error`.
   */
  getVersionHistory(
    key: string,
    range: VersionRange = {},
  ): AsyncGenerator<KvVersion<V>, void, undefined> {
    const interrupt = new Interrupt(range?.signal);
    return new Interruptible(this.#history(key, range, interrupt), () => interrupt.abort());
  }

  async *#history(
    key: string,
    options: VersionRange,
    interrupt: Interrupt,
  ): AsyncGenerator<KvVersion<V>, void, undefined> {
    const number = wholeNumber(0);
    checkRead('getVersionHistory', options, { after: number, before: number });
    const { after, before, ...read } = options;
    const range = { after, before };
    for (;;) {
      const page = await interrupt.during((signal) => {
        return this.#client.history(key, { ...read, ...range, limit: PAGE, signal });
      });
      yield* page;
      const last = page.at(-1)?.version;
      if (page.length < PAGE || last === undefined) return;
      if (after === undefined) range.before = last;
      else range.after = last;
    }
  }

  /**
   * Compares two versions, also of different sites. Throws ERR_INVALID_OPTION if one is not a
   * version.
   */
  compareVersions(a: Version<unknown>, b: Version<unknown>): VersionDiff {
    checkVersions('compareVersions', a, b);
    return compareVersions(a, b);
  }

  /**
   * Writes an earlier version again, as `KvClient.rollback` does. It writes nothing if the key has
   * that content and lifetime. Rejects with ERR_CONDITION when the earlier version has been
   * removed, when it has expired and the key is absent, or when the key is not at `ifRevision`.
   */
  async rollbackVersion(
    key: string,
    version: number,
    options: WriteOptions = {},
  ): Promise<Version<V>> {
    checkNumber('rollbackVersion', version);
    checkOptions('rollbackVersion', options, WRITE_OPTIONS);
    const { signal, timeoutMs } = options;
    const current = await this.getCurrent(key, { signal, timeoutMs });
    const target = await this.getVersion(key, version, { signal, timeoutMs });
    const isCurrent =
      current !== undefined &&
      target !== undefined &&
      hasSameContent(current, target) &&
      current.expiresAt === target.expiresAt &&
      current.lease === target.lease &&
      (options.ttlMs ?? options.lease) === undefined;
    const { ifRevision = current?.revision } = options;
    if (isCurrent && ifRevision === current.revision) return current;
    const written = await this.#client.rollback(key, version, options);
    if (written.version > 0) return this.#written(key, written);
    const message = `version ${version} of '${key}' has expired, so the key stays absent`;
    throw new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
  }

  /** Finds the common ancestor of two versions, from which a three-way merge starts. */
  async findBase(a: Version<unknown>, b: Version<unknown>): Promise<Base<Version<V>>> {
    checkVersions('findBase', a, b);
    const base = await new BaseFinder(this.#options).find(a, b);
    if (base.type !== 'found') return base;
    const { codec = jsonValues<V>() } = this.#options;
    return { type: 'found', version: decodeVersion(base.version, codec) };
  }

  /** Keeps a version readable until it is unpinned, whatever else is pruned. */
  async pin(key: string, version: number, tag: string, wait?: WaitOptions): Promise<void> {
    checkWait('pin', wait);
    await this.#propose({ type: 'pin', ...this.#name(key), version, tag }, wait);
  }

  /** Lets a pinned version be pruned again. */
  async unpin(key: string, version: number, wait?: WaitOptions): Promise<void> {
    checkWait('unpin', wait);
    await this.#propose({ type: 'unpin', ...this.#name(key), version }, wait);
  }

  /**
   * Removes the versions of all keys that the policy does not keep. Current and pinned versions
   * stay. Earlier states that included a removed version can no longer be read or watched: such
   * calls fail with ERR_COMPACTED.
   */
  async prune(policy: RetentionPolicy, wait?: WaitOptions): Promise<{ readonly removed: number }> {
    checkWait('prune', wait);
    const { namespace } = this.#options;
    let removed = 0;
    let after: string | undefined;
    do {
      const from = after === undefined ? {} : { after };
      const result = await this.#propose({ type: 'prune', namespace, policy, ...from }, wait);
      removed += result.removed ?? 0;
      after = result.after;
    } while (after !== undefined);
    return { removed };
  }

  /** See `KvClient.watch`. */
  watch(...parameters: Parameters<KvClient<V>['watch']>): AsyncGenerator<KvEvent<V>, void> {
    return this.#client.watch(...parameters);
  }

  async #written(key: string, { index, version }: Written): Promise<Version<V>> {
    const found = await this.getVersion(key, version, { consistency: { atLeastIndex: index } });
    if (found !== undefined) return found;
    const message = `version ${version} of '${key}' was written, but has been pruned since`;
    throw new CoxswainError('ERR_COMPACTED', message, { index });
  }

  async #propose(command: KvCommand, wait?: WaitOptions) {
    const { result } = await this.#options.proposer.propose(command, wait);
    if (!result.ok) throw refusalError(result);
    return result;
  }

  #name(key: string) {
    return { namespace: this.#options.namespace, key };
  }
}
