// Decides when a transaction has to wait for others: in its process, and then across processes.
import type { Cancel, Clock } from '../../../contracts/index.ts';
import { untilClosing } from '../../../host/index.ts';
import type { KeyName } from '../../../kv/index.ts';
import { ContentionLock, type ContentionParts, MAX_HOLD_MS, type Pass } from './contention-lock.ts';
import { KeyQueue, type QueuePlace } from './key-queue.ts';
import { nameOf } from './snapshot-reads.ts';

/** The keys of an attempt. */
export interface AttemptKeys {
  readonly reads: readonly KeyName[];
  readonly writes: readonly KeyName[];
}

/** The queues that all transactions of one process share. */
export class Queues {
  readonly keys: KeyQueue = new KeyQueue();
  readonly clock: Clock;
  readonly #parts: ContentionParts;
  /** By namespace, while the lock is held or wanted. */
  readonly #locks = new Map<string, ContentionLock>();

  constructor(parts: ContentionParts) {
    this.#parts = parts;
    this.clock = parts.clock;
  }

  tokenOf(namespace: string): number | undefined {
    return this.#locks.get(namespace)?.token;
  }

  tryEnter(namespace: string): Pass | undefined {
    return this.#locks.get(namespace)?.tryEnter();
  }

  enter(
    namespace: string,
    keys: readonly string[],
    signal: AbortSignal,
  ): Promise<Pass | undefined> {
    const lock =
      this.#locks.get(namespace) ??
      new ContentionLock(namespace, this.#parts, () => this.#locks.delete(namespace));
    this.#locks.set(namespace, lock);
    return lock.enter(keys, signal);
  }
}

/**
 * The right of one transaction to go ahead on its keys, which it keeps over its attempts. It takes
 * its place in the process first, so a process that holds a contention lock never waits for itself.
 * The methods that wait reject with the reason of `signal`.
 */
export class KeyReservation {
  readonly #queues: Queues;
  readonly #signal: AbortSignal;
  #local: QueuePlace | undefined;
  #names: ReadonlySet<string> = new Set();
  #pass: Pass | undefined;
  #isRefused = false;

  constructor(queues: Queues, signal: AbortSignal) {
    this.#queues = queues;
    this.#signal = signal;
  }

  /**
   * Is called before a commit. `contested` is a written key that another process has claimed.
   * Returns undefined if the commit may be sent. Otherwise the reads will be outdated, so the
   * function has to run again when the promise has resolved.
   */
  beforeCommit(keys: AttemptKeys, contested: KeyName | undefined): Promise<void> | undefined {
    const waiting = this.#local === undefined ? this.#join(keys) : undefined;
    if (waiting !== undefined) return waiting;
    if (contested === undefined || this.#pass !== undefined || this.#isRefused) return undefined;
    this.#pass = this.#queues.tryEnter(contested.namespace);
    return this.#pass === undefined ? this.#enter(keys, contested) : undefined;
  }

  /** Is called after a conflict on `lost`. With `isStarving`, it asks others to give way. */
  async afterConflict(keys: AttemptKeys, lost: KeyName, isStarving: boolean): Promise<void> {
    if (!this.#names.has(nameOf(lost))) {
      await this.end();
      await this.#join(keys);
    }
    if (!isStarving || this.#isRefused || this.#pass?.covers(lost.namespace, lost.key)) return;
    const pass = this.#pass;
    this.#pass = undefined;
    // It enters first, so that the lock is not kept for other transactions of this process.
    const entering = this.#enter(keys, lost);
    void pass?.leave();
    await entering;
  }

  /** Ends the reservation if the function takes too long. Call the result after the function. */
  limit(): Cancel | undefined {
    return this.#local && this.#queues.clock.after(MAX_HOLD_MS, () => void this.end());
  }

  /** It never rejects. */
  async end(): Promise<void> {
    const local = this.#local;
    const pass = this.#pass;
    this.#local = undefined;
    this.#pass = undefined;
    this.#names = new Set();
    // The next transaction must not take the lock of this process for that of another one.
    if (pass !== undefined) await pass.leave();
    local?.end();
  }

  #join({ reads, writes }: AttemptKeys): Promise<void> | undefined {
    const access = { reads: reads.map(nameOf), writes: writes.map(nameOf) };
    this.#local = this.#queues.keys.join(access);
    this.#names = new Set([...access.reads, ...access.writes]);
    const { begins } = this.#local;
    if (begins === undefined) return undefined;
    return untilClosing(this.#signal, () => begins).then(() => {
      for (const { namespace } of writes) this.#pass ??= this.#queues.tryEnter(namespace);
    });
  }

  async #enter({ reads }: AttemptKeys, { key, namespace }: KeyName): Promise<void> {
    const others = reads.filter((each) => each.namespace === namespace).map((each) => each.key);
    this.#pass = await this.#queues.enter(namespace, [key, ...others], this.#signal);
    this.#signal.throwIfAborted();
    this.#isRefused = this.#pass === undefined;
  }
}
