// Reads an archive from an object store. A restore passes over its files several times, so each
// object is fetched once, into a temporary file.
import { buffer } from 'node:stream/consumers';
import { type BackupObject, type BackupStore, isRefusal } from '../../backups/index.ts';
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause, systemClock, withDeadline } from '../../host/index.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import type { ArchiveSource, FileStart } from './archive-source.ts';
import { type Extent, Spool } from './spool.ts';

/** Gets the number of bytes that have been fetched so far. */
export type OnFetched = (bytes: number) => void;

const SILENCE_MS = 60_000;
/** The limit within the first download of a file. With the probes, a restore fails within 50 s. */
const FIRST_SILENCE_MS = 40_000;
const LISTING_MS = 3_600_000;
/** No request is retried after this long. So a silent S3 server, with its 30 s, gets no retry. */
const RETRY_MS = 15_000;
const RETRY_DELAYS = { firstMs: 100, maxMs: 2000 };
/** A download that breaks off is retried after each of these pauses, however long it has run. */
const DOWNLOAD_PAUSES_MS = [0, 0, 1000, 3000];
/** The name of no file. A working store says so within `PROBE_MS`. */
const ABSENT = 'absent.probe';
const PROBE_MS = 3000;

class StoreTimeout extends Error {}

export class StoreSource implements ArchiveSource {
  readonly isRemote = true;
  readonly title: string;
  readonly #store: BackupStore;
  readonly #onFetched: OnFetched | undefined;
  readonly #fetches = new Map<string, Promise<readonly Extent[]>>();
  #spool = new Spool();
  #releasing = new AbortController();
  #bytes = 0;
  readonly #clock: Clock;
  /** The failure after which the store counts as down, so that other files do not wait again. */
  #outage: CoxswainError | undefined;

  constructor(
    store: BackupStore,
    title: string,
    onFetched?: OnFetched,
    clock: Clock = systemClock,
  ) {
    this.#clock = clock;
    this.#store = store;
    this.title = title.replace(/\/$/, '');
    this.#onFetched = onFetched;
  }

  list(): Promise<readonly string[]> {
    this.#onFetched?.(0);
    return this.#request('', LISTING_MS, (signal) => this.#store.list(signal));
  }

  pathOf(name: string): string {
    return `${this.title}/${name}`;
  }

  async readStart(name: string, maxBytes: number): Promise<FileStart | undefined> {
    const found = await this.#download(name, async (chunk) => Buffer.from(chunk), maxBytes);
    return found && { bytes: found.bytes, start: Buffer.concat(found.kept) };
  }

  read(name: string): Promise<Uint8Array> {
    return buffer(this.stream(name, 0));
  }

  async *stream(name: string, fromByte: number): AsyncGenerator<Uint8Array> {
    let skipped = fromByte;
    for (const [position, bytes] of await this.#fetched(name)) {
      if (skipped < bytes) yield this.#spool.read([position + skipped, bytes - skipped]);
      skipped = Math.max(0, skipped - bytes);
    }
  }

  prefetch(name: string): void {
    // Whoever reads the file gets the error.
    if (!this.#fetches.has(name)) this.#fetched(name).catch(() => undefined);
  }

  async release(): Promise<void> {
    this.#releasing.abort();
    await Promise.allSettled(this.#fetches.values());
    await this.#spool.close();
    this.#fetches.clear();
    this.#outage = undefined;
    [this.#spool, this.#releasing] = [new Spool(), new AbortController()];
  }

  #fetched(name: string): Promise<readonly Extent[]> {
    const fetch = this.#fetches.get(name) ?? this.#fetch(name);
    this.#fetches.set(name, fetch);
    return fetch;
  }

  async #fetch(name: string): Promise<readonly Extent[]> {
    const found = await this.#download(name, (chunk) => this.#spool.append(chunk));
    if (found !== undefined) return found.kept;
    throw new CoxswainError('ERR_STORE_FAILED', `${this.pathOf(name)} was removed meanwhile`);
  }

  /** Undefined if the object does not exist. `bytes` is the length of the whole object. */
  async #download<T>(
    name: string,
    keep: (chunk: Uint8Array) => Promise<T>,
    maxBytes?: number,
    attempt = 0,
  ): Promise<{ bytes: number; kept: T[] } | undefined> {
    const stop = new AbortController();
    const kept: T[] = [];
    let found: BackupObject | undefined;
    let heardMs = this.#clock.now();
    try {
      const open = async () => this.#store.openObject?.(name, stop.signal, maxBytes);
      found = await this.#request(name, SILENCE_MS, open);
      if (found === undefined) return undefined;
      const silenceMs = attempt === 0 ? FIRST_SILENCE_MS : SILENCE_MS;
      const chunks = found.content[Symbol.asyncIterator]();
      for (let left = maxBytes ?? Number.POSITIVE_INFINITY; left >= 0;) {
        const { done, value } = await this.#ask(name, silenceMs, () => chunks.next());
        if (done === true) return { bytes: found.bytes, kept };
        kept.push(await keep(value));
        heardMs = this.#clock.now();
        left -= value.length;
        this.#bytes += value.length;
        this.#onFetched?.(this.#bytes);
      }
      await chunks.return?.();
      return { bytes: found.bytes, kept };
    } catch (error) {
      stop.abort(error);
      const pauseMs = DOWNLOAD_PAUSES_MS[attempt];
      const { signal } = this.#releasing;
      if (found === undefined || pauseMs === undefined || signal.aborted) throw error;
      if (this.#clock.now() - heardMs >= RETRY_MS && isRetryable(error)) {
        // The pauses are for quick failures, and a store that is still silent gets no retry.
        if (pauseMs > 0 || (await this.#isSilent())) throw await this.#giveUp(name, error);
      }
      if (pauseMs > 0) await pause(this.#clock, pauseMs, signal);
      return this.#download(name, keep, maxBytes, attempt + 1);
    }
  }

  /** Retries a request during a short outage. */
  async #request<T>(
    name: string,
    ms: number,
    work: (signal: AbortSignal) => PromiseLike<T>,
  ): Promise<T> {
    const clock = this.#clock;
    const { signal } = this.#releasing;
    const untilMs = clock.now() + RETRY_MS;
    for (let failures = 1; ; failures++) {
      if (this.#outage !== undefined) throw this.#outage;
      try {
        return await this.#ask(name, ms, work);
      } catch (error) {
        if (!isRetryable(error) || signal.aborted) throw error;
        if (clock.now() >= untilMs) throw await this.#giveUp(name, error);
      }
      await pause(clock, retryDelayMs(failures, RETRY_DELAYS, 1), signal);
    }
  }

  /** If the store still answers for another object, a copy of this one may stand in. */
  async #giveUp(name: string, { cause, code, message }: CoxswainError): Promise<CoxswainError> {
    const text = `${message}. Try again when the store is available`;
    const error = new CoxswainError(code, text, { cause, retryable: true });
    if (name !== '' && (await this.#probe())?.retryable) this.#outage = error;
    return error;
  }

  /** A store that refuses connections may be restarting, and does not count as silent. */
  async #isSilent(): Promise<boolean> {
    return (await this.#probe())?.cause instanceof StoreTimeout;
  }

  /** Resolves with the error, if there is one. */
  #probe(): Promise<CoxswainError | undefined> {
    const open = async (signal: AbortSignal) => this.#store.openObject?.(ABSENT, signal, 1);
    return this.#ask(ABSENT, PROBE_MS, open).then(
      () => undefined,
      (error: CoxswainError) => error,
    );
  }

  #ask<T>(name: string, ms: number, work: (signal: AbortSignal) => PromiseLike<T>): Promise<T> {
    const late = () => new StoreTimeout(`the store has not answered for ${ms} ms`);
    const { signal } = this.#releasing;
    return withDeadline({ clock: this.#clock, ms, late, signal }, work).catch((cause: unknown) => {
      if (cause instanceof CoxswainError) throw cause;
      const message = `could not read ${this.pathOf(name)}: ${messageOf(cause)}`;
      throw new CoxswainError('ERR_STORE_FAILED', message, { cause, retryable: !isRefusal(cause) });
    });
  }
}

function isRetryable(error: unknown): error is CoxswainError {
  return error instanceof CoxswainError && error.retryable;
}
