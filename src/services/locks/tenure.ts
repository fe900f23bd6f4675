// The locks of one call, from when all of them are acquired until they are released.
import type { Cancel, Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { whenAborted } from '../../host/index.ts';
import type { Hold } from './hold.ts';

export class Tenure {
  readonly holds: readonly Hold[];
  readonly #callers: AbortSignal | undefined;
  readonly #cancels: Cancel[] = [];
  /** Created when the holder first reads the signal. */
  #controller: AbortController | undefined;
  #hasSeenZero = false;
  #firstLost: Hold | undefined;
  #cancelLimit: Cancel | undefined;
  #released: Promise<void> | undefined;

  /** `callers` is the caller's signal, which also makes the holder stop. */
  constructor(holds: readonly Hold[], callers?: AbortSignal) {
    this.holds = holds;
    this.#callers = callers;
  }

  get isReleased(): boolean {
    return this.#released !== undefined;
  }

  /** True while every lock is guaranteed to be held. */
  get isHeld(): boolean {
    return this.#leftMs() > 0;
  }

  /** True if the holder may have seen that it must stop, so its work may be incomplete. */
  get wasSignalled(): boolean {
    return this.#hasSeenZero || this.#controller?.signal.aborted === true;
  }

  /** True if no other process can have held the locks so far, and the work was not cut short. */
  get isIntact(): boolean {
    if (this.#released !== undefined) return false;
    return this.holds.every(({ holding, isClosed }) => {
      return holding.remainingMs() > 0 || (isClosed && !this.wasSignalled && holding.leaseMs() > 0);
    });
  }

  /** For the holder: see `HeldLock.signal`. */
  signal(): AbortSignal {
    if (this.#controller !== undefined) return this.#controller.signal;
    const controller = new AbortController();
    this.#controller = controller;
    this.attend();
    for (const signal of [this.#callers, ...this.holds.map(({ holding }) => holding.signal)]) {
      const cancel = whenAborted(signal, () => controller.abort(signal?.reason));
      if (this.#released === undefined) this.#cancels.push(cancel);
      else cancel();
    }
    return controller.signal;
  }

  /** For the holder: see `HeldLock.remainingMs`. */
  remainingMs(): number {
    const leftMs = this.#leftMs();
    this.#hasSeenZero ||= leftMs === 0;
    return leftMs;
  }

  /** Makes a closing member wait for the release. */
  attend(): void {
    for (const hold of this.holds) hold.isAttended = true;
  }

  /** Abandons all locks once one of them is lost, so that hung work keeps none. */
  loseTogether(): void {
    for (const hold of this.holds) {
      const abandonAll = () => {
        // A closing member abandons each lock itself, and waits for its release.
        if (hold.isClosed) return;
        this.#firstLost ??= hold;
        for (const other of this.holds) other.abandon(hold.holding.signal.reason.message);
      };
      this.#cancels.push(whenAborted(hold.holding.signal, abandonAll));
    }
  }

  /** Abandons the locks after `maxHoldMs`. Returns a function that lifts the limit. */
  limit(clock: Clock, maxHoldMs: number | undefined): Cancel {
    if (maxHoldMs === undefined) return () => undefined;
    this.#cancelLimit = clock.after(maxHoldMs, () => {
      for (const hold of this.holds) {
        hold.abandon(`the lock '${hold.name}' was held for longer than maxHoldMs, ${maxHoldMs} ms`);
      }
    });
    return this.#cancelLimit;
  }

  /** The error for a lock that was lost before `what` happened. */
  lostError(what: string, cause?: unknown): CoxswainError {
    const ended = this.holds.find(({ holding }) => holding.remainingMs() === 0);
    const hold = this.#firstLost ?? ended ?? this.holds[0];
    const lost = hold?.holding.lost;
    const message = `the lock '${hold?.name}' was lost before ${what}`;
    const text = lost === undefined ? message : `${message}: ${lost.message}`;
    return new CoxswainError('ERR_LEASE_LOST', text, { cause: cause ?? lost });
  }

  /** It never rejects. */
  release(): Promise<void> {
    if (this.#released !== undefined) return this.#released;
    this.#cancelLimit?.();
    for (const cancel of this.#cancels) cancel();
    this.#released = Promise.all(this.holds.map((hold) => hold.release())).then(() => undefined);
    return this.#released;
  }

  #leftMs(): number {
    if (this.#released !== undefined) return 0;
    return Math.min(...this.holds.map(({ holding }) => holding.remainingMs()));
  }
}
