// Calls that wait for a condition of this node. They are checked at the end of each turn.
import { CoxswainError } from '../../errors.ts';
import type { Reach } from '../observe/reach.ts';
import { type CallInit, type GivenUp, PendingCall } from './call.ts';

export interface WaiterInit<T> extends CallInit<T> {
  /** Returns undefined while the condition does not hold. */
  readonly look: () => T | undefined;
  /** Says in the error of a call that waited in vain what is wrong here. */
  readonly reach?: Pick<Reach, 'trouble'>;
}

export class Waiter<T> extends PendingCall<T> {
  readonly #look: () => T | undefined;
  readonly #reach: Pick<Reach, 'trouble'> | undefined;

  constructor(init: WaiterInit<T>) {
    super(init);
    this.#look = init.look;
    this.#reach = init.reach;
  }

  /** True when the call is settled. */
  check(): boolean {
    const value = this.settled ? undefined : this.#look();
    if (value !== undefined) this.resolve(value);
    return this.settled;
  }

  protected override errorOf(code: GivenUp): CoxswainError {
    const why = code === 'ERR_TIMEOUT' ? 'not reached in time' : 'the caller stopped waiting';
    return new CoxswainError(code, `${why}${this.#reach?.trouble ?? ''}`, {
      outcome: 'not-applied',
      retryable: true,
    });
  }
}

/** The waiters of one node. */
export class Waiters {
  #waiters: { check(): boolean; fail(error: CoxswainError): void }[] = [];

  add<T>(waiter: Waiter<T>): void {
    if (!waiter.check()) this.#waiters.push(waiter);
  }

  check(): void {
    if (this.#waiters.length === 0) return;
    this.#waiters = this.#waiters.filter((waiter) => !waiter.check());
  }

  failAll(error: CoxswainError): void {
    for (const waiter of this.#waiters) waiter.fail(error);
    this.#waiters = [];
  }
}
