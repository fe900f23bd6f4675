// A call that waits for one answer. It settles once: with the answer or an error, when its signal
// is aborted, or when its time runs out.
import type { CoxswainError } from '../../errors.ts';
import type { Expiring } from './deadlines.ts';

export interface CallInit<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: unknown) => void;
  readonly signal: AbortSignal | undefined;
}

/** Why the caller stopped waiting. */
export type GivenUp = 'ERR_ABORTED' | 'ERR_TIMEOUT';

export abstract class Call<T> implements Expiring {
  readonly #resolve: (value: T) => void;
  readonly #reject: (error: unknown) => void;
  readonly #signal: AbortSignal | undefined;
  readonly #abort: (() => void) | undefined;
  dueMs: number = Number.POSITIVE_INFINITY;
  #settled = false;

  constructor({ reject, resolve, signal }: CallInit<T>) {
    this.#resolve = resolve;
    this.#reject = reject;
    this.#signal = signal;
    if (signal === undefined) return;
    this.#abort = () => this.fail(this.errorOf('ERR_ABORTED', signal.reason));
    signal.addEventListener('abort', this.#abort, { once: true });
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
    if (this.#abort !== undefined) this.#signal?.removeEventListener('abort', this.#abort);
    this.onSettled();
  }
}
