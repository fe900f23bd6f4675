// A copy of a site's keys that only reads: it has no vote, writes nothing, and nobody waits for it.
import type { Clock, Logger, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  guardLogger,
  HostEmitter,
  pause,
  silentLogger,
  systemClock,
  Waits,
} from '../../host/index.ts';
import { decodeAmongOthers, jsonValues, type KvVersion, type ValueCodec } from '../../kv/index.ts';
import { checkArgument, TEXT } from '../../lib/check-arguments.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import type { Version } from '../../versions/index.ts';
import { Contact, MAX_LONG_POLL_MS } from '../line/index.ts';
import { checkWait } from '../receiver/check-calls.ts';
import { MAX_RETRY_AFTER_MS } from '../stream/index.ts';
import { ObservedKeys } from './observed-keys.ts';
import { checkObserver, type SyncObserverOptions } from './observer-options.ts';
import { type Shown, type SourcePlace, SourceReader } from './source-reader.ts';

/**
 * - `copying`: all keys are being read. The first time, keys are missing; later they may be old.
 * - `current`: as far as is known, it has everything.
 * - `unreachable`: the last question has failed. It asks again, and has what it had before.
 */
export type SyncObserverState = 'copying' | 'current' | 'unreachable' | 'closed';

export interface SyncObserverStatus {
  readonly state: SyncObserverState;
  /** The number of keys. */
  readonly keys: number;
  /** It has everything up to this revision of the source's log. */
  readonly revision: number;
  /** Why the last question has failed. */
  readonly reason?: string | undefined;
  /** When the source was last heard, in ms since 1970. 0: never. */
  readonly heardAt: number;
}

export interface SyncObserverEvents<V> {
  /** A key has changed. After a deletion, the version is `deleted`. */
  change: (version: KvVersion<V>) => void;
  /** Requests to all addresses of the source have failed for some seconds. */
  lost: (status: SyncObserverStatus) => void;
  /** The source answers again after `lost`. */
  back: (status: SyncObserverStatus) => void;
}

/** How far a copy of all keys is. */
interface Copy {
  /** The last key that was read. Undefined once all pages were. */
  readonly behind: string | undefined;
  /** The revision at which the last page was read. */
  readonly revision: number;
}

/** The time between two requests while no more of them may wait at the source. */
const POLL_MS = 1000;
const RETRY = { firstMs: 200, maxMs: 30_000 };

/**
 * Follows the keys of another site, for programs that read and never write. It keeps them in
 * memory.
 */
export class SyncObserver<V = unknown>
  extends HostEmitter<SyncObserverEvents<V>>
  implements AsyncDisposable
{
  readonly #options: SyncObserverOptions<V>;
  readonly #clock: Clock;
  readonly #codec: ValueCodec<V>;
  readonly #reader: SourceReader;
  readonly #contact: Contact;
  readonly #logger: Logger;
  readonly #keys = new ObservedKeys();
  readonly #waits: Waits;
  readonly #closing = new AbortController();
  #following: Promise<void> | undefined;
  /** The changes up to here were taken. Undefined: all keys have to be copied, maybe again. */
  #place: SourcePlace | undefined;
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
    this.#contact = new Contact(clock, options.addresses);
    this.#logger = guardLogger(options.logger ?? silentLogger);
    this.#reader = new SourceReader(options, clock, this.#contact);
    this.#waits = new Waits(clock);
  }

  /**
   * Begins to follow, and resolves when every key is here. Rejects with ERR_TIMEOUT after 30
   * seconds, or your `timeoutMs`. It goes on then, and `start` can be called again.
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
  list(prefix: string = ''): readonly KvVersion<V>[] {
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

  /** Ends every question, and closes the carrier. What has arrived can still be read. */
  async close(): Promise<void> {
    if (!this.#closing.signal.aborted) this.#closing.abort();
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
    const isCopying = this.#place === undefined || this.#copy !== undefined;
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
        const askedMs = Math.min(this.#error?.retryAfterMs ?? 0, MAX_RETRY_AFTER_MS);
        const delayMs = Math.max(askedMs, retryDelayMs(++failures, RETRY, random));
        await pause(this.#clock, delayMs, signal);
      }
    }
  }

  #reportContact(): void {
    const { reason } = this.#contact;
    // An answer to a handshake does not end an outage: changes have to arrive again.
    const isLost = reason !== undefined || (this.#isLost && this.#error !== undefined);
    if (isLost === this.#isLost) return;
    this.#isLost = isLost;
    const { source } = this.#options;
    if (isLost) this.#logger.warn({ source, reason }, 'the source of an observer is lost');
    else this.#logger.info({ source }, 'the source of an observer is back');
    this.emit(isLost ? 'lost' : 'back', this.status());
  }

  /**
   * Asks one question. The changes are read between the pages of a copy: at its end, a busy source
   * would no longer have them. After a failure, the copy goes on where it was.
   */
  #step(signal: AbortSignal): Promise<void> {
    const [copy, place] = [this.#copy, this.#place];
    if (place === undefined) return this.#firstPage(signal);
    if (copy?.behind === undefined || copy.revision > place.revision)
      return this.#tail(place, signal);
    return this.#nextPage(place, copy.behind, signal);
  }

  /** The keys that are here stay until the copy is complete. */
  async #firstPage(signal: AbortSignal): Promise<void> {
    const page = await this.#reader.page('', signal);
    this.#keys.beginCopy();
    this.#place = placeOf(page);
    this.#takePage(page);
  }

  async #nextPage(place: SourcePlace, behind: string, signal: AbortSignal): Promise<void> {
    const page = await this.#reader.page(behind, signal);
    if (page.site !== place.site) this.#place = undefined;
    else if (page.revision >= place.revision) this.#takePage(page);
    else {
      // Either a load balancer has led to a member that lags, and lacks keys, or the source was
      // restored. A question for changes tells which.
      await this.#tail(place, signal);
      if (this.#place !== undefined) throw lagging();
    }
  }

  #takePage(page: Shown): void {
    this.#copy = { behind: page.isMore ? page.behind : undefined, revision: page.revision };
    this.#take(page);
  }

  async #tail(place: SourcePlace, signal: AbortSignal): Promise<void> {
    const changes = await this.#changes(place, signal);
    if (changes?.site !== place.site || changes.revision < place.revision) {
      this.#place = undefined;
      return;
    }
    this.#take(changes);
    this.#place = placeOf(changes);
    const copy = this.#copy;
    if (copy !== undefined) {
      if (changes.isMore) return;
      // The member may lag behind the one that gave the page. The next page must not wait for it.
      this.#copy = { ...copy, revision: changes.revision };
      if (copy.behind !== undefined) return;
      this.#endCopy();
    }
    this.#revision = changes.revision;
  }

  #endCopy(): void {
    this.#copy = undefined;
    for (const gone of this.#keys.endCopy()) {
      this.#tell({ ...gone, content: undefined, deleted: true });
    }
    this.#isComplete = true;
  }

  /** Undefined if the source no longer has that place. */
  async #changes(place: SourcePlace, signal: AbortSignal): Promise<Shown | undefined> {
    const { longPollMs = MAX_LONG_POLL_MS } = this.#options;
    for (let waitMs = this.#copy === undefined ? longPollMs : 0; ; waitMs = 0) {
      try {
        return await this.#reader.changes(place, waitMs, signal);
      } catch (error) {
        const { code } = error as Partial<CoxswainError>;
        if (code === 'ERR_COMPACTED') return undefined;
        if (code !== 'ERR_QUEUE_FULL' || waitMs === 0) throw error;
      }
      // Too many requests wait there already. One that does not wait is still answered.
      await pause(this.#clock, POLL_MS, signal);
      signal.throwIfAborted();
    }
  }

  #take({ versions }: Shown): void {
    this.#heardAt = Math.floor(this.#clock.wallMs());
    for (const version of this.#keys.take(versions)) this.#tell(version);
  }

  #tell(version: Version): void {
    if (this.listenerCount('change') > 0) this.emit('change', this.#decoded(version));
  }

  #failed(error: unknown): void {
    const isKnown = error instanceof CoxswainError;
    const message = error instanceof Error ? error.message : String(error);
    this.#error = isKnown ? error : new CoxswainError('ERR_TRANSPORT', message, { cause: error });
  }

  #decoded(version: Version): KvVersion<V> {
    return decodeAmongOthers(version, this.#codec);
  }
}

/** Leaves out the versions, so that they are not kept. */
function placeOf({ mark, revision, site }: Shown): SourcePlace {
  return { site, revision, mark };
}

async function refuse(): Promise<never> {
  throw new CoxswainError('ERR_PEER_REFUSED', 'an observer answers no questions');
}

function lagging(): CoxswainError {
  return new CoxswainError('ERR_TRANSPORT', 'a member lags behind another one', {
    retryable: true,
  });
}
