// One call, from the moment when it is made until it settles. It may be sent many times, and keeps
// track of whether any of those attempts may have been applied.
import type { Cancel, Clock } from '../contracts/index.ts';
import { CoxswainError, type ErrorCode } from '../errors.ts';
import { whenAborted } from '../host/index.ts';
import { COMMAND } from '../http/protocol/index.ts';
import type { ClientSession } from './client-session.ts';
import type { RefusalCount } from './refusal-count.ts';

export const NO_GAP: readonly number[] = [];
const EARLIER = '; before that, a member answered: ';

export class RemoteCall {
  readonly kind: number;
  readonly body: Uint8Array;
  readonly timeoutMs: number;
  readonly dueMs: number;
  readonly promise: Promise<unknown>;
  session: ClientSession | undefined;
  sequence = 0;
  /** Its place among the calls of its batcher. */
  ordinal = 0;
  /** The sequence numbers whose fences go before it in this attempt. */
  gap: readonly number[] = NO_GAP;
  attempts = 0;
  /** The refusals of the whole request, for example of its token. */
  refusals: RefusalCount | undefined;
  /** True if the command has the id of a lease, which means nothing in another cluster. */
  namesLease = false;
  isSent = false;
  isSettled = false;
  /** True once an attempt has ended without a promise that it was not applied. */
  mayBeApplied = false;
  /** Why the last attempt failed. */
  failure: CoxswainError | undefined;
  /** Set while the latest answer from any member is that it knows no leader. */
  #leaderless: CoxswainError | undefined;
  #resolve: (value: unknown) => void = noop;
  #reject: (error: unknown) => void = noop;
  readonly #cancelTimer: Cancel;
  readonly #leave: Cancel;

  /** `signal` must not be aborted yet. */
  constructor(
    clock: Clock,
    kind: number,
    body: Uint8Array,
    timeoutMs: number,
    signal?: AbortSignal,
  ) {
    this.kind = kind;
    this.body = body;
    this.timeoutMs = timeoutMs;
    this.dueMs = clock.now() + timeoutMs;
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#cancelTimer = clock.after(timeoutMs, () => this.giveUp());
    this.#leave = whenAborted(signal, () => {
      this.fail('ERR_ABORTED', 'the caller stopped waiting', true, signal?.reason);
    });
  }

  resolve(value: unknown): void {
    if (this.#settle()) this.#resolve(value);
  }

  /** Notes why an attempt has failed. */
  attemptFailed(error: CoxswainError): void {
    this.isSent = false;
    this.copyFailed(error);
  }

  /** Notes why one copy of a request has failed, while another may be under way. */
  copyFailed(error: CoxswainError): void {
    this.mayBeApplied ||= error.outcome !== 'not-applied';
    this.noteFailure(error);
  }

  /** Notes why the call is held up, for example because its session could not be opened. */
  noteFailure(error: CoxswainError): void {
    if (error.code !== 'ERR_TRANSPORT') {
      this.#leaderless = error.code === 'ERR_NO_LEADER' ? error : undefined;
    }
    this.failure = withEarlierAnswer(error, this.#leaderless?.message);
  }

  /** Rejects with an error like this one, whose outcome covers all attempts. */
  failWith({ cause, code, message, retryable }: CoxswainError): void {
    this.fail(code, message, retryable, cause);
  }

  fail(code: ErrorCode, message: string, retryable: boolean, cause?: unknown): void {
    if (!this.#settle()) return;
    const isUnknown = this.kind === COMMAND && (this.mayBeApplied || this.isSent);
    const outcome = isUnknown ? 'unknown' : 'not-applied';
    this.#reject(new CoxswainError(code, message, { outcome, retryable, cause }));
  }

  /** Rejects because the time is over. */
  giveUp(): void {
    const { failure } = this;
    const isUnknown = this.kind === COMMAND && (this.mayBeApplied || this.isSent);
    const isTelling = failure?.code === 'ERR_NO_LEADER' || failure?.code === 'ERR_ACCESS_DENIED';
    if (isTelling && !isUnknown) return this.failWith(failure);
    const why = failure === undefined ? '' : `; the last attempt: ${failure.message}`;
    this.fail('ERR_TIMEOUT', `no result in time${why}`, true, failure);
  }

  #settle(): boolean {
    if (this.isSettled) return false;
    this.isSettled = true;
    this.#cancelTimer();
    this.#leave();
    this.session?.settle(this.sequence);
    return true;
  }
}

/** Without a majority, the last attempt usually goes to a member that is down. */
export function withEarlierAnswer(error: CoxswainError, answer: string | undefined): CoxswainError {
  if (answer === undefined || answer === error.message || error.message.includes(EARLIER))
    return error;
  const { cause, code, outcome, retryable } = error;
  const message = error.message + EARLIER + answer;
  return new CoxswainError(code, message, { ...(outcome && { outcome }), retryable, cause });
}

function noop(): void {}
