// The session in which a member sends the calls of the custom machines, so that each is applied
// exactly once, as a worker's is. The node repeats a command while the leader changes. This adds
// what the node leaves to a client: opening the session again, and waiting for room in its window.
import { ClientSession } from '../../client/index.ts';
import type { Clock, Proposed, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError, type ErrorCode } from '../../errors.ts';
import { pause, whenAborted } from '../../host/index.ts';
import { checkOptions, WAIT } from '../../lib/check-arguments.ts';
import { Deque } from '../../lib/deque.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { isWithheld } from '../../machines/defined/index.ts';
import type { RaftNode } from '../../node/index.ts';
import type { ClusterCommand } from '../machines/commands.ts';

type SessionNode = Pick<RaftNode<ClusterCommand, unknown>, 'relay' | 'status'>;
type SessionResult = Promise<Proposed<unknown>>;

interface Call {
  readonly command: ClusterCommand;
  readonly signal: AbortSignal | undefined;
  readonly dueMs: number;
}

/** Returns without sending if the call has ended meanwhile. */
type WaitingCall = (how: ClientSession | CoxswainError) => void;

const MAX_WAITING = 100_000;
const REPEAT_DELAYS = { firstMs: 10, maxMs: 250 };
const CLOSING_MS = 500;

export class MemberSession {
  readonly #node: SessionNode;
  readonly #clock: Clock;
  readonly #defaultMs: number;
  readonly #waiting = new Deque<WaitingCall>();
  /** The calls whose session has expired. They were made before those that wait. */
  readonly #repeats = new Deque<WaitingCall>();
  #session: ClientSession | undefined;
  #isOpening = false;

  constructor(node: SessionNode, clock: Clock, defaultMs: number) {
    this.#node = node;
    this.#clock = clock;
    this.#defaultMs = defaultMs;
  }

  /** Throws ERR_INVALID_OPTION. */
  propose(command: ClusterCommand, options: WaitOptions | undefined): SessionResult {
    if (options !== undefined) checkOptions('propose', options, WAIT);
    const dueMs = this.#clock.now() + (options?.timeoutMs ?? this.#defaultMs);
    const call = { command, signal: options?.signal, dueMs };
    const session = this.#session;
    const isFirst = this.#waiting.length + this.#repeats.length === 0;
    if (isFirst && session?.hasRoom === true) return this.#send(session, call, options);
    if (this.#waiting.length < MAX_WAITING) return this.#wait(call, this.#waiting);
    throw refusal('ERR_QUEUE_FULL', `${MAX_WAITING} calls wait on this member`);
  }

  /** A session that stays open expires by itself, so this never rejects. */
  async close(): Promise<void> {
    const session = this.#session;
    const { leader, running } = this.#node.status();
    if (session === undefined || !session.isIdle || leader === undefined || !running) return;
    this.#session = undefined;
    await this.#node.relay.close(session.id, { timeoutMs: CLOSING_MS }).catch(() => undefined);
  }

  #send(session: ClientSession, call: Call, options: WaitOptions | undefined): SessionResult {
    const sequence = session.next();
    const settled = <T>(value: T): T => {
      session.settle(sequence);
      if (this.#waiting.length + this.#repeats.length > 0) this.#drain();
      return value;
    };
    const answered = (proposed: Proposed<unknown>) => {
      if (!isWithheld(proposed.result)) return settled(proposed);
      return this.#askAgain(session, sequence, call, proposed).then(settled);
    };
    const failed = (error: CoxswainError) => {
      const isExpired = error.code === 'ERR_SESSION_EXPIRED';
      if (isExpired && this.#session === session) this.#session = undefined;
      if (isExpired && error.outcome === 'not-applied') return this.#wait(call, this.#repeats);
      throw settled(error);
    };
    return this.#attempt(session, sequence, call, options).then(answered, failed);
  }

  #attempt(
    session: ClientSession,
    sequence: number,
    call: Call,
    options?: WaitOptions,
  ): SessionResult {
    try {
      const name = { session: session.id, sequence, floor: session.floor };
      return this.#node.relay.propose(name, call.command, options as WaitOptions);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * The leader did not trust its own result, and is handing over. Resolves with that answer if no
   * other leader gives the result in time.
   */
  async #askAgain(
    session: ClientSession,
    sequence: number,
    call: Call,
    first: Proposed<unknown>,
  ): SessionResult {
    for (let attempts = 1; ; attempts++) {
      await pause(this.#clock, retryDelayMs(attempts, REPEAT_DELAYS, 1), call.signal);
      if (this.#clock.now() >= call.dueMs) return first;
      try {
        const proposed = await this.#attempt(session, sequence, call, this.#waitOf(call));
        if (!isWithheld(proposed.result)) return proposed;
      } catch {
        return first;
      }
    }
  }

  #wait(call: Call, queue: Deque<WaitingCall>): SessionResult {
    return new Promise((resolve, reject) => {
      let isOver = false;
      const cancels: (() => void)[] = [];
      const end: WaitingCall = (how) => {
        if (isOver) return;
        isOver = true;
        for (const cancel of cancels) cancel();
        if (how instanceof CoxswainError) reject(how);
        else resolve(this.#send(how, call, this.#waitOf(call)));
      };
      const leftMs = Math.max(0, call.dueMs - this.#clock.now());
      const aborted = () =>
        refusal('ERR_ABORTED', 'the caller stopped waiting', call.signal?.reason);
      cancels.push(this.#clock.after(leftMs, () => end(this.#lateError())));
      cancels.push(whenAborted(call.signal, () => end(aborted())));
      if (isOver) return;
      queue.push(end);
      this.#drain();
    });
  }

  #drain(): void {
    const session = this.#session;
    if (session === undefined) return void this.#open();
    while (session.hasRoom && this.#session === session) {
      const next = this.#repeats.shift() ?? this.#waiting.shift();
      if (next === undefined) return;
      next(session);
    }
  }

  async #open(): Promise<void> {
    if (this.#isOpening) return;
    this.#isOpening = true;
    try {
      this.#session = new ClientSession([await this.#node.relay.open({}), '']);
    } catch (thrown) {
      const { code, message, retryable } = thrown as CoxswainError;
      // Each call has its own timeout.
      if (code !== 'ERR_TIMEOUT' && code !== 'ERR_NO_LEADER') {
        const error = new CoxswainError(code, message, { outcome: 'not-applied', retryable });
        for (const end of [...this.#repeats.clear(), ...this.#waiting.clear()]) end(error);
      }
    }
    this.#isOpening = false;
    if (this.#waiting.length + this.#repeats.length > 0) this.#drain();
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

function refusal(code: ErrorCode, message: string, cause?: unknown): CoxswainError {
  return new CoxswainError(code, message, { outcome: 'not-applied', retryable: true, cause });
}
