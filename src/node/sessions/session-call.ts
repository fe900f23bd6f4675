// One call in a session. The same entry is proposed again until there is an answer, time runs out,
// or an error is final. The session table makes sure that repeats are not applied again.
import type { Proposed } from '../../contracts/index.ts';
import { CoxswainError, type ErrorCode, type Outcome } from '../../errors.ts';
import type { Body, ForwardedKind } from '../../formats/index.ts';
import { MAX_TIMER_MS } from '../../lib/check-arguments.ts';
import { isOutOfOrder } from '../../lib/error-helpers.ts';
import type { RaftOptions } from '../../raft/index.ts';
import { isResultLost, isResultPurged } from '../machine/session-applier.ts';
import { endingOf } from '../observe/endings.ts';
import { type CallInit, type GivenUp, PendingCall } from '../requests/call.ts';
import type { Expiring } from '../requests/deadlines.ts';
import { type Requests, StuckRefusal, type Wait } from '../requests/requests.ts';
import type { LocalTicket } from '../requests/ticket.ts';

export interface SessionCallParts {
  readonly requests: Pick<
    Requests<never, never>,
    'enqueue' | 'knowsLeader' | 'later' | 'now' | 'trouble'
  >;
  /**
   * The first attempt may take the longest election timeout; after one that took so long the next
   * may take twice that. Between a refusal and the next attempt a heartbeat passes.
   */
  readonly state: { readonly options: Pick<RaftOptions, 'electionMaxMs' | 'heartbeatMs'> };
  readonly options: { readonly stateMachine?: { readonly lastApplied?: unknown } };
}

export interface SessionEntry {
  readonly kind: ForwardedKind;
  readonly body: Body;
}

/** The entry that a call needs in the log, and what to do with the answer. */
export interface SessionQuestion<T> {
  readonly entry: SessionEntry;
  /** Sequence of the command that the entry is about, if any. */
  readonly sequence: number | undefined;
  readonly read: (answer: Proposed<unknown>) => T;
  /** Called once. `isKnown`: it is certain whether the command was applied. */
  readonly onEnd: (isKnown: boolean) => void;
  /**
   * True for a client in another process. It keeps track of the other attempts at a command, and
   * waits for a session while the table is full.
   */
  readonly isRelayed?: true | undefined;
}

/** Implemented by `SessionRequests`. */
export interface SessionCaller {
  call<T>(what: SessionQuestion<T>, wait: Wait): Promise<T>;
}

export class SessionCall<T> extends PendingCall<T> {
  readonly #question: SessionQuestion<T>;
  readonly #parts: SessionCallParts;
  #ticket: LocalTicket<unknown> | undefined;
  #attemptMs: number;
  /** True while no attempt can have left an entry that may still be applied. */
  #isSure: boolean;
  #isAnswered = false;
  /** The end of a timeout's message, once the session table has refused an attempt. */
  #fullTable = '';
  /** The metrics count an attempt that is still under way as failed with this error. */
  #failure: unknown;

  constructor(init: CallInit<T>, question: SessionQuestion<T>, parts: SessionCallParts) {
    super(init);
    this.#question = question;
    this.#parts = parts;
    this.#attemptMs = parts.state.options.electionMaxMs;
    // A fence asks about a command that was sent before.
    this.#isSure = question.entry.kind !== 'fence';
  }

  attempt(): void {
    if (this.settled) return;
    const init = {
      resolve: (answer: Proposed<unknown>) => this.#answered(answer),
      reject: (error: unknown) => this.#refused(error),
      signal: undefined,
    };
    try {
      this.#ticket = this.#parts.requests.enqueue(this.#question.entry, init, this.#attemptMs);
    } catch (error) {
      this.#refused(error);
    }
  }

  /** The node has ended: there will be no answer. */
  end(error: CoxswainError): void {
    const { message, retryable } = endingOf(error, this.#outcome() === 'unknown');
    this.fail(this.#error(error.code, message, { retryable }));
  }

  override fail(error: unknown): void {
    if (!this.settled) this.#failure = error;
    super.fail(error);
  }

  protected override errorOf(code: GivenUp, cause?: unknown): CoxswainError {
    if (code === 'ERR_ABORTED') return this.#error(code, 'the caller stopped waiting', { cause });
    const { requests } = this.#parts;
    const { trouble } = requests;
    if (this.#outcome() === 'unknown' || requests.knowsLeader()) {
      return this.#error(code, `no answer in time${this.#fullTable}${trouble}`);
    }
    return this.#error('ERR_NO_LEADER', `no leader was known in time${trouble}`);
  }

  protected override onSettled(): void {
    this.#question.onEnd(this.#isAnswered || this.#outcome() === 'not-applied');
    const ticket = this.#ticket;
    this.#ticket = undefined;
    // If the entry still waits in a queue, it must not enter the log any more.
    ticket?.fail(this.#failure);
  }

  #answered(answer: Proposed<unknown>): void {
    if (this.settled) return;
    this.#ticket = undefined;
    try {
      const value = this.#question.read(answer);
      this.#isAnswered = true;
      this.resolve(value);
    } catch (cause) {
      this.#isSure = false;
      const message = `applied by index ${answer.index}, but its result cannot be decoded`;
      const details = { cause, index: answer.index, retryable: false };
      this.fail(this.#error('ERR_COMMAND_ENCODING', message, details));
    }
  }

  #refused(cause: unknown): void {
    if (this.settled) return;
    this.#ticket = undefined;
    const known = cause instanceof CoxswainError ? cause : undefined;
    // An entry in an expired session is not applied. The client knows about earlier ones.
    const isRuledOut = this.#question.isRelayed === true && known?.code === 'ERR_SESSION_EXPIRED';
    if (known?.outcome !== 'not-applied' && !isRuledOut) this.#isSure = false;
    if (known === undefined) return this.fail(cause);
    const { code, index, message, retryable } = known;
    const keepsItsState = this.#parts.options.stateMachine?.lastApplied !== undefined;
    if ((isResultLost(known) && keepsItsState) || isResultPurged(known)) {
      this.#isAnswered = true;
      return this.fail(this.#error('ERR_RESULT_LOST', message, { index, retryable: false }));
    }
    // A session does not retry these, because that would hide the message. The caller may.
    const isTransient = code === 'ERR_QUOTA_EXCEEDED' || code === 'ERR_VERSION_UNSUPPORTED';
    if (isTransient || known instanceof StuckRefusal) {
      return this.fail(this.#error(code, message, { cause }));
    }
    // A refusal by the log itself (it has an index) means that all sessions are in use. A full disk
    // needs people.
    const isTableFull = code === 'ERR_QUEUE_FULL' && index !== undefined;
    if (isTableFull) this.#fullTable = `; ${message}`;
    const isKnown = code === 'ERR_DISK_FULL' || (isTableFull && this.#question.isRelayed !== true);
    // Only the client knows what has become of the earlier command.
    const isFinal = !retryable || isKnown || isOutOfOrder(known) || this.#isLastRefusal(code);
    if (isFinal) return this.fail(this.#error(code, message, { cause, index, retryable }));
    if (code === 'ERR_TIMEOUT' || code === 'ERR_NO_LEADER') {
      this.#attemptMs = Math.min(2 * this.#attemptMs, MAX_TIMER_MS);
      return this.attempt();
    }
    // This comes once for each leader, and the next attempt waits in the queue for a new one.
    if (code === 'ERR_LEADERSHIP_LOST') return this.attempt();
    const { requests, state } = this.#parts;
    requests.later(new Pause(this), state.options.heartbeatMs);
  }

  /** A timeout would hide why the leader refuses, and might find an attempt under way. */
  #isLastRefusal(code: ErrorCode): boolean {
    const { requests, state } = this.#parts;
    return code === 'ERR_DIVERGED' && requests.now() + 2 * state.options.heartbeatMs >= this.dueMs;
  }

  #outcome(): Outcome {
    if (this.#isAnswered) return 'applied';
    const isOut = this.#ticket !== undefined && this.#ticket.place !== 'queued';
    return this.#isSure && !isOut ? 'not-applied' : 'unknown';
  }

  #error(
    code: ErrorCode,
    why: string,
    more: { cause?: unknown; index?: number | undefined; retryable?: boolean } = {},
  ): CoxswainError {
    const outcome = this.#outcome();
    const { cause, index, retryable = true } = more;
    return new CoxswainError(code, why, {
      outcome,
      retryable,
      cause,
      sequence: this.#question.sequence,
      ...(index === undefined ? {} : { index }),
    });
  }
}

/** The time between two attempts. */
class Pause implements Expiring {
  readonly #call: { readonly settled: boolean; attempt(): void };
  dueMs: number = Number.POSITIVE_INFINITY;

  constructor(call: { readonly settled: boolean; attempt(): void }) {
    this.#call = call;
  }

  get settled(): boolean {
    return this.#call.settled;
  }

  expire(): void {
    this.#call.attempt();
  }
}
