// An in-memory read replica of a site's keys. It copies all keys and then follows the changes by
// long polling. It does not vote or write, and the source keeps no state for it.
import type { Clock, Logger, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { guardLogger, HostEmitter, pause, systemClock, Waits } from '../../host/index.ts';
import { jsonValues, type KvVersion, type ValueCodec } from '../../kv/index.ts';
import { decodeAmongOthers } from '../../kv/internal.ts';
import { checkArgument, TEXT } from '../../lib/check-arguments.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import type { Version } from '../../versions/index.ts';
import { checkWait } from '../common/check-calls.ts';
import { FailureDetector, MAX_LONG_POLL_MS } from '../connection/index.ts';
import { MAX_RETRY_AFTER_MS } from '../protocol/index.ts';
import { ObservedKeys } from './observed-keys.ts';
import { checkObserver, type SyncObserverOptions } from './observer-options.ts';
import { type SourceCheckpoint, SourceReader, type SourceResponse } from './source-reader.ts';

/**
 * The state of a `SyncObserver`.
 *
 * - `copying`: it is reading all keys. During the first copy keys are missing; during later ones
 *   they may be stale.
 * - `current`: it has everything, as far as it knows.
 * - `unreachable`: the last request failed. It keeps its keys and retries.
 */
export type SyncObserverState = 'copying' | 'current' | 'unreachable' | 'closed';

/** The progress and health of a `SyncObserver`. */
export interface SyncObserverStatus {
  readonly state: SyncObserverState;
  /** The number of keys. */
  readonly keys: number;
  /** The observer has everything up to this revision of the source's log. */
  readonly revision: number;
  /** The reason why the last request failed. */
  readonly reason?: string | undefined;
  /** The time of the last response from the source, in ms since 1970. 0 if there was none. */
  readonly heardAt: number;
}

/** The events of a `SyncObserver`. */
export interface SyncObserverEvents<V> {
  /** A key has changed. After a deletion, the version is `deleted`. */
  change: (version: KvVersion<V>) => void;
  /** Requests to all addresses of the source have failed for some seconds. */
  lost: (status: SyncObserverStatus) => void;
  /** The source responds again after `lost`. */
  back: (status: SyncObserverStatus) => void;
}

/** The progress of a full copy. */
interface Copy {
  /** The last key that was read. Undefined once all pages have been read. */
  readonly afterKey: string | undefined;
  /** The revision at which the last page was read. */
  readonly revision: number;
}

/** The polling interval while the source accepts no more long polls. */
const POLL_MS = 1000;
const RETRY = { firstMs: 200, maxMs: 30_000 };

/**
 * An in-memory read replica of one namespace of a site, for programs that never write.
 *
 * @example
 * ```ts
 * const source = { source: 'eu', addresses: ['https://eu.example.com'], namespace: 'shop' };
 * const observer = new SyncObserver<string>({ ...source, name: 'edge-1', carrier });
 * await observer.start();
 * console.log(observer.get('notice'));
 * ```
 */
export class SyncObserver<V = unknown>
  extends HostEmitter<SyncObserverEvents<V>>
  implements AsyncDisposable
{
  readonly #options: SyncObserverOptions<V>;
  readonly #clock: Clock;
  readonly #codec: ValueCodec<V>;
  readonly #reader: SourceReader;
  readonly #failureDetector: FailureDetector;
  readonly #logger: Logger;
  readonly #keys = new ObservedKeys();
  readonly #waits: Waits;
  readonly #closing = new AbortController();
  #following: Promise<void> | undefined;
  /** The changes up to here have been applied. Undefined if a full copy is needed. */
  #checkpoint: SourceCheckpoint | undefined;
  #copy: Copy | undefined;
  #revision = 0;
  #isComplete = false;
  #error: CoxswainError | undefined;
  #heardAt = 0;
  #isLost = false;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: SyncObserverOptions<V>) {
    super(options?.logger);
    checkObserver(options as SyncObserverOptions<never>);
    const { clock = systemClock, codec = jsonValues<V>() } = options;
    this.#options = options;
    this.#clock = clock;
    this.#codec = codec;
    this.#failureDetector = new FailureDetector(clock, options.addresses);
    this.#logger = guardLogger(options.logger);
    this.#reader = new SourceReader(options, clock, this.#failureDetector);
    this.#waits = new Waits(clock);
  }

  /**
   * Starts replicating, and resolves when every key has arrived. Rejects with ERR_TIMEOUT after 30
   * seconds, or your `timeoutMs`. Replication continues in that case, and `start` can be called
   * again.
   */
  async start(options: WaitOptions = {}): Promise<void> {
    checkWait('start', options);
    this.#following ??= this.#follow();
    const find = () => this.#isComplete || undefined;
    const why = () => (this.#error === undefined ? '' : `: ${this.#error.message}`);
    const what = `not every key of ${this.#options.source} arrived`;
    await this.#waits.until(find, () => `${what}${why()}`, options);
  }

  /** The value of a key. Undefined if it does not exist, or has not arrived. */
  get(key: string): V | undefined {
    return this.version(key)?.content;
  }

  /** A key with its version, its author and its time. */
  version(key: string): KvVersion<V> | undefined {
    checkArgument('version: key', key, TEXT);
    const version = this.#keys.get(key);
    return version && this.#decoded(version);
  }

  /** The keys that begin with `prefix`, in order. */
  list(...args: [] | [prefix: string]): readonly KvVersion<V>[] {
    const [prefix] = args.length === 0 ? [''] : args;
    checkArgument('list: prefix', prefix, TEXT);
    return this.#keys.list(prefix).map((version) => this.#decoded(version));
  }

  status(): SyncObserverStatus {
    return {
      state: this.#state(),
      keys: this.#keys.size,
      revision: this.#revision,
      reason: this.#error?.message,
      heardAt: this.#heardAt,
    };
  }

  /** Aborts all requests, and closes the carrier. The keys that have arrived stay readable. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#waits.close(new CoxswainError('ERR_CLOSED', 'the observer was closed'));
    await this.#options.carrier.close();
    await this.#following;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #state(): SyncObserverState {
    if (this.#closing.signal.aborted) return 'closed';
    if (this.#error !== undefined) return 'unreachable';
    const isCopying = this.#checkpoint === undefined || this.#copy !== undefined;
    return isCopying ? 'copying' : 'current';
  }

  async #follow(): Promise<void> {
    const { carrier, name } = this.#options;
    const { signal } = this.#closing;
    let failures = 0;
    let isOpen = false;
    while (!signal.aborted) {
      try {
        if (!isOpen) await carrier.open(name, refuse);
        isOpen = true;
        await this.#step(signal);
        failures = 0;
        this.#error = undefined;
        this.#waits.look();
        this.#reportContact();
      } catch (error) {
        if (signal.aborted) return;
        this.#failed(error);
        this.#reportContact();
        const random = (this.#options.random ?? Math.random)();
        const retryAfterMs = Math.min(this.#error?.retryAfterMs ?? 0, MAX_RETRY_AFTER_MS);
        const delayMs = Math.max(retryAfterMs, retryDelayMs(++failures, RETRY, random));
        await pause(this.#clock, delayMs, signal);
      }
    }
  }

  #reportContact(): void {
    const { reason } = this.#failureDetector;
    // A successful handshake does not end an outage: changes have to arrive again.
    const isLost = reason !== undefined || (this.#isLost && this.#error !== undefined);
    if (isLost === this.#isLost) return;
    this.#isLost = isLost;
    const { source } = this.#options;
    if (isLost) this.#logger.warn({ source, reason }, 'the source of an observer is lost');
    else this.#logger.info({ source, recovered: true }, 'the source of an observer is back');
    this.emit(isLost ? 'lost' : 'back', this.status());
  }

  /**
   * Sends one request. Changes are pulled between the pages of a copy, because a busy source would
   * have compacted them by its end. After a failure, the copy resumes where it stopped.
   */
  #step(signal: AbortSignal): Promise<void> {
    const copy = this.#copy;
    const checkpoint = this.#checkpoint;
    if (checkpoint === undefined) return this.#firstPage(signal);
    if (copy?.afterKey === undefined || copy.revision > checkpoint.revision)
      return this.#tail(checkpoint, signal);
    return this.#nextPage(checkpoint, copy.afterKey, signal);
  }

  /** Existing keys stay until the copy is complete. */
  async #firstPage(signal: AbortSignal): Promise<void> {
    const page = await this.#reader.page('', signal);
    this.#keys.beginCopy();
    this.#checkpoint = checkpointOf(page);
    this.#applyPage(page);
  }

  async #nextPage(
    checkpoint: SourceCheckpoint,
    afterKey: string,
    signal: AbortSignal,
  ): Promise<void> {
    const page = await this.#reader.page(afterKey, signal);
    if (page.site !== checkpoint.site) this.#checkpoint = undefined;
    else if (page.revision >= checkpoint.revision) this.#applyPage(page);
    else {
      // Either a load balancer has picked a lagging member, which lacks keys, or the source was
      // restored. Pulling the changes shows which.
      await this.#tail(checkpoint, signal);
      if (this.#checkpoint !== undefined) throw lagging();
    }
  }

  #applyPage(page: SourceResponse): void {
    this.#copy = { afterKey: page.isMore ? page.afterKey : undefined, revision: page.revision };
    this.#apply(page);
  }

  async #tail(checkpoint: SourceCheckpoint, signal: AbortSignal): Promise<void> {
    const changes = await this.#changes(checkpoint, signal);
    if (changes?.site !== checkpoint.site || changes.revision < checkpoint.revision) {
      this.#checkpoint = undefined;
      return;
    }
    this.#apply(changes);
    this.#checkpoint = checkpointOf(changes);
    const copy = this.#copy;
    if (copy !== undefined) {
      if (changes.isMore) return;
      // This member may lag behind the one that served the page. The next page must not wait for
      // it.
      this.#copy = { ...copy, revision: changes.revision };
      if (copy.afterKey !== undefined) return;
      this.#endCopy();
    }
    this.#revision = changes.revision;
  }

  #endCopy(): void {
    this.#copy = undefined;
    for (const gone of this.#keys.endCopy()) {
      this.#emitChange({ ...gone, content: undefined, deleted: true });
    }
    this.#isComplete = true;
  }

  /** Undefined if the source no longer has that checkpoint. */
  async #changes(
    checkpoint: SourceCheckpoint,
    signal: AbortSignal,
  ): Promise<SourceResponse | undefined> {
    const { longPollMs = MAX_LONG_POLL_MS } = this.#options;
    for (let waitMs = this.#copy === undefined ? longPollMs : 0; ; waitMs = 0) {
      try {
        return await this.#reader.changes(checkpoint, waitMs, signal);
      } catch (error) {
        const { code } = error as Partial<CoxswainError>;
        if (code === 'ERR_COMPACTED') return undefined;
        if (code !== 'ERR_QUEUE_FULL' || waitMs === 0) throw error;
      }
      // The source has too many long polls open. It still serves a request that does not wait.
      await pause(this.#clock, POLL_MS, signal);
      signal.throwIfAborted();
    }
  }

  #apply({ versions }: SourceResponse): void {
    this.#heardAt = Math.floor(this.#clock.wallMs());
    for (const version of this.#keys.apply(versions)) this.#emitChange(version);
  }

  #emitChange(version: Version): void {
    if (this.listenerCount('change') > 0) this.emit('change', this.#decoded(version));
  }

  #failed(error: unknown): void {
    const isKnown = error instanceof CoxswainError;
    const message = messageOf(error);
    this.#error = isKnown ? error : new CoxswainError('ERR_TRANSPORT', message, { cause: error });
  }

  #decoded(version: Version): KvVersion<V> {
    return decodeAmongOthers(version, this.#codec);
  }
}

/** Drops the versions, so that they can be garbage-collected. */
function checkpointOf({ historyHash, revision, site }: SourceResponse): SourceCheckpoint {
  return { site, revision, historyHash };
}

async function refuse(): Promise<never> {
  throw new CoxswainError('ERR_PEER_REFUSED', 'an observer does not serve requests');
}

function lagging(): CoxswainError {
  return new CoxswainError('ERR_TRANSPORT', 'a member lags behind another one', {
    retryable: true,
  });
}
