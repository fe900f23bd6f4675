// A call that waits for one answer. It settles once: with the answer or an error, when its signal
// is aborted, or when its time runs out.

import type { Cancel } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import { whenAborted } from '../../host/index.ts';
import type { Expiring } from './deadlines.ts';

export interface CallInit<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: unknown) => void;
  readonly signal: AbortSignal | undefined;
}

/** Why the caller stopped waiting. */
export type GivenUp = 'ERR_ABORTED' | 'ERR_TIMEOUT';

export abstract class PendingCall<T> implements Expiring {
  readonly #resolve: (value: T) => void;
  readonly #reject: (error: unknown) => void;
  readonly #stopListening: Cancel | undefined;
  dueMs: number = Number.POSITIVE_INFINITY;
  #settled = false;

  constructor({ reject, resolve, signal }: CallInit<T>) {
    this.#resolve = resolve;
    this.#reject = reject;
    // The node has refused the call already if the signal was aborted before.
    if (signal === undefined || signal.aborted) return;
    const abort = () => this.fail(this.errorOf('ERR_ABORTED', signal.reason));
    this.#stopListening = whenAborted(signal, abort);
  }

  get settled(): boolean {
    return this.#settled;
  }

  resolve(value: T): void {
    if (this.#settled) return;
    this.#settle();
    this.#resolve(value);
  }

  fail(error: unknown): void {
    if (this.#settled) return;
    this.#settle();
    this.#reject(error);
  }

  expire(): void {
    this.fail(this.errorOf('ERR_TIMEOUT'));
  }

  /** `cause` is the reason of an aborted signal. */
  protected abstract errorOf(code: GivenUp, cause?: unknown): CoxswainError;

  /** Called once, just before the promise of the caller settles. */
  protected onSettled(): void {}

  #settle(): void {
    this.#settled = true;
    this.#stopListening?.();
    this.onSettled();
  }
}
