// A call that waits until the cluster is as it has asked for. It is checked at the end of each
// turn.
import { CoxswainError, type ErrorCode } from '../../errors.ts';
import { endingOf } from '../observe/endings.ts';
import { type GivenUp, PendingCall } from '../requests/call.ts';

export abstract class PendingOperation<T> extends PendingCall<T> {
  /** Settles the call if it need not wait any longer. */
  abstract check(): void;

  /** Says how far the operation has come, for the error of a caller that stops waiting. */
  protected abstract describe(): { readonly text: string; readonly index: number };

  protected override errorOf(code: GivenUp): CoxswainError {
    const why = code === 'ERR_TIMEOUT' ? 'not done in time' : 'the caller stopped waiting';
    return this.#error(code, why, true);
  }

  /** The node has ended. */
  end(error: CoxswainError): void {
    const { message, retryable } = endingOf(error, this.describe().index > 0);
    this.fail(this.#error(error.code, message, retryable));
  }

  #error(code: ErrorCode, why: string, retryable: boolean): CoxswainError {
    const { index, text } = this.describe();
    return new CoxswainError(code, `${why}: ${text}`, {
      outcome: index > 0 ? 'unknown' : 'not-applied',
      retryable,
      ...(index > 0 ? { index } : {}),
    });
  }
}
