// Lets the commands that a process sends to one transactional machine share a session call and a
// log entry, which halves their cost. Each command keeps its own result, timeout and signal.
//
// The rules:
// - The first command of a turn of the event loop leaves at once, so a lone command never waits.
//   The others gather until the turn ends, or until the code that has made several has returned.
// - The leader may run only the first commands of a shared call, or refuse the whole call. The rest
//   must not be overtaken, so later commands wait while a shared call is in flight.
// - After the answer to a shared call, commands gather until that turn ends. Otherwise those that
//   have waited would leave without the callers that the answer resumes, and the two groups would
//   take turns for ever, each with rounds of its own.
// - A shared call can be withdrawn only as a whole. So commands with different signals share one
//   only while answers are arriving, when a lone command could not be withdrawn either.
// - Whatever is unusual is sent by itself, and gets exactly the answer of a lone command.
import type { Cancel, Clock, Proposed, WaitOptions } from '../../../contracts/index.ts';
import { CoxswainError, type ErrorCode } from '../../../errors.ts';
import { Wakeup, whenAborted } from '../../../host/index.ts';
import { checkOptions, WAIT } from '../../../lib/check-arguments.ts';
import {
  encodedBytesOf,
  MAX_SHARED_CALLS,
  type MachineCall,
  type MachineReply,
  refusalIn,
  repliesIn,
  sharedCallOf,
} from '../../index.ts';

type CallResult = Proposed<MachineReply>;

export type CallSender = (call: MachineCall, options?: WaitOptions) => Promise<CallResult>;

interface WaitingCall {
  readonly call: MachineCall;
  readonly bytes: number;
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
  readonly dueMs: number;
  readonly resolve: (result: CallResult | Promise<CallResult>) => void;
  readonly reject: (error: unknown) => void;
  state: 'waiting' | 'shared' | 'ended';
  stopListening: Cancel | undefined;
}

/** The default of `requestTimeoutMs`. */
const DEFAULT_MS = 10_000;
const MAX_CALL_BYTES = 4096;
const MAX_SHARED_BYTES = 128 * 1024;
const MAX_WAITING = 100_000;
/** Commands share a call only if that makes none time out later by more than this fraction. */
const TIMEOUT_SLACK = 0.02;
/** If the leader twice runs fewer commands than this, sharing would only slow the rest down. */
const FEWEST_RUN = 32;
/** After a refusal, as by a full machine, commands are sent singly for this long. */
const REFUSED_MS = 2000;
/** A close waits at most this long for the answers to commands that have waited here. */
const CLOSING_MS = 10_000;
const CLOSING_LOOK_MS = 500;
/** For this long after an answer, the machine counts as answering. */
const ANSWERING_MS = 100;
const NEVER = Number.POSITIVE_INFINITY;

export class CallSharer {
  readonly #send: CallSender;
  readonly #clock: Clock;
  readonly #defaultMs: number;
  #waiting: WaitingCall[] = [];
  #state: 'idle' | 'gathering' | 'sharing' | 'resuming' = 'idle';
  #singlyUntilMs = Number.NEGATIVE_INFINITY;
  /** It ends the commands whose time runs out behind a shared call. */
  #timer: { readonly dueMs: number; readonly cancel: Cancel } | undefined;
  readonly #flushed: Wakeup;
  #answeredMs = Number.NEGATIVE_INFINITY;
  /** The shared call in flight, if each of its commands has a signal. */
  #abortable:
    | { readonly calls: readonly WaitingCall[]; readonly stop: AbortController }
    | undefined;
  /** True if the leader has stopped early in the last shared call. */
  #wasShort = false;
  /** How many commands have waited here, were then sent singly, and have no answer yet. */
  #unanswered = 0;

  constructor(send: CallSender, clock: Clock, defaultMs: number = DEFAULT_MS) {
    this.#send = send;
    this.#clock = clock;
    this.#defaultMs = defaultMs;
    this.#flushed = new Wakeup(clock);
  }

  propose(call: MachineCall, options: WaitOptions | undefined): Promise<CallResult> {
    if (this.#state !== 'idle') return this.#wait(call, options);
    this.#state = 'gathering';
    this.#clock.soon(this.#endGathering);
    return this.#attempt(call, options);
  }

  /** Gives the commands of this turn the chance that lone commands have when the cluster closes. */
  stopSharing(): void {
    this.#singlyUntilMs = NEVER;
    this.#endGathering();
  }

  /**
   * Call it once, after `stopSharing`. Waits until the commands that have waited here have their
   * answers, or until there is no leader that could answer.
   */
  async sendRest(hasLeader: () => boolean): Promise<void> {
    const untilMs = this.#clock.now() + CLOSING_MS;
    const isWaiting = () => this.#state === 'sharing' || (this.#unanswered > 0 && hasLeader());
    while (isWaiting() && this.#clock.now() < untilMs) {
      await this.#flushed.pause(CLOSING_LOOK_MS, new AbortController().signal);
      if (!hasLeader()) return;
    }
  }

  #wait(call: MachineCall, options: WaitOptions | undefined): Promise<CallResult> {
    return new Promise((resolve, reject) => {
      if (options !== undefined) checkOptions('propose', options, WAIT);
      if (this.#waiting.length >= MAX_WAITING) {
        throw failure('ERR_QUEUE_FULL', `${MAX_WAITING} calls wait for this machine`, false);
      }
      const signal = options?.signal;
      const timeoutMs = options?.timeoutMs ?? this.#defaultMs;
      const waiting: WaitingCall = {
        call,
        bytes: encodedBytesOf(call),
        signal,
        timeoutMs,
        dueMs: this.#clock.now() + timeoutMs,
        resolve,
        reject,
        state: 'waiting',
        stopListening: undefined,
      };
      this.#waiting.push(waiting);
      if (signal !== undefined)
        waiting.stopListening = whenAborted(signal, () => this.#aborted(waiting));
      if (this.#state === 'sharing') this.#expireAt(waiting.dueMs);
      else if (this.#state === 'gathering' && this.#waiting.length === 1) {
        queueMicrotask(this.#sendBurst);
      }
    });
  }

  /** Commands that were made all at once can still leave in the request of the first one. */
  readonly #sendBurst = (): void => {
    if (this.#state === 'gathering' && this.#waiting.length > 1) this.#flush();
  };

  readonly #endGathering = (): void => {
    if (this.#state === 'gathering' || this.#state === 'resuming') this.#flush();
  };

  /** Sends all commands, up to and including the first shared call. */
  #flush(): void {
    this.#state = 'idle';
    if (this.#singlyUntilMs === NEVER) this.#flushed.wake();
    if (this.#waiting.length === 0) return;
    const waiting = this.#takeWaiting();
    const mayShare = this.#clock.now() >= this.#singlyUntilMs;
    const mixesSignals = this.#clock.now() < this.#answeredMs + ANSWERING_MS;
    for (let from = 0; from < waiting.length;) {
      const { isFull, until } = runAt(waiting, from, mixesSignals);
      const run = waiting.slice(from, until);
      from = until;
      // A short run would make everything behind it wait for a whole round.
      if (mayShare && run.length > 1 && (isFull || until === waiting.length)) {
        this.#keep(waiting.slice(until));
        return this.#share(run);
      }
      for (const each of run) this.#sendSingly(each);
    }
  }

  #share(calls: readonly WaitingCall[]): void {
    let dueMs = 0;
    for (const each of calls) {
      each.state = 'shared';
      dueMs = Math.max(dueMs, each.dueMs);
    }
    this.#state = 'sharing';
    const shared = sharedCallOf(calls.map(({ call }) => call));
    const isAbortable = calls.every(({ signal }) => signal !== undefined);
    this.#abortable = isAbortable ? { calls, stop: new AbortController() } : undefined;
    const signal = this.#abortable?.stop.signal;
    this.#attempt(shared, { signal, timeoutMs: this.#msUntil(dueMs) }).then(
      (proposed) => this.#answered(calls, proposed),
      (error) => this.#failed(calls, error),
    );
  }

  #answered(calls: readonly WaitingCall[], proposed: CallResult): void {
    const { result } = this.#noteAnswer(proposed);
    // The commands may have run, but this leader has withheld their results.
    const isUnknown = refusalIn(result)?.reason === 'result';
    const replies = isUnknown ? calls.map(() => result) : repliesIn(result);
    if (replies === undefined) return this.#refused(calls);
    for (const [at, reply] of replies.entries()) {
      const call = calls[at] as WaitingCall;
      if (end(call)) call.resolve({ ...proposed, result: reply });
    }
    const isShort = replies.length < Math.min(calls.length, FEWEST_RUN);
    // One short run may come from a pause of the leader, and says nothing about the commands.
    this.#resend(calls.slice(replies.length), isShort && (this.#wasShort || replies.length === 0));
    this.#wasShort = isShort;
    if (this.#singlyUntilMs === NEVER) return this.#flush();
    this.#state = 'resuming';
    this.#clock.soon(this.#endGathering);
  }

  #failed(calls: readonly WaitingCall[], error: unknown): void {
    const known = error instanceof CoxswainError ? error : undefined;
    if (known?.code === 'ERR_ABORTED') {
      for (const call of calls) abort(call, known.outcome !== 'not-applied');
      return this.#flush();
    }
    const isLate = known?.code === 'ERR_TIMEOUT' || known?.code === 'ERR_NO_LEADER';
    if (known?.outcome === 'not-applied' && !isLate) return this.#refused(calls);
    // Only the lost result could tell which commands the applied entry holds.
    const given = known?.outcome === 'applied' ? asUnknown(known) : error;
    for (const call of calls) if (end(call)) call.reject(given);
    this.#flush();
  }

  #refused(calls: readonly WaitingCall[]): void {
    this.#singlyUntilMs = Math.max(this.#singlyUntilMs, this.#clock.now() + REFUSED_MS);
    this.#resend(calls, true);
    this.#flush();
  }

  /** The leader has run none of these commands. */
  #resend(calls: readonly WaitingCall[], isSingly: boolean): void {
    for (const call of calls) {
      if (call.signal?.aborted) abort(call, false);
      else if (call.state === 'shared') call.state = 'waiting';
    }
    if (isSingly) for (const call of calls) this.#sendSingly(call);
    else if (calls.length > 0) this.#waiting = [...calls, ...this.#waiting];
  }

  #sendSingly(waiting: WaitingCall): void {
    const { call, dueMs, resolve, signal } = waiting;
    if (!end(waiting)) return;
    const sent = this.#attempt(call, { signal, timeoutMs: this.#msUntil(dueMs) });
    this.#unanswered++;
    resolve(sent);
    sent.then(this.#singleEnded, this.#singleEnded);
  }

  readonly #singleEnded = (): void => {
    if (--this.#unanswered === 0 && this.#singlyUntilMs === NEVER) this.#flushed.wake();
  };

  #attempt(call: MachineCall, options: WaitOptions | undefined): Promise<CallResult> {
    try {
      const sent = this.#send(call, options);
      return options?.signal === undefined ? sent : sent.then(this.#noteAnswer);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  readonly #noteAnswer = (proposed: CallResult): CallResult => {
    this.#answeredMs = this.#clock.now();
    return proposed;
  };

  /** Once all commands of the shared call are aborted, the end of that call tells their outcome. */
  #aborted(call: WaitingCall): void {
    const isSent = call.state === 'shared';
    const shared = isSent ? this.#abortable : undefined;
    if (shared?.calls.every(({ signal }) => signal?.aborted)) shared.stop.abort();
    else abort(call, isSent);
  }

  #msUntil(dueMs: number): number {
    return Math.max(1, Math.ceil(dueMs - this.#clock.now()));
  }

  #takeWaiting(): readonly WaitingCall[] {
    const waiting = this.#waiting.filter(({ state }) => state === 'waiting');
    this.#waiting = [];
    this.#timer?.cancel();
    this.#timer = undefined;
    return waiting;
  }

  #keep(waiting: WaitingCall[]): void {
    this.#waiting = waiting;
    this.#expireAt(waiting.reduce((first, { dueMs }) => Math.min(first, dueMs), NEVER));
  }

  #expireAt(dueMs: number): void {
    if (dueMs >= (this.#timer?.dueMs ?? NEVER)) return;
    this.#timer?.cancel();
    this.#timer = { dueMs, cancel: this.#clock.after(this.#msUntil(dueMs), this.#expire) };
  }

  readonly #expire = (): void => {
    const nowMs = this.#clock.now();
    const waiting = this.#takeWaiting();
    const message = 'no result in time, because earlier calls of this machine have none yet';
    for (const call of waiting) {
      if (call.dueMs <= nowMs && end(call)) call.reject(failure('ERR_TIMEOUT', message, false));
    }
    this.#keep(waiting.filter(({ state }) => state === 'waiting'));
  };
}

/** Finds the commands from `from` on that can share a call. There is at least one. */
function runAt(
  waiting: readonly WaitingCall[],
  from: number,
  mixesSignals: boolean,
): { until: number; isFull: boolean } {
  let [bytes, latestMs, limitMs] = [0, 0, NEVER];
  for (let until = from; until < waiting.length; until++) {
    const call = waiting[until] as WaitingCall;
    bytes += call.bytes;
    latestMs = Math.max(latestMs, call.dueMs);
    limitMs = Math.min(limitMs, call.dueMs + TIMEOUT_SLACK * call.timeoutMs);
    const isApart = !mixesSignals && call.signal !== waiting[from]?.signal;
    if (call.bytes > MAX_CALL_BYTES || latestMs > limitMs || isApart) {
      return { until: Math.max(until, from + 1), isFull: false };
    }
    if (until - from === MAX_SHARED_CALLS || bytes > MAX_SHARED_BYTES) {
      return { until, isFull: true };
    }
  }
  return { until: waiting.length, isFull: false };
}

/** Returns false if the command has ended before. */
function end(call: WaitingCall): boolean {
  if (call.state === 'ended') return false;
  call.state = 'ended';
  call.stopListening?.();
  return true;
}

function abort(call: WaitingCall, isSent: boolean): void {
  if (!end(call)) return;
  call.reject(failure('ERR_ABORTED', 'the caller stopped waiting', isSent, call.signal?.reason));
}

function failure(code: ErrorCode, text: string, isSent: boolean, cause?: unknown): CoxswainError {
  const outcome = isSent ? 'unknown' : 'not-applied';
  return new CoxswainError(code, text, { outcome, retryable: true, cause });
}

function asUnknown(cause: CoxswainError): CoxswainError {
  const message = 'the result of this call is lost; read the state to find out whether it has run';
  return new CoxswainError(cause.code, message, { outcome: 'unknown', retryable: false, cause });
}
