// The attempts of one consumer: the handlers that run, and the ends that are not logged yet.
import { isNativeError } from 'node:util/types';
import type { Cancel, Clock } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { messageOf, reasonOf } from '../../../lib/error-helpers.ts';
import {
  type AttemptEnd,
  type AttemptError,
  bytesOf,
  chosenDelayOf,
  errorIn,
  type HandedMessage,
  isFinal,
  MachineError,
  replyToError,
  unwrap,
  wrap,
} from '../../index.ts';
import type { ConsumeHandler } from './consume-options.ts';

export interface HandlerRunsParts {
  readonly clock: Clock;
  readonly handler: ConsumeHandler;
  readonly timeoutMs: number | undefined;
  /** The ends in one exchange take at most this much memory. */
  readonly maxBytes: () => number;
  /** The suspects that run in this process. */
  readonly suspects: Set<HandedMessage>;
  readonly stopping: AbortSignal;
  /** An attempt has ended; with an error unless `how` is `done`. */
  readonly ended: (how: AttemptEnd[2], id: string, error: unknown) => void;
}

interface RunningAttempt {
  readonly message: HandedMessage;
  readonly startMs: number;
  /** It is created when it is needed, since most of the time of a short handler would go to it. */
  controller: AbortController | undefined;
  cancelTimeout: Cancel | undefined;
}

/** An error that does not fit into a command keeps this many characters. */
const SHORT_TEXT = 200;
const BATCH_GROWTH = 1.05;

export class HandlerRuns {
  readonly #parts: HandlerRunsParts;
  /** By the IDs of their messages, the oldest first. */
  readonly #running = new Map<string, RunningAttempt>();
  readonly #ends = new Map<string, AttemptEnd>();
  /** A worker learns the limit of the members only from their refusals. */
  #batchBytes = Number.POSITIVE_INFINITY;
  /** The changes of so many `done` functions are likely to fit into one entry. */
  #batchCount = Number.POSITIVE_INFINITY;

  constructor(parts: HandlerRunsParts) {
    this.#parts = parts;
  }

  get running(): number {
    return this.#running.size;
  }

  get unlogged(): number {
    return this.#ends.size;
  }

  get oldest(): { readonly id: string; readonly startMs: number } | undefined {
    for (const { message, startMs } of this.#running.values()) return { id: message[2], startMs };
    return undefined;
  }

  /** The numbers of the messages that this consumer believes it holds, by their IDs. */
  held(): ReadonlyMap<string, number> {
    const held = new Map<string, number>();
    for (const [id, { message }] of this.#running) held.set(id, message[0]);
    for (const [id, [number]] of this.#ends) held.set(id, number);
    return held;
  }

  start(message: HandedMessage): void {
    const { clock, handler, suspects, timeoutMs } = this.#parts;
    const [, attempt, id, key, input, isSuspect] = message;
    this.forget(id, () => lostLease('the message was handed out again'));
    const run: RunningAttempt = {
      message,
      startMs: clock.now(),
      controller: undefined,
      cancelTimeout: timeoutMs === undefined ? undefined : clock.after(timeoutMs, () => late()),
    };
    const late = () => {
      const error = new CoxswainError(
        'ERR_TIMEOUT',
        `the handler has not ended in ${timeoutMs} ms`,
      );
      this.#end(run, 'threw', error);
      controllerOf(run).abort(error);
    };
    const context = {
      id,
      key,
      attempt,
      get signal() {
        return controllerOf(run).signal;
      },
    };
    this.#running.set(id, run);
    if (isSuspect) suspects.add(message);
    new Promise((resolve) => resolve(handler(unwrap(input), context))).then(
      (result) => {
        const error = failureIn(result);
        if (error !== undefined) return this.#threw(run, error);
        return this.#returned(run, isResponse(result) ? undefined : result);
      },
      (thrown) => this.#threw(run, thrown),
    );
  }

  /** A result that follows still counts, unless another consumer has got the message by then. */
  abortAll(reason: Error): void {
    for (const run of [...this.#running.values()]) controllerOf(run).abort(reason);
  }

  /** Waits no longer for the handlers. */
  abandonAll(reason: Error): void {
    for (const run of [...this.#running.values()]) {
      this.#end(run, 'aborted', reason);
      controllerOf(run).abort(reason);
    }
  }

  /** Returns false if this consumer does not hold the message. */
  forget(id: string, reason: () => Error): boolean {
    const run = this.#running.get(id);
    if (run === undefined) return this.#ends.delete(id);
    this.#release(run);
    controllerOf(run).abort(reason());
    return true;
  }

  /** The ends for the next exchange. They stay until `logged` is called. */
  batch(): readonly AttemptEnd[] {
    const batch: AttemptEnd[] = [];
    let left = Math.min(this.#parts.maxBytes(), this.#batchBytes);
    for (const end of this.#ends.values()) {
      left -= bytesOf(end);
      if ((left < 0 || batch.length >= this.#batchCount) && batch.length > 0) break;
      batch.push(end);
    }
    return batch;
  }

  /** The leader may have logged only the first `count` ends. */
  logged(batch: readonly AttemptEnd[], count: number = batch.length): void {
    for (const [, , , , id = ''] of batch.slice(0, count)) this.#ends.delete(id);
    if (count < batch.length) this.#batchCount = Math.max(2 * count, batch.length / 2);
    else if (batch.length >= this.#batchCount) this.#batchCount *= BATCH_GROWTH;
  }

  /** The members have refused this batch as too large, so the next one is smaller. */
  shrink(batch: readonly AttemptEnd[], refusal: Error): void {
    const [end] = batch;
    if (refusal instanceof MachineError) {
      // A transactional machine had no room for the changes, which differ from batch to batch.
      this.#batchCount = batch.length / 2;
      return;
    }
    if (batch.length > 1) this.#batchBytes = bytesOf(batch) / 2;
    if (end === undefined || batch.length > 1) return;
    const [number, attempt, how, value, id = ''] = end;
    if (!this.#ends.has(id)) return;
    const long = how === 'done' ? plainError(cannotBeSaved(refusal)) : (value as AttemptError);
    const error = {
      ...long,
      ...plainError({ ...long, message: long.message.slice(0, SHORT_TEXT) }),
    };
    this.#ends.set(id, [number, attempt, how === 'done' ? 'unsaved' : how, error, id]);
  }

  #threw(run: RunningAttempt, thrown: unknown): void {
    const error = readable(thrown);
    if (isFinal(error)) return this.#end(run, 'final', error);
    // A handler that gives up because its cluster closes has not failed.
    const closing = this.#parts.stopping.aborted ? closingIn(error) : undefined;
    if (closing !== undefined) return this.#end(run, 'aborted', closing);
    this.#end(run, run.controller?.signal.aborted === true ? 'aborted' : 'threw', error);
  }

  #returned(run: RunningAttempt, result: unknown): void {
    try {
      const wrapped = wrap(result, 'result');
      const most = this.#parts.maxBytes();
      if (bytesOf(wrapped) > most) throw new RangeError(`it takes more than ${most} bytes`);
      this.#end(run, 'done', wrapped instanceof Uint8Array ? new Uint8Array(wrapped) : wrapped);
    } catch (cause) {
      this.#end(run, 'unsaved', cannotBeSaved(cause));
    }
  }

  #end(run: RunningAttempt, how: AttemptEnd[2], value: unknown): void {
    const [number, attempt, id] = run.message;
    if (this.#running.get(id) !== run) return;
    this.#release(run);
    this.#ends.set(id, [number, attempt, how, how === 'done' ? value : plainError(value), id]);
    this.#parts.ended(how, id, value);
  }

  #release({ cancelTimeout, message }: RunningAttempt): void {
    this.#running.delete(message[2]);
    if (message[5]) this.#parts.suspects.delete(message);
    cancelTimeout?.();
  }
}

export function lostLease(why: string): CoxswainError {
  return new CoxswainError('ERR_LEASE_LOST', `this attempt has ended, because ${why}`);
}

function controllerOf(run: RunningAttempt): AbortController {
  run.controller ??= new AbortController();
  return run.controller;
}

function cannotBeSaved(cause: unknown): CoxswainError {
  const message = `the result of the handler cannot be saved: ${messageOf(cause)}`;
  return new CoxswainError('ERR_COMMAND_ENCODING', message, { cause });
}

/** Node.js wraps the reason of a signal in an `AbortError`. */
function closingIn(error: unknown): CoxswainError | undefined {
  const isClosing = (each: unknown) => each instanceof CoxswainError && each.code === 'ERR_CLOSED';
  return [error, isNativeError(error) && error.cause].find(isClosing) as CoxswainError | undefined;
}

/** A handler may throw anything, even an object whose properties throw. */
function readable(thrown: unknown): unknown {
  try {
    plainError(thrown);
    return thrown;
  } catch {
    return new Error('the handler threw what cannot be read');
  }
}

/** A connection that fails on several addresses gives an error without a message. */
function plainError(thrown: unknown): AttemptError {
  const given = errorIn(replyToError(thrown, false));
  const reply = replyToError({ ...given, message: `${reasonOf(thrown)}` }, false);
  const error = errorIn(reply) as AttemptError;
  const delayMs = chosenDelayOf(thrown);
  return delayMs === undefined ? error : { ...error, delayMs };
}

/** The tag also finds the `Response` of a package such as undici or node-fetch. */
function isResponse(result: unknown): result is Response {
  try {
    const response = Object(result);
    return response[Symbol.toStringTag] === 'Response' && typeof response.ok === 'boolean';
  } catch {
    // A result that cannot be read cannot be saved either, which is reported then.
    return false;
  }
}

function failureIn(result: unknown): Error | undefined {
  if (isNativeError(result)) return result;
  if (!isResponse(result) || result.ok) return undefined;
  // A response holds its connection until its body is read.
  if (result.body?.locked === false) result.body.cancel().catch(() => undefined);
  return new Error(`the handler has returned a response with the status ${result.status}`);
}
