// A session in which a member sends its own commands, so that each is applied exactly once and in
// order, as a worker's is. The node repeats a command while the leader changes. This adds what the
// node leaves to a client: opening the session again, waiting for room in its window, and going
// back to the earliest command when the leader has refused later ones.
import { ClientSession, type NumberedCall, rewind } from '../../client/internal.ts';
import type { Cancel, Clock, Proposed, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError, type ErrorCode } from '../../errors.ts';
import type { Body } from '../../formats/index.ts';
import { pause, pauseCall, whenAborted, withDeadline } from '../../host/index.ts';
import { checkOptions, WAIT } from '../../lib/check-arguments.ts';
import { Deque } from '../../lib/deque.ts';
import { isOutOfOrder } from '../../lib/error-helpers.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import type { ClusterCommand } from '../../machines/hosting/core/commands.ts';
import { isWithheld } from '../../machines/index.ts';
import type { RaftNode } from '../../node/index.ts';

type SessionNode = Pick<RaftNode<ClusterCommand, unknown>, 'relay' | 'status'>;
type SessionResult = Promise<Proposed<unknown>>;

interface Call extends NumberedCall {
  /** It is encoded at the call, so the caller may change its values while this waits. */
  readonly command: Body;
  readonly signal: AbortSignal | undefined;
  readonly dueMs: number;
  sequence: number;
  mayBeApplied: boolean;
  /** Ends its wait in a queue: it is sent, or fails. Undefined while it does not wait. */
  resume: ((how: ClientSession | CoxswainError) => void) | undefined;
}

const MAX_WAITING = 100_000;
const REPEAT_DELAYS = { firstMs: 10, maxMs: 250 };
/** A withheld result keeps the floor down, and later commands may be refused until it has come. */
const REWIND_MS = 5;
const CLOSING_MS = 500;

export class MemberSession {
  readonly #nodeClosed = new AbortController();
  readonly closeSignal: AbortSignal = this.#nodeClosed.signal;
  readonly #node: SessionNode;
  readonly #clock: Clock;
  readonly #defaultMs: number;
  readonly #waiting = new Deque<Call>();
  /** The calls that have to be sent again. They were made before those that wait. */
  readonly #repeats = new Deque<Call>();
  #session: ClientSession | undefined;
  #calls = 0;
  #inFlight = 0;
  #rewind: 'no' | 'due' | 'scheduled' = 'no';
  #isOpening = false;
  /** The latest attempt to open a session. */
  #opening: Promise<void> | undefined;

  constructor(node: SessionNode, clock: Clock, defaultMs: number) {
    this.#node = node;
    this.#clock = clock;
    this.#defaultMs = defaultMs;
  }

  /** Throws for invalid options, and for a command that cannot be encoded or is too long. */
  propose(command: ClusterCommand, options: WaitOptions | undefined): SessionResult {
    if (options !== undefined) checkOptions('propose', options, WAIT);
    const call: Call = {
      command: this.#node.relay.encode(command),
      signal: options?.signal,
      dueMs: this.#clock.now() + (options?.timeoutMs ?? this.#defaultMs),
      ordinal: ++this.#calls,
      session: undefined,
      sequence: 0,
      mayBeApplied: false,
      resume: undefined,
    };
    const session = this.#session;
    if (!this.#hasQueue && session?.hasRoom === true) return this.#send(session, call, options);
    if (this.#waiting.length < MAX_WAITING) return this.#wait(call, this.#waiting);
    throw refusal('ERR_QUEUE_FULL', `${MAX_WAITING} calls wait on this member`);
  }

  /** A session that stays open expires by itself, so this never rejects. */
  async close(): Promise<void> {
    await this.#finishOpening();
    const session = this.#session;
    const { leader, running } = this.#node.status();
    if (session === undefined || !session.isIdle || leader === undefined || !running) return;
    this.#session = undefined;
    await this.#node.relay.close(session.id, { timeoutMs: CLOSING_MS }).catch(() => undefined);
  }

  /** Ends the calls that wait for their next attempt. */
  nodeClosed(): void {
    const details = { outcome: 'not-applied' } as const;
    const error = new CoxswainError('ERR_CLOSED', 'the cluster was closed', details);
    this.#nodeClosed.abort(error);
    for (const call of [...this.#repeats.clear(), ...this.#waiting.clear()]) call.resume?.(error);
  }

  /** Gives the calls that wait for a session the chance that they would have had in an open one. */
  async #finishOpening(): Promise<void> {
    if (!this.#isOpening || this.#node.status().leader === undefined) return;
    const late = () => new Error('no session was opened in time');
    const deadline = { clock: this.#clock, ms: CLOSING_MS, late };
    await withDeadline(deadline, async (signal) => {
      await this.#opening;
      while (this.#inFlight > 0 && !signal.aborted) await pause(this.#clock, REWIND_MS, signal);
    }).catch(() => undefined);
  }

  get #hasQueue(): boolean {
    return this.#waiting.length + this.#repeats.length > 0;
  }

  #send(session: ClientSession, call: Call, options: WaitOptions | undefined): SessionResult {
    if (call.session !== session) {
      call.session = session;
      call.sequence = session.next();
    } else this.#fenceGap(session, call);
    this.#inFlight++;
    return this.#attempt(session, call, options).then(
      (proposed) => {
        this.#inFlight--;
        if (!isWithheld(proposed.result)) return this.#settle(call, proposed);
        if (this.#hasQueue) this.#drain();
        return this.#askAgain(session, call, proposed).then((last) => this.#settle(call, last));
      },
      (error: CoxswainError) => this.#failed(call, error),
    );
  }

  /** If a fence fails, the leader refuses the call behind it, which is then sent again. */
  #fenceGap(session: ClientSession, call: Call): void {
    const { timeoutMs } = this.#waitOf(call);
    for (const sequence of session.gapBefore(call.sequence)) {
      const name = { session: session.id, sequence, floor: session.floor };
      this.#node.relay.fence(name, { timeoutMs }).catch(() => undefined);
    }
  }

  #failed(call: Call, error: CoxswainError): SessionResult {
    this.#inFlight--;
    const isExpired = error.code === 'ERR_SESSION_EXPIRED';
    if (isExpired && this.#session === call.session) this.#session = undefined;
    const outcome = call.mayBeApplied ? 'unknown' : error.outcome;
    if (!isOutOfOrder(error) && !(isExpired && outcome === 'not-applied')) {
      throw this.#settle(call, overAllAttempts(call, error));
    }
    call.mayBeApplied = outcome !== 'not-applied';
    if (this.#rewind === 'no') this.#rewind = 'due';
    return this.#wait(call, this.#repeats);
  }

  #settle<T>(call: Call, value: T): T {
    call.session?.settle(call.sequence);
    if (this.#hasQueue) this.#drain();
    return value;
  }

  #attempt(session: ClientSession, call: Call, options?: WaitOptions): SessionResult {
    try {
      const name = { session: session.id, sequence: call.sequence, floor: session.floor };
      return this.#node.relay.proposeEncoded(name, call.command, options as WaitOptions);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * The leader did not trust its own result, and is handing over. Resolves with that answer if no
   * other leader gives the result in time.
   */
  async #askAgain(session: ClientSession, call: Call, first: Proposed<unknown>): SessionResult {
    for (let attempts = 1; ; attempts++) {
      try {
        await pauseCall(this, this.#clock, retryDelayMs(attempts, REPEAT_DELAYS, 1), call.signal);
        if (this.#clock.now() >= call.dueMs) return first;
        const proposed = await this.#attempt(session, call, this.#waitOf(call));
        if (!isWithheld(proposed.result)) return proposed;
      } catch {
        return first;
      }
    }
  }

  #wait(call: Call, queue: Deque<Call>): SessionResult {
    return new Promise((resolve, reject) => {
      const cancels: Cancel[] = [];
      call.resume = (how) => {
        call.resume = undefined;
        for (const cancel of cancels) cancel();
        if (how instanceof ClientSession) return resolve(this.#send(how, call, this.#waitOf(call)));
        call.session?.settle(call.sequence);
        reject(overAllAttempts(call, how));
      };
      const leftMs = Math.max(0, call.dueMs - this.#clock.now());
      const aborted = () =>
        refusal('ERR_ABORTED', 'the caller stopped waiting', call.signal?.reason);
      cancels.push(this.#clock.after(leftMs, () => call.resume?.(this.#lateError())));
      cancels.push(whenAborted(call.signal, () => call.resume?.(aborted())));
      queue.push(call);
      this.#drain();
    });
  }

  #drain(): void {
    if (this.#rewind !== 'no') return this.#rewindWhenIdle();
    for (;;) {
      const queue = this.#repeats.length > 0 ? this.#repeats : this.#waiting;
      const call = queue.at(0);
      const session = this.#session;
      if (call === undefined) return;
      if (call.resume !== undefined) {
        if (call.mayBeApplied && call.session !== session) call.resume(sessionEnded());
        else if (session === undefined) return this.#beginOpening();
        else if (call.session === session || session.hasRoom) call.resume(session);
        else return;
      }
      queue.shift();
    }
  }

  #rewindWhenIdle(): void {
    if (this.#inFlight > 0 || this.#rewind === 'scheduled') return;
    this.#rewind = 'scheduled';
    this.#clock.after(REWIND_MS, () => {
      this.#rewind = 'no';
      const repeats = this.#repeats.clear().filter(({ resume }) => resume !== undefined);
      for (const call of rewind(repeats)) this.#repeats.push(call);
      this.#drain();
    });
  }

  #beginOpening(): void {
    if (!this.#isOpening) this.#opening = this.#open();
  }

  async #open(): Promise<void> {
    this.#isOpening = true;
    try {
      this.#session = new ClientSession([await this.#node.relay.open({}), '']);
    } catch (thrown) {
      const cause = thrown as CoxswainError;
      const { code, retryable } = cause;
      // Each call has its own timeout.
      if (code !== 'ERR_TIMEOUT' && code !== 'ERR_NO_LEADER') {
        // A doubt about the outcome concerns the session. The calls were never sent.
        const unsent = `the call was not sent, because no session could be opened (${code})`;
        const message = cause.outcome === 'unknown' ? unsent : cause.message;
        const details = { outcome: 'not-applied', retryable, cause } as const;
        const error = new CoxswainError(code, message, details);
        for (const call of [...this.#repeats.clear(), ...this.#waiting.clear()])
          call.resume?.(error);
      }
    }
    this.#isOpening = false;
    this.#drain();
  }

  #waitOf({ dueMs, signal }: Call): WaitOptions {
    return { signal, timeoutMs: Math.max(1, Math.ceil(dueMs - this.#clock.now())) };
  }

  #lateError(): CoxswainError {
    return this.#node.status().leader === undefined
      ? refusal('ERR_NO_LEADER', 'no leader was known in time')
      : refusal('ERR_TIMEOUT', 'the call could not be sent in time');
  }
}

/** The error of the last attempt, with an outcome that covers the earlier ones. */
function overAllAttempts({ mayBeApplied }: Call, error: CoxswainError): CoxswainError {
  if (!mayBeApplied || error.outcome === 'unknown') return error;
  const { cause, code, message, retryable } = error;
  return new CoxswainError(code, message, { outcome: 'unknown', retryable, cause });
}

function sessionEnded(): CoxswainError {
  const message = 'the session ended before the result arrived; read the state to find it';
  return new CoxswainError('ERR_SESSION_EXPIRED', message, { outcome: 'unknown' });
}

function refusal(code: ErrorCode, message: string, cause?: unknown): CoxswainError {
  return new CoxswainError(code, message, { outcome: 'not-applied', retryable: true, cause });
}
