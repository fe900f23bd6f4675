// What `cluster.consume` takes and returns.
import { MILLISECONDS, type Rules, wholeNumber } from '../../../lib/check-arguments.ts';
import { MAX_CONCURRENCY } from '../../index.ts';

/** What a handler knows about its message, besides the input. */
export interface HandlerContext {
  /** It is the same in every attempt, and no other message has it: use it as an idempotency key. */
  readonly id: string;
  readonly key: string | undefined;
  /** Counts from 1. */
  readonly attempt: number;
  /**
   * Aborts before another consumer may get the message, when the message is cancelled, after
   * `timeoutMs`, and after `graceMs`.
   */
  readonly signal: AbortSignal;
}

/** Does the work of a message. Its result goes to `done`. If it throws, it is tried again. */
export type ConsumeHandler<I = unknown, R = unknown> = (
  input: I,
  context: HandlerContext,
) => R | PromiseLike<R>;

/** The options of `Cluster.consume`. */
export interface ConsumeOptions {
  /** How many handlers of this consumer run at once. Default 16. */
  readonly concurrency?: number | undefined;
  /**
   * How long the messages of a consumer that has died wait for another. A living one renews its
   * lease, however long its handlers take. It should outlast an election. Default 10,000.
   */
  readonly leaseMs?: number | undefined;
  /** An attempt that takes longer is aborted, and counts as thrown. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** How long `stop` and `close` wait for handlers, before they abort them. Default 60,000. */
  readonly graceMs?: number | undefined;
}

/** A consumer in this process. */
export interface ConsumerHandle extends AsyncDisposable {
  /**
   * Takes no more messages, and resolves when its results are logged. It never rejects. It waits
   * for the handlers, so a handler may call it, but must not await it.
   */
  stop(): Promise<void>;
}

/** The input and the result of each message of a machine. */
export type MessagesOf<M> = M extends { readonly '~messages'?: infer O }
  ? unknown extends O
    ? Record<string, { readonly input: unknown; readonly result: unknown }>
    : O
  : never;

/** The handler for one entry of `MessagesOf`. */
export type HandlerOf<T> = T extends { readonly input: infer I; readonly result: infer R }
  ? ConsumeHandler<I, R>
  : never;

export const CONSUME_RULES: Rules = {
  concurrency: wholeNumber(1, MAX_CONCURRENCY),
  leaseMs: wholeNumber(500, 3_600_000),
  timeoutMs: MILLISECONDS,
  graceMs: wholeNumber(0, 3_600_000),
};
