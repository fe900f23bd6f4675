// Sends calls in batches, and sends them again until they settle. The calls of one turn of the
// event loop share a request. While all requests are in flight, later calls gather for the next.
//
// Commands keep their order. When one has to be sent again, no request leaves until those in flight
// have ended, and then the earliest command goes first.
import type { Cancel } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { randomOf } from '../host/index.ts';
import {
  COMMAND,
  DEFERRED,
  decodeError,
  decodeValue,
  FENCE,
  MAX_CALLS,
  type OpenedSession,
  QUERY,
  RETURNED,
  type WireCall,
  type WireReply,
} from '../http/protocol/index.ts';
import { frameError } from '../lib/bytes.ts';
import { Deque } from '../lib/deque.ts';
import { isOutOfOrder } from '../lib/error-helpers.ts';
import { retryDelayMs } from '../lib/retry-delay.ts';
import { ClientSession, rewind } from './client-session.ts';
import { type ClusterLink, isMemberFault } from './cluster-link.ts';
import { CongestionControl, FIRST_WAIT_MS } from './congestion-control.ts';
import type { CopyListener } from './hedger.ts';
import type { CallsEndpoint } from './options.ts';
import { RefusalCount } from './refusal-count.ts';
import { NO_GAP, type RemoteCall } from './remote-call.ts';

const MAX_REQUESTS = 4;
/** After one request has overtaken another, this many are sent one at a time. */
const CAUTIOUS_REQUESTS = 32;
const MAX_WAITING = 100_000;
/** A member gives up this much earlier than the caller, who then learns the outcome. */
const MARGIN_MS = 50;
const NO_BODY = new Uint8Array(0);

export type SessionOpener = (timeoutMs: number) => Promise<OpenedSession>;

export class CallBatcher {
  /** The session of the commands. Undefined before the first one, and after it has expired. */
  session: ClientSession | undefined;
  readonly #link: ClusterLink;
  readonly #openSession: SessionOpener | undefined;
  readonly #waiting = new Deque<RemoteCall>();
  /** They go first, since they hold the sequence numbers that later commands may wait for. */
  readonly #repeats = new Deque<RemoteCall>();
  readonly #batches = new Set<readonly RemoteCall[]>();
  readonly #congestion = new CongestionControl();
  #calls = 0;
  #cautiousRequests = 0;
  #mustRewind = false;
  #isScheduled = false;
  #isOpening = false;
  /** True if the last answer has said that its member knows no leader. */
  #isLeaderless = false;
  #failures = 0;
  #cancelPause: Cancel | undefined;

  /** A batcher for commands has `openSession`. */
  constructor(link: ClusterLink, openSession?: SessionOpener) {
    this.#link = link;
    this.#openSession = openSession;
  }

  add(call: RemoteCall): Promise<unknown> {
    call.ordinal = ++this.#calls;
    if (this.#waiting.length < MAX_WAITING) this.#waiting.push(call);
    else call.fail('ERR_QUEUE_FULL', `${MAX_WAITING} calls wait in this client`, true);
    this.#schedule();
    return call.promise;
  }

  /** Rejects all calls. */
  close(error: CoxswainError): void {
    this.#cancelPause?.();
    const calls = [
      ...this.#waiting.clear(),
      ...this.#repeats.clear(),
      ...[...this.#batches].flat(),
    ];
    for (const call of calls) call.failWith(error);
  }

  /** Rejects the calls that name a lease. */
  failLeased(error: CoxswainError): void {
    const queued = [this.#waiting, this.#repeats].map((queue) => queue.slice(0, queue.length));
    for (const call of [...queued, ...this.#batches].flat()) {
      if (call.namesLease) call.failWith(error);
    }
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#link.clock.soon(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isScheduled = false;
    if (this.#mustRewind) {
      if (this.#batches.size > 0) return;
      this.#mustRewind = false;
      const repeats = this.#repeats.clear().filter(({ isSettled }) => !isSettled);
      for (const call of rewind(repeats)) this.#repeats.push(call);
    }
    const maxRequests = this.#cautiousRequests > 0 ? 1 : MAX_REQUESTS;
    while (this.#cancelPause === undefined && this.#batches.size < maxRequests) {
      const first = this.#peek()?.at(0);
      if (first === undefined) return;
      if (this.#openSession !== undefined && this.session === undefined) {
        return void this.#open(this.#openSession, first);
      }
      const batch = this.#take();
      if (batch.length === 0) return;
      this.#send(batch);
    }
  };

  /** Returns the queue whose first call is to be sent next. */
  #peek(): Deque<RemoteCall> | undefined {
    while (this.#repeats.at(0)?.isSettled) this.#repeats.shift();
    if (this.#repeats.length > 0) return this.#repeats;
    while (this.#waiting.at(0)?.isSettled) this.#waiting.shift();
    return this.#waiting.length > 0 ? this.#waiting : undefined;
  }

  #take(): readonly RemoteCall[] {
    const { session } = this;
    const batch: RemoteCall[] = [];
    const nowMs = this.#link.clock.now();
    let bytes = 0;
    let fences = 0;
    for (let queue = this.#peek(); queue; queue = this.#peek()) {
      const call = queue.at(0) as RemoteCall;
      if (this.#isTooLate(call, nowMs)) {
        call.giveUp();
        continue;
      }
      // A command may have been made before any member had told its limit.
      const refusal = call.attempts === 0 && this.#link.refusalOf(call.kind, call.body.length);
      if (refusal) {
        call.failWith(refusal);
        continue;
      }
      const isRepeat = session !== undefined && call.session === session;
      call.gap = isRepeat ? session.gapBefore(call.sequence) : NO_GAP;
      fences += call.gap.length;
      if (batch.length + fences >= MAX_CALLS) break;
      bytes += call.body.length;
      if (bytes > this.#congestion.maxBytes && batch.length > 0) break;
      if (session !== undefined && !isRepeat) {
        if (call.mayBeApplied) {
          const message = 'the session ended before the result arrived; read the state to find it';
          call.fail('ERR_SESSION_EXPIRED', message, false, call.failure);
          continue;
        }
        if (!session.hasRoom) break;
        call.session = session;
        call.sequence = session.next();
      }
      queue.shift();
      batch.push(call);
    }
    return batch;
  }

  #isTooLate(call: RemoteCall, nowMs: number): boolean {
    if (call.attempts === 0) return this.#congestion.isTooLate(call, nowMs);
    // The pause before a repetition may have used up the time.
    return call.kind === COMMAND && isLastMoment(call, nowMs);
  }

  #send(batch: readonly RemoteCall[]): void {
    let attempts = 0;
    let bytes = 0;
    const calls: WireCall[] = [];
    for (const call of batch) {
      attempts = Math.max(attempts, call.attempts++);
      bytes += call.body.length;
      call.isSent = true;
      for (const sequence of call.gap) calls.push([FENCE, sequence, NO_BODY]);
      calls.push([call.kind, call.sequence, call.body]);
    }
    const sentMs = this.#link.clock.now();
    const leftMs = this.#dueMsOf(batch) - sentMs;
    const longestMs = FIRST_WAIT_MS * 2 ** Math.min(attempts, 3);
    const waitMs = Math.ceil(
      Math.max(1, Math.min(longestMs, Math.max(leftMs - MARGIN_MS, leftMs / 2))),
    );
    const { floor = 0, id: session = 0, proof } = this.session ?? {};
    const { dueMs, kind, timeoutMs } = batch[0] as RemoteCall;
    const waitedMs = Math.max(0, Math.floor(sentMs - (dueMs - timeoutMs)));
    const { endpoint, replies } = this.#link.sendHedged(
      { waitMs, session, proof, floor, calls, ...(kind === QUERY && { waitedMs }) },
      this.#listenerFor(batch),
    );
    this.#batches.add(batch);
    if (this.#cautiousRequests > 0) this.#cautiousRequests--;
    const ended = (hasFailed: boolean) => {
      // Reads leave no work behind, and those that need no leader must not wait for the others.
      if (session !== 0) this.#congestion.ended(bytes, this.#link.clock.now() - sentMs, hasFailed);
      this.#ended(batch, endpoint, hasFailed);
    };
    replies.then(
      (bodies) => ended(this.#answered(batch, bodies)),
      (error: CoxswainError) => ended(this.#refused(batch, error)),
    );
  }

  /**
   * The member gives up all calls of a request together. If one impatient command set the time, the
   * others would be repeated, and hold up all later ones. Without a leader that costs nothing, and
   * tells the impatient caller that its command was not applied.
   */
  #dueMsOf(batch: readonly RemoteCall[]): number {
    const times = batch.map(({ dueMs }) => dueMs);
    const isPatient = this.#openSession !== undefined && !this.#isLeaderless;
    return isPatient ? Math.max(...times) : Math.min(...times);
  }

  /** Takes the results from any copy of a request. Only the last copy can fail a command. */
  #listenerFor(batch: readonly RemoteCall[]): CopyListener {
    return {
      answered: (bodies) => {
        for (const [call, [kind, value]] of this.#unresolved(batch, bodies)) {
          if (kind === DEFERRED) continue;
          const error = errorIn(value);
          call.copyFailed(error);
          if (call.kind !== COMMAND && !isMemberFault(error)) call.failWith(error);
        }
        return batch.every(({ isSettled }) => isSettled);
      },
      failed: (error) => {
        for (const call of batch) call.copyFailed(error);
      },
    };
  }

  /** Resolves the calls that have a result, and yields the others with their replies. */
  *#unresolved(
    batch: readonly RemoteCall[],
    bodies: readonly Uint8Array[],
  ): Iterable<readonly [RemoteCall, WireReply]> {
    let at = 0;
    for (const call of batch) {
      // If a fence has failed, the call behind it is refused, and sent again.
      at += call.gap.length;
      const reply = replyIn(bodies[at++] as Uint8Array);
      const [kind, value] = reply;
      if (kind === RETURNED) {
        if (call.kind === COMMAND) this.#link.saw((value as readonly number[])[1] ?? 0);
        call.resolve(value);
      } else yield [call, reply];
    }
  }

  /** Returns true if the member has failed. */
  #answered(batch: readonly RemoteCall[], bodies: readonly Uint8Array[]): boolean {
    let hasFailed = false;
    this.#isLeaderless = false;
    for (const [call, [kind, value]] of this.#unresolved(batch, bodies)) {
      if (kind === DEFERRED) {
        call.attempts--;
        this.#repeats.push(call);
      } else {
        const error = errorIn(value);
        call.attemptFailed(error);
        const isExpired = error.code === 'ERR_SESSION_EXPIRED';
        if (isExpired && call.session === this.session) this.session = undefined;
        hasFailed ||= isMemberFault(error);
        this.#isLeaderless ||= error.code === 'ERR_NO_LEADER';
        // More time would not have helped, and the next member may be one that hangs.
        if (error.code === 'ERR_NO_LEADER') call.attempts = 1;
        if (isOutOfOrder(error)) {
          call.attempts--;
          this.#cautiousRequests = CAUTIOUS_REQUESTS;
          this.#repeat(call);
        } else if (isMemberFault(error) || (isExpired && !call.mayBeApplied)) this.#repeat(call);
        else call.failWith(error);
      }
    }
    return hasFailed;
  }

  /** The whole request has failed. */
  #refused(batch: readonly RemoteCall[], error: CoxswainError): true {
    for (const call of batch) {
      call.attemptFailed(error);
      call.refusals ??= new RefusalCount();
      const isTransient =
        error.retryable || isMemberFault(error) || !call.refusals.add(error, this.#link);
      if (isTransient) this.#repeat(call);
      else call.failWith(error);
    }
    return true;
  }

  #repeat(call: RemoteCall): void {
    if (isLastMoment(call, this.#link.clock.now())) return call.giveUp();
    this.#repeats.push(call);
    this.#mustRewind = this.#openSession !== undefined;
  }

  #ended(batch: readonly RemoteCall[], endpoint: CallsEndpoint, hasFailed: boolean): void {
    this.#batches.delete(batch);
    if (hasFailed) this.#link.avoid(endpoint);
    this.#failures = hasFailed ? this.#failures + 1 : 0;
    if (this.#peek() === undefined) return;
    // The next member needs no pause, and a wrong token must fail under fake timers too.
    if (hasFailed && !this.#link.isNewlyDenied) this.#pause();
    else this.#schedule();
  }

  #pause(): void {
    this.#cancelPause ??= this.#link.clock.after(
      retryDelayMs(this.#failures, this.#link.retryDelays, randomOf(this.#link.clock)),
      () => {
        this.#cancelPause = undefined;
        this.#flush();
      },
    );
  }

  async #open(open: SessionOpener, first: RemoteCall): Promise<void> {
    if (this.#isOpening) return;
    this.#isOpening = true;
    try {
      const leftMs = first.dueMs - this.#link.clock.now() - MARGIN_MS / 2;
      this.session = new ClientSession(await open(Math.max(MARGIN_MS, Math.ceil(leftMs))));
    } catch (thrown) {
      const error = thrown as CoxswainError;
      const isTransient = error.retryable && isMemberFault(error);
      const isWrapped = error.code === 'ERR_TIMEOUT' && error.cause instanceof CoxswainError;
      const attempt = isWrapped ? (error.cause as CoxswainError) : error;
      const calls = [this.#repeats, this.#waiting].flatMap((queue) => queue.slice(0, queue.length));
      for (const call of calls) {
        call.noteFailure(attempt);
        if (!isTransient) call.failWith(error);
      }
    }
    this.#isOpening = false;
    this.#schedule();
  }
}

/** An attempt in the last moment could only turn a known outcome into an unknown one. */
function isLastMoment({ dueMs }: RemoteCall, nowMs: number): boolean {
  return dueMs - nowMs < MARGIN_MS;
}

/** A reply that cannot be decoded has the kind -1. */
export function replyIn(body: Uint8Array): WireReply {
  try {
    const reply = decodeValue(body, 'member');
    return Array.isArray(reply) ? (reply as unknown as WireReply) : [-1];
  } catch {
    return [-1];
  }
}

export function errorIn(value: unknown): CoxswainError {
  return decodeError(value) ?? frameError("the member's reply cannot be decoded");
}
