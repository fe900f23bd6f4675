// Watches the changes that a machine in this process applies. The change log is shared by all
// watchers, and each one only has a position in it. So a slow watcher needs no queue and no limit.
// It fails only if changes are compacted before it has read them.
import { CoxswainError } from '../../errors.ts';
import { whenAborted } from '../../host/index.ts';
import type { Version } from '../../versions/index.ts';
import { copyVersion, withContent } from '../machine/copy-version.ts';
import { KvMachine } from '../machine/kv-machine.ts';
import type { Ended, WatchedNames } from '../machine/watchers.ts';
import type { Transaction } from '../state/change-log.ts';
import { mayBeView } from '../state/rows/row.ts';
import { openingOf } from './opening-revision.ts';
import type { Pages } from './pages.ts';
import {
  decodeAmongOthers,
  decodeContent,
  type KvVersion,
  type ValueCodec,
} from './value-codec.ts';

/**
 * The watched keys that one transaction has written. If `versions` is empty, nothing was missed up
 * to `revision`.
 */
export interface KvEvent<V> {
  /**
   * Pass it as `after` to a new watch, which then resumes after this event. It is 0 while the
   * initial events are incomplete. A watch that ends before that has to start over.
   */
  readonly revision: number;
  readonly versions: readonly KvVersion<V>[];
  /** True for the keys as they were when the watch began: see `sendInitialEvents`. */
  readonly isInitial?: true;
}

/** The part of a `KvMachine` that `watch` uses. */
export type WatchedMachine = Pick<KvMachine, 'changeAfter' | 'onChange' | 'revision'> &
  Partial<Pick<KvMachine, 'isEnded'>> & {
    /**
     * For a feed whose changes arrive later than its `revision`. Returns the revision up to which a
     * waiting watcher has missed nothing, and asks the member if that is behind.
     */
    readonly confirm?: ((position: number, watched: WatchedNames) => number) | undefined;
  };

/**
 * Decodes changes for all watchers of a client. Watchers must not share objects, which one of them
 * could change. But most of them read the same change soon after each other, so strings and numbers
 * are decoded once.
 */
export class ChangeDecoder<V> {
  readonly #codec: ValueCodec<V>;
  /** Decoded values that are not objects, by revision. */
  readonly #primitives = new Map<number, V>();
  #revision = 0;

  constructor(codec: ValueCodec<V>) {
    this.#codec = codec;
  }

  event({ revision, versions }: Transaction): KvEvent<V> {
    if (revision !== this.#revision) this.#primitives.clear();
    this.#revision = revision;
    return { revision, versions: versions.map((version) => this.#version(version)) };
  }

  /** `version` may be the machine's own, so it is never returned itself. */
  #version(version: Version): KvVersion<V> {
    const known = this.#primitives.get(version.revision);
    if (known !== undefined) return withContent(version, known);
    const codec = this.#codec;
    try {
      // A short content is always copied: as a view of a row, it would show its whole slab.
      const isShared = codec.returnsCopies === true && !mayBeView(version.content);
      const own = isShared ? version : copyVersion(version);
      const content = decodeContent(own, codec);
      const isPrimitive = typeof content !== 'object' && typeof content !== 'function';
      if (content !== undefined && isPrimitive) this.#primitives.set(version.revision, content);
      return withContent(version, content);
    } catch (error) {
      return { ...withContent<V>(version, undefined), error: error as CoxswainError };
    }
  }
}

/** The current state, page by page. A watch can only resume from the last of these events. */
export async function* presentEvents<V>(
  pages: Pages,
  codec: ValueCodec<V>,
): AsyncGenerator<KvEvent<V>, void, undefined> {
  for await (const { more, revision, versions } of pages.all()) {
    const decoded = versions.map((version) => decodeAmongOthers(version, codec));
    yield { revision: more ? 0 : revision, versions: decoded, isInitial: true };
  }
}

export interface WatchStart<V> extends WatchedNames {
  readonly machine: WatchedMachine;
  /** The last revision that was seen. */
  readonly after: number;
  /** The attempt to find the opening revision, if `after` may be older than that. */
  readonly opening: Promise<number | undefined> | undefined;
  readonly signal: AbortSignal | undefined;
  /** Reads the revision of the cluster, which this member may not have reached. */
  readonly readRevision: () => Promise<number>;
  /** The initial events, if there are any. The last one has the revision of the state. */
  readonly present: AsyncGenerator<KvEvent<V>, void, undefined> | undefined;
}

type NextResult<V> = IteratorResult<KvEvent<V>, void>;

/** Settles the promise of one call of `next`. */
type SettleNext<V> = (result: NextResult<V> | PromiseLike<never>) => void;

/**
 * One watch. It is not an async generator, because `return()` of a generator waits until the
 * generator stops waiting. It also takes less memory, as there may be very many watches.
 */
export class KvWatch<V> implements AsyncGenerator<KvEvent<V>, void, undefined> {
  readonly #decoder: ChangeDecoder<V>;
  /** Is cleared after the call, so that its closure can be freed. */
  #begin: (() => WatchStart<V>) | undefined;
  #start: WatchStart<V> | undefined;
  /** The pending calls of `next`. The watch only waits while there are any. */
  #pending: SettleNext<V>[] = [];
  /** Stops waiting. */
  #cancel: (() => void) | undefined;
  #seen = 0;
  /** True if `#seen` has advanced without an event, so the consumer does not know it. */
  #isFurther = false;
  #isOver = false;
  /** True while `after` is being compared with the cluster's revision, and once it has been. */
  #isChecked = false;

  /** The first call of `next` calls `begin`, and fails if it throws. */
  constructor(decoder: ChangeDecoder<V>, begin: () => WatchStart<V>) {
    this.#decoder = decoder;
    this.#begin = begin;
  }

  next(): Promise<NextResult<V>> {
    return new Promise((answer) => {
      if (this.#pending.length > 0) {
        this.#pending.push(answer);
        return;
      }
      // `push` would reserve memory for many calls, and usually there is one.
      this.#pending = [answer];
      this.#answer();
    });
  }

  async return(): Promise<NextResult<V>> {
    this.#end();
    return { done: true, value: undefined };
  }

  async throw(error: unknown): Promise<never> {
    this.#end();
    throw error;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#end();
  }

  /** Settles as many pending calls as it can, and then waits for the next change. */
  #answer(): void {
    try {
      while (this.#pending.length > 0) {
        if (this.#isOver) return this.#end();
        this.#start ??= this.#first();
        if (this.#start === undefined || this.#start.signal?.aborted === true) return this.#end();
        if (this.#start.present !== undefined) return this.#readPresent(this.#start.present);
        if (this.#start.opening !== undefined) return this.#skipHistory(this.#start);
        const value = this.#nextEvent(this.#start);
        if (value === undefined) return this.#wait(this.#start);
        this.#pending.shift()?.({ done: false, value });
      }
    } catch (error) {
      this.#end(error);
    }
  }

  #first(): WatchStart<V> | undefined {
    const start = this.#begin?.();
    this.#begin = undefined;
    if (start === undefined) return undefined;
    this.#seen = start.after;
    return start;
  }

  /** Moves the watch to the opening revision, once that is known. */
  #skipHistory(start: WatchStart<V>): void {
    this.#endBy(start.signal, () => undefined);
    void start.opening?.then((revision) => {
      if (this.#isOver) return;
      this.#stopWaiting();
      // This ends the watch, with the member's fault if it has one.
      if (start.machine.isEnded === true) return this.#wait(start);
      const opening = revision === undefined ? openingOf(start.machine)?.find() : undefined;
      this.#start = { ...start, opening };
      this.#seen = Math.max(this.#seen, revision ?? 0);
      this.#answer();
    });
  }

  #nextEvent(watched: WatchStart<V>): KvEvent<V> | undefined {
    const { machine } = watched;
    const isMark = this.#isFurther;
    this.#isFurther = false;
    const change =
      machine instanceof KvMachine
        ? KvMachine.ownChangeAfter(machine, this.#seen, watched)
        : machine.changeAfter(this.#seen, watched);
    if (change === undefined) return isMark ? { revision: this.#seen, versions: [] } : undefined;
    this.#seen = change.revision;
    return this.#decoder.event(change);
  }

  #wait(watched: WatchStart<V>): void {
    const cancel = watched.machine.onChange(watched, (seen, ended) => {
      // A command is being applied. Watchers run when that is done.
      queueMicrotask(() => this.#wake(seen, ended));
    });
    this.#endBy(watched.signal, cancel);
    if (!this.#isChecked && watched.after > watched.machine.revision) void this.#check(watched);
  }

  /**
   * The watcher is ahead of this member. Either the member lags, or the cluster was restored from a
   * backup: then the watcher has seen changes that are gone, and would skip the next ones.
   */
  async #check({ after, readRevision }: WatchStart<V>): Promise<void> {
    this.#isChecked = true;
    while (!this.#isOver) {
      try {
        const revision = await readRevision();
        if (revision < after) this.#fail(restored(after, revision));
        return;
      } catch (error) {
        // These two errors come after a delay, so checking again is no busy loop. After others, the
        // next wait checks again.
        const { code } = error as CoxswainError;
        this.#isChecked = code === 'ERR_NO_LEADER' || code === 'ERR_TIMEOUT';
        if (!this.#isChecked) return;
      }
    }
  }

  /** Rejects the call of `next` that waits, or else the next one. */
  #fail(error: CoxswainError): void {
    if (this.#pending.length > 0) return this.#end(error);
    this.#start = undefined;
    this.#begin = () => {
      throw error;
    };
  }

  /**
   * Sets the function that cancels the current wait. The signal also cancels it, and has a listener
   * only during a wait.
   */
  #endBy(signal: AbortSignal | undefined, cancel: () => void): void {
    this.#cancel = cancel;
    if (signal === undefined) return;
    const leave = whenAborted(signal, () => this.#end());
    this.#cancel = () => {
      leave();
      cancel();
    };
  }

  #wake(seen: number, ended: Ended | undefined): void {
    if (this.#isOver) return;
    this.#stopWaiting();
    if (ended !== undefined) return this.#end(ended.fault);
    // After initial events from another member, this machine may be behind `#seen`.
    this.#isFurther = seen > this.#seen;
    // Changes may have been removed meanwhile, but none of a watched key.
    this.#seen = Math.max(seen, this.#seen);
    this.#answer();
  }

  #readPresent(present: AsyncGenerator<KvEvent<V>, void, undefined>): void {
    let isRead = false;
    this.#endBy(this.#start?.signal, () => {
      if (!isRead) void present.return();
    });
    present.next().then(
      (result) => {
        if (this.#isOver) return;
        isRead = true;
        this.#stopWaiting();
        if (result.done === true) {
          this.#start = this.#start && { ...this.#start, present: undefined };
        } else {
          this.#seen = result.value.revision;
          this.#pending.shift()?.(result);
        }
        this.#answer();
      },
      (error) => this.#end(error),
    );
  }

  #stopWaiting(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  /** Ends the watch, and settles all pending calls. With an error, the first one rejects. */
  #end(error?: unknown): void {
    this.#isOver = true;
    this.#stopWaiting();
    const asked = this.#pending;
    this.#pending = [];
    if (error !== undefined) asked.shift()?.(Promise.reject(error));
    for (const answer of asked) answer({ done: true, value: undefined });
  }
}

function restored(after: number, revision: number): CoxswainError {
  const message =
    `watch: after is revision ${after}, but the keys are only at revision ${revision}. They were ` +
    'probably restored from a backup: read them again, with sendInitialEvents';
  return new CoxswainError('ERR_COMPACTED', message, { outcome: 'not-applied' });
}
