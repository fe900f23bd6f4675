// Keeps a copy of the keys with a prefix, by list and watch: it lists them at one revision, and
// then follows their changes. If those are no longer stored, or the feed fails, it lists again.
//
// It does not use `watch`, because it must know when it is up to date. A watcher sleeps while other
// keys change, and cannot tell that from lagging behind, or from an outage. For the same reason,
// the follower can ask the cluster for its revision at intervals: the heartbeat.
import type { Cancel, Clock, ReadOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isThenable, pause, randomOf, whenAborted } from '../../host/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import type { Ended, WatchedNames } from '../machine/watchers.ts';
import { isRefusal } from './failure-log.ts';
import { KvClient } from './kv-client.ts';
import { revisionQuery } from './revision-query.ts';
import { decodeAmongOthers, type KvVersion, type ValueCodec } from './value-codec.ts';
import type { WatchedMachine } from './watch.ts';

/** The owner of the copy. Only `replace` may throw. */
export interface KeyCopy<V> {
  /**
   * Builds a new copy from all keys at one revision, and swaps it in when it is complete. If it
   * rejects, the keys are listed again later.
   */
  replace(versions: AsyncIterable<KvVersion<V>>, revision: number): Promise<void>;
  /** Applies the versions of one transaction. If it returns a promise, the next one waits. */
  apply(versions: readonly KvVersion<V>[], revision: number): unknown;
  /** The copy was current at `atMs`, when the cluster was at this revision. */
  confirmed?(revision: number, atMs: number): void;
  /** An attempt that began at `sinceMs` has failed. Another one follows. */
  failed(error: unknown, sinceMs: number): void;
}

export interface FollowerOptions<V> {
  /** It needs its option `machine`. */
  readonly client: KvClient<V, never>;
  readonly prefix: string;
  readonly copy: KeyCopy<V>;
  readonly clock: Pick<Clock, 'after' | 'now'>;
  /** The pause between heartbeats. Default: there are none. */
  readonly heartbeatMs?: number;
  /** Adds to the options of each heartbeat's read. */
  readonly heartbeatOptions?: (read: ReadOptions) => ReadOptions;
  /** Ends the follower, with the signal's reason. */
  readonly closing?: AbortSignal;
}

/** With heartbeats, a cluster that has not answered within this time counts as unavailable. */
const ANSWER_MS = 3000;
/** Changes that are known to exist must arrive within this time. */
const DELIVERY_MS = 10_000;
const AFTER_OUTAGE = { firstMs: 50, maxMs: 2000 };
const AFTER_REFUSAL = { firstMs: 500, maxMs: 10_000 };
const CATCHING_UP = { firstMs: 10, maxMs: 500 };

/** @internal */
export class KeyFollower<V> {
  /** The last error, until the copy is known to be current again. */
  failure: unknown;
  readonly #options: FollowerOptions<V>;
  readonly #machine: WatchedMachine;
  readonly #codec: ValueCodec<V>;
  readonly #namespace: string;
  readonly #watched: WatchedNames;
  readonly #ending = new AbortController();
  readonly #leave: Cancel;
  #revision = 0;
  /** Exists from the end of a list until its changes can no longer be followed. */
  #following: AbortController | undefined;
  /** True while nothing has changed since `#revision`, as far as the machine knows. */
  #isAsleep = false;
  #failures = 0;
  /** Since when a heartbeat has waited for changes that are known to exist. */
  #awaitedMs: number | undefined;

  /** Throws ERR_INVALID_OPTION, with the name `call`, if the client has no machine. */
  constructor(call: string, options: FollowerOptions<V>) {
    const { codec, machine, namespace } = KvClient.partsOf(options.client, call);
    this.#options = options;
    this.#machine = machine;
    this.#codec = codec;
    this.#namespace = namespace;
    this.#watched = { name: `${namespace}/${options.prefix}`, isPrefix: true };
    this.#leave = whenAborted(options.closing, () => this.#ending.abort(options.closing?.reason));
    this.#run().catch((error: unknown) => this.end(error));
  }

  /** Aborts when the follower has ended, with the reason. It ends by itself with its machine. */
  get ended(): AbortSignal {
    return this.#ending.signal;
  }

  /** False while the keys have to be listed, and after the end. */
  get isFollowing(): boolean {
    return this.#following?.signal.aborted === false;
  }

  /** True if the copy includes every change up to this revision. */
  includes(revision: number): boolean {
    if (!this.isFollowing) return false;
    if (revision <= this.#revision) return true;
    if (!this.#isAsleep) return false;
    const machine = this.#machine;
    return (machine.confirm?.(this.#revision, this.#watched) ?? machine.revision) >= revision;
  }

  end(reason: unknown): void {
    this.#leave();
    this.#ending.abort(reason);
  }

  async #run(): Promise<void> {
    const { clock, copy } = this.#options;
    // A list that succeeds does not prove that a feed which has failed works again.
    for (let hasFeedFailed = false; !this.ended.aborted;) {
      const startMs = clock.now();
      let isListed = false;
      try {
        await this.#list();
        isListed = true;
        if (!hasFeedFailed) this.#confirmed(this.#revision, startMs);
        await this.#follow();
      } catch (error) {
        if (this.ended.aborted) return;
        if (this.#machine.isEnded === true) throw error;
        const isCompacted = (error as CoxswainError | undefined)?.code === 'ERR_COMPACTED';
        const sinceMs = isListed ? clock.now() : startMs;
        hasFeedFailed = isListed && !isCompacted;
        this.failure = error;
        if (!isListed || !isCompacted) copy.failed(error, this.#awaitedMs ?? sinceMs);
        this.#awaitedMs = undefined;
        await this.#backOff(error, sinceMs, this.ended);
      }
    }
  }

  async #list(): Promise<void> {
    const { client, copy, heartbeatMs, prefix } = this.#options;
    const signal = this.ended;
    // An outage shows in a short wait. Later lists get their full time, in case the link is slow.
    const isFirst = heartbeatMs !== undefined && this.failure === undefined;
    if (heartbeatMs !== undefined && !isFirst) await this.#readRevision(signal);
    const list = client.list(prefix, isFirst ? { signal, timeoutMs: ANSWER_MS } : { signal });
    const revision = await list.revision();
    await copy.replace(untilAborted(list, signal), revision);
    this.#revision = revision;
  }

  /** It always rejects in the end, with the reason why it cannot go on. */
  async #follow(): Promise<never> {
    const { copy, heartbeatMs } = this.#options;
    const following = new AbortController();
    const { signal } = following;
    const leave = whenAborted(this.ended, () => following.abort(this.ended.reason));
    this.#following = following;
    if (heartbeatMs !== undefined) {
      this.#beat(heartbeatMs, signal).catch((error: unknown) => following.abort(error));
    }
    try {
      for (;;) {
        signal.throwIfAborted();
        const change = this.#machine.changeAfter(this.#revision, this.#watched);
        if (change === undefined) {
          await this.#sleep(following);
          continue;
        }
        const versions = change.versions.map((each) => decodeAmongOthers(each, this.#codec));
        const applying = copy.apply(versions, change.revision);
        if (isThenable(applying)) await applying;
        this.#revision = change.revision;
        this.#failures = 0;
      }
    } finally {
      leave();
      following.abort();
    }
  }

  async #sleep(following: AbortController): Promise<void> {
    const cancels: Cancel[] = [];
    await new Promise<void>((resolve) => {
      const wake = (seen: number, ended?: Ended) => {
        this.#isAsleep = false;
        if (ended === undefined) this.#revision = Math.max(this.#revision, seen);
        else if (ended.fault === undefined) this.end(memberClosed());
        else following.abort(ended.fault);
        resolve();
      };
      this.#isAsleep = true;
      cancels.push(this.#machine.onChange(this.#watched, wake));
      cancels.push(whenAborted(following.signal, () => wake(0)));
    });
    for (const cancel of cancels) cancel();
  }

  /** Rejects if the keys have to be listed again. An outage alone is no reason for that. */
  async #beat(everyMs: number, signal: AbortSignal): Promise<void> {
    const { clock, copy } = this.#options;
    for (await pause(clock, everyMs, signal); !signal.aborted;) {
      const askedMs = clock.now();
      const position = this.#revision;
      let revision: number;
      try {
        revision = await this.#readRevision(signal);
      } catch (error) {
        if (signal.aborted) return;
        this.failure = error;
        copy.failed(error, askedMs);
        await this.#backOff(error, askedMs, signal);
        continue;
      }
      if (revision < position) throw wentBack(position, revision);
      this.#awaitedMs = askedMs;
      await this.#catchUp(revision, signal);
      this.#failures = 0;
      this.#awaitedMs = undefined;
      this.#confirmed(revision, askedMs);
      await pause(clock, everyMs, signal);
    }
  }

  async #catchUp(revision: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    // Pauses are counted, not the time: a process that was suspended must not blame its feed.
    for (let looks = 1, waitedMs = 0; !this.includes(revision); looks++) {
      if (waitedMs >= DELIVERY_MS) throw undelivered(revision);
      const delayMs = retryDelayMs(looks, CATCHING_UP, 1);
      await pause(clock, delayMs, signal);
      signal.throwIfAborted();
      waitedMs += delayMs;
    }
  }

  async #readRevision(signal: AbortSignal): Promise<number> {
    const query = revisionQuery(this.#namespace, this.#options.prefix);
    const wait = { signal, timeoutMs: ANSWER_MS };
    const read = this.#options.heartbeatOptions?.(wait) ?? wait;
    const { revision } = await this.#options.client.proposer.read(query, read);
    signal.throwIfAborted();
    return revision;
  }

  #confirmed(revision: number, atMs: number): void {
    if (this.ended.aborted) return;
    this.failure = undefined;
    this.#options.copy.confirmed?.(revision, atMs);
  }

  /** The attempt's own time counts, so one that has waited for the cluster is repeated at once. */
  #backOff(error: unknown, sinceMs: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    const delays = isRefusal(error) ? AFTER_REFUSAL : AFTER_OUTAGE;
    const delayMs = retryDelayMs(++this.#failures, delays, (1 + randomOf(this.#options.clock)) / 2);
    return pause(clock, Math.max(1, Math.ceil(sinceMs + delayMs - clock.now())), signal);
  }
}

/** A list ends early when its signal aborts, which must not look like its last key. */
async function* untilAborted<T>(items: AsyncIterable<T>, signal: AbortSignal): AsyncGenerator<T> {
  yield* items;
  signal.throwIfAborted();
}

function memberClosed(): CoxswainError {
  const message = 'the member or the client that delivered the changes was closed';
  return new CoxswainError('ERR_CLOSED', message, { outcome: 'not-applied' });
}

function wentBack(position: number, revision: number): CoxswainError {
  const message = `the cluster went back from revision ${position} to ${revision}`;
  return new CoxswainError('ERR_COMPACTED', message, { outcome: 'not-applied' });
}

function undelivered(revision: number): CoxswainError {
  const message =
    `the cluster answers, but its changes up to revision ${revision} have not arrived in ` +
    `${DELIVERY_MS} ms; if there is a proxy, check that it passes long polls`;
  return new CoxswainError('ERR_TRANSPORT', message, { outcome: 'not-applied', retryable: true });
}
