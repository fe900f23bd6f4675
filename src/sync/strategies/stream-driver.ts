// Runs the state machine of one stream: performs its effects (requests and timers), and feeds the
// outcomes back as events.
import type { Cancel, Clock } from '../../contracts/index.ts';
import { CoxswainError, type ErrorCode } from '../../errors.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import {
  createStream,
  type Lag,
  type Phase,
  type Stream,
  type StreamEffect,
  type StreamEvent,
  type SyncStrategy,
  step,
} from '../protocol/index.ts';

export interface StreamWork {
  /** Pushes or pulls one batch. `isMore` is true if another one is available at once. */
  readonly exchange: (
    maxKeys: number,
    signal: AbortSignal,
  ) => Promise<{ readonly isMore: boolean }>;
  readonly lag: () => Lag;
  /** Called after each request, and when the phase changes. */
  readonly onChange: () => void;
}

/** Errors that an immediate retry cannot fix. */
const FINAL: readonly unknown[] = ['ERR_PEER_REFUSED', 'ERR_VERSION_UNSUPPORTED'];

/** A smaller batch may fit: into a command, the conflict store, or the dead letters. */
const SHRINK_ERRORS: readonly ErrorCode[] = ['ERR_COMMAND_TOO_LARGE', 'ERR_QUEUE_FULL'];

/** After a batch was too large, this many succeed at the smaller size before it grows again. */
const PATIENCE = 4;

export class StreamDriver {
  readonly strategy: SyncStrategy;
  readonly #work: StreamWork;
  readonly #clock: Clock;
  readonly #random: () => number;
  #stream: Stream;
  #timer: Cancel | undefined;
  #inFlight: AbortController | undefined;
  /** Halved while a batch is too large for one command. */
  #maxKeys: number;
  #successes = PATIENCE;
  /** The last failure, until an exchange succeeds. */
  error: CoxswainError | undefined;

  constructor(strategy: SyncStrategy, work: StreamWork, clock: Clock, random: () => number) {
    this.strategy = strategy;
    this.#work = work;
    this.#clock = clock;
    this.#random = random;
    this.#stream = createStream(strategy);
    this.#maxKeys = strategy.batch.maxKeys;
  }

  get phase(): Phase {
    return this.#stream.phase;
  }

  changed(): void {
    this.send({ type: 'changed', lag: this.#work.lag() });
  }

  send(event: StreamEvent): void {
    const before = this.#stream.phase;
    const isOver = event.type === 'succeeded' || event.type === 'failed';
    const { effects, stream } = this.#step(event);
    this.#stream = stream;
    for (const effect of effects) this.#run(effect);
    if (isOver || before !== stream.phase) this.#work.onChange();
  }

  /** A step calls the application's strategy. If that throws, the stream rests for a minute. */
  #step(event: StreamEvent): ReturnType<typeof step> {
    try {
      return step(this.#stream, event);
    } catch (cause) {
      const message = `the method due of a strategy has thrown: ${messageOf(cause)}`;
      this.error = new CoxswainError('ERR_INVALID_OPTION', message, { cause });
      const failure = { type: 'failed', isFinal: true, random: 0 } as const;
      return step(this.#stream, failure);
    }
  }

  #run(effect: StreamEffect): void {
    this.#timer?.();
    this.#timer = undefined;
    switch (effect.type) {
      case 'request':
        void this.#sendRequest();
        return;
      case 'wait':
        this.#timer = this.#clock.after(effect.ms, () => this.send({ type: 'due' }));
        return;
      case 'cancel':
        this.#inFlight?.abort();
        this.#inFlight = undefined;
    }
  }

  async #sendRequest(): Promise<void> {
    const request = new AbortController();
    this.#inFlight = request;
    let event: StreamEvent;
    // The stream may be paused or stopped in the meantime, and may then start another request.
    const isOver = () => this.#inFlight !== request;
    try {
      const { isMore } = await this.#work.exchange(this.#maxKeys, request.signal);
      if (isOver()) return;
      if (++this.#successes > PATIENCE) {
        this.#maxKeys = Math.min(this.strategy.batch.maxKeys, this.#maxKeys * 2);
      }
      this.error = undefined;
      event = { type: 'succeeded', isMore, lag: this.#work.lag() };
    } catch (error) {
      if (isOver()) return;
      event = this.#failed(error);
    }
    this.#inFlight = undefined;
    this.send(event);
  }

  #failed(error: unknown): StreamEvent {
    const known =
      error instanceof CoxswainError
        ? error
        : new CoxswainError('ERR_TRANSPORT', messageOf(error), { cause: error });
    const lag = this.#work.lag();
    if (SHRINK_ERRORS.includes(known.code) && this.#maxKeys > 1) {
      this.#maxKeys = Math.ceil(this.#maxKeys / 2);
      this.#successes = 0;
      // A receiver that is only temporarily full gets a backoff as well.
      if (!known.retryable) return { type: 'succeeded', isMore: true, lag };
    }
    this.error = known;
    const isFinal = FINAL.includes(known.code) || known.code === 'ERR_COMMAND_TOO_LARGE';
    const { retryAfterMs } = known;
    const isReceiverFull = known.code === 'ERR_QUOTA_EXCEEDED';
    return { type: 'failed', isFinal, isReceiverFull, retryAfterMs, random: this.#random() };
  }
}
