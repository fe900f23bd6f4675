// Carries out what `step` decides for one stream: asks, waits, and reports what has happened.
import type { Cancel, Clock } from '../../../contracts/index.ts';
import { CoxswainError, type ErrorCode } from '../../../errors.ts';
import {
  createStream,
  type Lag,
  type Phase,
  type Stream,
  type StreamEffect,
  type StreamEvent,
  type SyncStrategy,
  step,
} from '../../stream/index.ts';

export interface StreamWork {
  /** Asks once, and takes or sends what there is. Says whether more follows at once. */
  readonly exchange: (
    maxKeys: number,
    signal: AbortSignal,
  ) => Promise<{ readonly isMore: boolean }>;
  readonly lag: () => Lag;
  /** Is called after each question, and when the phase changes. */
  readonly onChange: () => void;
}

/** Errors after which the same question has no better answer soon. */
const FINAL: readonly unknown[] = ['ERR_PEER_REFUSED', 'ERR_VERSION_UNSUPPORTED'];

/** A smaller batch may fit: into a command, the conflict store, or the dead letters. */
const NO_ROOM: readonly ErrorCode[] = ['ERR_COMMAND_TOO_LARGE', 'ERR_QUEUE_FULL'];

export class StreamDriver {
  readonly strategy: SyncStrategy;
  readonly #work: StreamWork;
  readonly #clock: Clock;
  readonly #random: () => number;
  #stream: Stream;
  #timer: Cancel | undefined;
  #question: AbortController | undefined;
  /** Is halved while a batch is too large for one command. */
  #maxKeys: number;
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
    const isOver = event.type === 'answered' || event.type === 'failed';
    const { effects, stream } = step(this.#stream, event);
    this.#stream = stream;
    for (const effect of effects) this.#run(effect);
    if (isOver || before !== stream.phase) this.#work.onChange();
  }

  #run(effect: StreamEffect): void {
    this.#timer?.();
    this.#timer = undefined;
    switch (effect.type) {
      case 'ask':
        void this.#ask();
        return;
      case 'wait':
        this.#timer = this.#clock.after(effect.ms, () => this.send({ type: 'due' }));
        return;
      case 'cancel':
        this.#question?.abort();
        this.#question = undefined;
    }
  }

  async #ask(): Promise<void> {
    const question = new AbortController();
    this.#question = question;
    let event: StreamEvent;
    // The stream may be paused or stopped meanwhile, and may then begin to ask again.
    const isOver = () => this.#question !== question;
    try {
      const { isMore } = await this.#work.exchange(this.#maxKeys, question.signal);
      if (isOver()) return;
      this.#maxKeys = Math.min(this.strategy.batch.maxKeys, this.#maxKeys * 2);
      this.error = undefined;
      event = { type: 'answered', isMore, lag: this.#work.lag() };
    } catch (error) {
      if (isOver()) return;
      event = this.#failed(error);
    }
    this.#question = undefined;
    this.send(event);
  }

  #failed(error: unknown): StreamEvent {
    const known =
      error instanceof CoxswainError
        ? error
        : new CoxswainError('ERR_TRANSPORT', (error as Error).message, { cause: error });
    const lag = this.#work.lag();
    if (NO_ROOM.includes(known.code) && this.#maxKeys > 1) {
      this.#maxKeys = Math.ceil(this.#maxKeys / 2);
      // A receiver that is only full for now gets its pause as well.
      if (!known.retryable) return { type: 'answered', isMore: true, lag };
    }
    this.error = known;
    const isFinal = FINAL.includes(known.code) || known.code === 'ERR_COMMAND_TOO_LARGE';
    const { retryAfterMs } = known;
    return { type: 'failed', isFinal, retryAfterMs, random: this.#random() };
  }
}
