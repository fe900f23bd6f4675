// The types with which a host declares the messages of its machine, and enqueues them.

/**
 * A kind of message in `outbox`. `I` is its input, `R` the result of its handler, and `S` the
 * state. TypeScript takes `I` and `R` from the parameter of `done` or `failed`. A message that has
 * neither can be declared as `mail: {} as OutboxMessage<Mail>`.
 *
 * @category Defined machines
 */
export interface OutboxMessage<I = unknown, R = unknown, S = unknown, C = unknown>
  extends RetryPolicy {
  /** Runs once, as a step of the machine, when a handler has returned. */
  readonly done?: ((state: S, message: MessageDone<I, R>, context: C) => unknown) | undefined;
  /** Runs once when the handlers have given up. Without it, the message stays as a dead one. */
  readonly failed?: ((state: S, message: MessageFailed<I>, context: C) => unknown) | undefined;
}

/**
 * When a message whose handler has thrown is handed out again.
 *
 * @category Defined machines
 */
export interface RetryPolicy {
  /** How often a handler may throw until the message has failed. Default 20. */
  readonly attempts?: number | undefined;
  /** The first delay, in ms. It doubles, and is up to a quarter shorter. Default 1,000. */
  readonly retryDelayMs?: number | undefined;
  /** No delay is longer. Default: 5 minutes, or `retryDelayMs` if that is longer. */
  readonly maxRetryDelayMs?: number | undefined;
}

/**
 * What `done` is given.
 *
 * @category Defined machines
 */
export interface MessageDone<I = unknown, R = unknown> {
  readonly id: string;
  readonly key: string | undefined;
  readonly input: I;
  /** A copy of what the handler has returned. */
  readonly result: R;
}

/**
 * What `failed` is given.
 *
 * @category Defined machines
 */
export interface MessageFailed<I = unknown> {
  readonly id: string;
  readonly key: string | undefined;
  readonly input: I;
  /** What the last handler has thrown. */
  readonly error: MessageError;
}

/**
 * An error of a handler, as the log has it.
 *
 * @category Defined machines
 */
export interface MessageError {
  readonly name: string;
  readonly message: string;
  readonly code: string | number | undefined;
}

/**
 * The options of `context.enqueue`.
 *
 * @category Defined machines
 */
export interface EnqueueOptions {
  /** A machine's messages with one key run in order, one at a time, whatever their names. */
  readonly key?: string | undefined;
  /**
   * The message's ID, such as an invoice number: up to 255 visible ASCII characters. While that
   * message is in the outbox, an equal one is not added again, and a different one is refused.
   */
  readonly id?: string;
}

/**
 * The type of `context.enqueue`, for the messages `O` with the names `N`.
 *
 * @category Defined machines
 */
export type Enqueue<N extends string = string, O = unknown> = <
  K extends N | ([N] extends [never] ? 'declare this message in the outbox of the machine' : never),
>(
  name: K,
  ...rest: EnqueueArguments<K extends keyof O ? InputOfMessage<O[K]> : unknown>
) => string;

type EnqueueArguments<I> = undefined extends I
  ? [input?: I, options?: EnqueueOptions]
  : [input: I, options?: EnqueueOptions];

/** The second parameter of `done` or `failed`, or unknown. */
type GivenTo<M, F extends string> = F extends keyof M
  ? NonNullable<M[F]> extends (state: never, message: infer G, ...rest: never) => unknown
    ? [G] extends [never]
      ? unknown
      : G
    : unknown
  : unknown;

type FieldOf<G, F extends string> = F extends keyof G ? G[F] : unknown;

/**
 * The input of a message, from the parameters of its `done` and `failed`.
 *
 * @category Inferred types
 */
export type InputOfMessage<M> = FieldOf<GivenTo<M, 'done'>, 'input'> &
  FieldOf<GivenTo<M, 'failed'>, 'input'>;

/**
 * The input and the result of each message, as a consumer sees them.
 *
 * @category Inferred types
 */
export type MessageTypes<O> = {
  readonly [N in keyof O]: {
    readonly input: InputOfMessage<O[N]>;
    readonly result: FieldOf<GivenTo<O[N], 'done'>, 'result'>;
  };
};
