// Makes processes wait in line where their transactions conflict.
//
// The problem: of several processes that want one key, the one closest to the leader always commits
// first, and the others starve. Backoff does not help, because the winner never sees a conflict.
//
// The rule: a process that keeps losing acquires the lock `<namespace>/.transactions`, and names
// its keys in the lock's description. Every transaction looks at that lock while it reads. If the
// holder names a key that the transaction writes, it waits for the lock as well. Locks are granted
// in order, and a holder runs a few transactions before it passes the lock on.
//
// The lock is advisory. Only the conditions of a commit make a transaction correct, so a lock that
// is lost, late or refused costs nothing but fairness.

import type { Cancel, Clock, Logger, WaitOptions } from '../../../contracts/index.ts';
import { whenAborted } from '../../../host/index.ts';
import type { KvProposer } from '../../../kv/index.ts';
import { textStart } from '../../../lib/clip.ts';
import type { HeldLock, Locks } from '../../../services/index.ts';

export interface ContentionParts {
  readonly locks: Locks;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The right of one transaction to run while its process holds the lock. */
export interface Pass {
  /** True if other processes give way on this key. */
  covers(namespace: string, key: string): boolean;
  /** Resolves when the next transaction may run. It never rejects, and may be called again. */
  leave(): Promise<void>;
}

interface PassWaiter {
  readonly keys: readonly string[];
  readonly admit: (pass: Pass | undefined) => void;
}

interface LockHold {
  readonly lock: HeldLock;
  readonly about: string;
  readonly cancelLimit: Cancel;
  /** The number of further transactions that may run. */
  room: number;
  running: number;
  released?: Promise<void>;
}

/** A transaction or a process holds keys for at most this time, so a slow one stops nobody. */
export const MAX_HOLD_MS = 2000;
/** A process that dies with the lock delays the others for this long. */
export const LOCK_TTL_MS = 2000;
/** Acquiring and releasing take two log entries, which this many transactions share. */
const TRANSACTIONS_PER_HOLD = 8;
const MAX_ABOUT_BYTES = 768;
const MAX_SHOWN_KEY = 100;

/**
 * Resolves with a test for the keys that the holder of the lock has named. It never rejects.
 * `heldToken` is set while this process holds the lock.
 */
export async function readContested(
  proposer: KvProposer,
  namespace: string,
  heldToken: number | undefined,
  wait: WaitOptions,
): Promise<(key: string) => boolean> {
  try {
    const query = { type: 'lock', lock: lockOf(namespace) } as const;
    const { lock } = await proposer.read(query, { ...wait, consistency: 'local' });
    const { about, token } = lock?.holders[0] ?? {};
    // Otherwise a process that is left alone would wait for itself, and acquire the lock for ever.
    if (token === heldToken && lock?.waiting === 0) return () => false;
    return (key) => about?.includes(quoted(key)) === true;
  } catch {
    // The read of the key reports an outage or a missing right.
    return () => false;
  }
}

/** The lock of one namespace, as this process uses it. */
export class ContentionLock {
  readonly #namespace: string;
  readonly #parts: ContentionParts;
  readonly #onIdle: () => void;
  readonly #waiters = new Set<PassWaiter>();
  #acquiring: AbortController | undefined;
  #holding: LockHold | undefined;

  /** `onIdle` is called when the lock is neither held nor wanted. */
  constructor(namespace: string, parts: ContentionParts, onIdle: () => void) {
    this.#namespace = namespace;
    this.#parts = parts;
    this.#onIdle = onIdle;
  }

  /** The fencing token, until the lock has been released. */
  get token(): number | undefined {
    return this.#holding?.lock.token;
  }

  /** Returns a pass if this process holds the lock, and may admit another transaction. */
  tryEnter(): Pass | undefined {
    const holding = this.#holding;
    if (holding === undefined || holding.room <= 0 || this.#waiters.size > 0) return undefined;
    return this.#admit(holding);
  }

  /**
   * Waits for the next hold. Resolves with undefined if the lock is refused, or `signal` aborts.
   */
  enter(keys: readonly string[], signal: AbortSignal): Promise<Pass | undefined> {
    return new Promise((resolve) => {
      let stopListening: Cancel | undefined;
      const admit = (pass: Pass | undefined) => {
        stopListening?.();
        this.#waiters.delete(waiter);
        resolve(pass);
      };
      const waiter = { keys, admit };
      this.#waiters.add(waiter);
      stopListening = whenAborted(signal, () => {
        admit(undefined);
        if (this.#waiters.size === 0) this.#acquiring?.abort();
      });
      this.#advance();
    });
  }

  #advance(): void {
    if (this.#holding !== undefined || this.#acquiring !== undefined) return;
    if (this.#waiters.size === 0) this.#onIdle();
    else void this.#acquire();
  }

  async #acquire(): Promise<void> {
    const { clock, locks, logger } = this.#parts;
    const name = lockOf(this.#namespace);
    const about = describe([...this.#waiters].flatMap(({ keys }) => keys));
    this.#acquiring = new AbortController();
    const { signal } = this.#acquiring;
    try {
      const lock = await locks.acquire(name, { about, signal });
      const cancelLimit = clock.after(MAX_HOLD_MS, () => void this.#release(holding));
      const holding: LockHold = {
        lock,
        about,
        cancelLimit,
        room: TRANSACTIONS_PER_HOLD,
        running: 0,
      };
      this.#holding = holding;
      for (const waiter of this.#waiters) waiter.admit(this.#admit(holding));
      if (holding.running === 0) void this.#release(holding);
    } catch (err) {
      // After an abort, only those wait who have come since.
      if (!signal.aborted) {
        logger.debug({ err, lock: name }, 'transactions go on without their contention lock');
        for (const waiter of this.#waiters) waiter.admit(undefined);
      }
    }
    this.#acquiring = undefined;
    this.#advance();
  }

  #admit(holding: LockHold): Pass {
    holding.room--;
    holding.running++;
    let left: Promise<void> | undefined;
    return {
      covers: (namespace, key) =>
        holding.released === undefined &&
        namespace === this.#namespace &&
        holding.about.includes(quoted(key)),
      leave: () => {
        left ??= this.#leave(holding);
        return left;
      },
    };
  }

  async #leave(holding: LockHold): Promise<void> {
    if (--holding.running > 0) return;
    if (holding.room <= 0 || this.#waiters.size > 0) return this.#release(holding);
    // The next transaction on these keys enters within this turn of the event loop, if there is
    // one.
    this.#parts.clock.soon(() => {
      if (holding.running === 0) void this.#release(holding);
    });
  }

  #release(holding: LockHold): Promise<void> {
    holding.room = 0;
    holding.cancelLimit();
    holding.released ??= holding.lock.release().then(() => {
      this.#holding = undefined;
      this.#advance();
    });
    return holding.released;
  }
}

/** Tokens have the same rights on this lock as on the keys of the namespace. */
function lockOf(namespace: string): string {
  return `${namespace}/.transactions`;
}

function quoted(key: string): string {
  return JSON.stringify(textStart(key, MAX_SHOWN_KEY));
}

/** Names as many of the keys as fit, in their order. */
function describe(keys: readonly string[]): string {
  let about = 'transactions on';
  for (const key of new Set(keys)) {
    const longer = `${about} ${quoted(key)}`;
    if (Buffer.byteLength(longer) > MAX_ABOUT_BYTES) break;
    about = longer;
  }
  return about;
}
