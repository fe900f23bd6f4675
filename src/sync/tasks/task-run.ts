// Runs one task: exchanges batches with a peer until the receiver has everything that the sender
// had when the task started. Streams to the same peer can safely run at the same time.
import type { Clock } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import type { PeerLink } from '../client/peer-link.ts';
import type { ExchangeResult } from '../client/sync-client.ts';
import {
  isEnded,
  type SyncStrategy,
  type SyncTaskState,
  type TaskCall,
  taskAfterCall,
  taskAfterExchange,
} from '../protocol/index.ts';
import { StreamDriver, type StreamWork } from '../strategies/stream-driver.ts';

/** The state and progress of a one-shot replication. */
export interface SyncTask {
  readonly id: string;
  /** The other site. */
  readonly site: string;
  /** `push` sends this site's changes, and `pull` fetches the peer's. */
  readonly direction: 'push' | 'pull';
  readonly state: SyncTaskState;
  /** The revision of the sender's log up to which the receiver has everything. */
  readonly cursor: number;
  /** The value of `cursor` when the task started. */
  readonly from: number;
  /** The sender's revision when the task started. Undefined until the peer has reported it. */
  readonly target?: number | undefined;
  /**
   * The number of versions that this task has delivered. It also grows during an initial copy,
   * while `cursor` is still 0.
   */
  readonly versions: number;
  /** The number of attempts that have failed. */
  readonly failures: number;
  /** The last failure, until an attempt succeeds. Otherwise, a namespace that one site lacks. */
  readonly reason?: string | undefined;
  /** In ms since 1970. */
  readonly createdAt: number;
  /** The time of the last state change, in ms since 1970. */
  readonly updatedAt: number;
}

export interface TaskParts {
  readonly link: PeerLink;
  readonly clock: Clock;
  readonly random: () => number;
  /** The state has changed. */
  readonly onChange: (run: TaskRun) => void;
}

/**
 * A peer with an open long poll gets its changes that way. A task checks this often whether it has.
 */
const POLL_MS = 50;

export class TaskRun {
  readonly id: string;
  readonly #parts: TaskParts;
  readonly #driver: StreamDriver;
  readonly #createdAt: number;
  readonly #from: number;
  #updatedAt: number;
  #state: SyncTaskState = 'pending';
  #target: number | undefined;
  #isDone = false;
  #versions = 0;
  #failures = 0;
  #error: CoxswainError | undefined;
  /** The last failure before the task was restarted. It does not count against the new attempts. */
  #oldError: CoxswainError | undefined;

  constructor(id: string, strategy: Omit<SyncStrategy, 'due'>, parts: TaskParts) {
    const { clock, link, random } = parts;
    const { batch, direction } = strategy;
    this.id = id;
    this.#parts = parts;
    this.#createdAt = Math.floor(clock.wallMs());
    this.#updatedAt = this.#createdAt;
    this.#from = link.progress.cursorOf(direction);
    // The target of a pull is the peer's revision in its first response.
    if (direction === 'push') this.#target = link.progress.endOf(direction);
    const work: StreamWork = {
      exchange: async (maxKeys, signal) => {
        const limits = { maxKeys, maxBytes: batch.maxBytes };
        const exchanged = await link.exchange(direction, limits, 0, signal);
        this.#versions += exchanged.versions ?? 0;
        // The task may have been paused before the request was sent.
        if (signal.aborted) return exchanged;
        // A peer that has nothing more may have been restored to a revision before the target.
        if (
          direction === 'pull' &&
          isEmpty(exchanged) &&
          !link.progress.hasAll(direction, this.#target)
        ) {
          this.#target = undefined;
        }
        this.#target ??= link.progress.endOf(direction);
        this.#isDone = link.progress.hasAll(direction, this.#target);
        return this.#isDone ? { isMore: false } : exchanged;
      },
      lag: () => link.progress.lagOf(direction),
      onChange: () => this.#updateState(),
    };
    const due = () => (this.#isDone ? undefined : POLL_MS);
    this.#driver = new StreamDriver({ ...strategy, due }, work, clock, random);
  }

  get site(): string {
    return this.#parts.link.peer.site;
  }

  get state(): SyncTaskState {
    return this.#state;
  }

  get error(): CoxswainError | undefined {
    return this.#error;
  }

  begin(): void {
    this.#oldError = this.#driver.error;
    this.#driver.send({ type: 'resumed' });
  }

  /** Throws ERR_CONDITION if the task is in a state that does not allow it. */
  call(call: TaskCall): void {
    const state = taskAfterCall(call, this.id, this.#state);
    if (state === 'cancelled') this.#error = undefined;
    if (state !== 'pending') this.#driver.send({ type: state === 'paused' ? 'paused' : 'stopped' });
    this.#enter(state);
    // A listener may have paused it again.
    if (state === 'pending' && this.#state === 'pending') this.begin();
  }

  /** Cancels the task, because the peer was removed or the engine was closed. */
  end(error: CoxswainError): void {
    if (isEnded(this.#state)) return;
    this.#error = error;
    this.#driver.send({ type: 'stopped' });
    this.#enter('cancelled');
  }

  view(): SyncTask {
    const { direction } = this.#driver.strategy;
    return {
      id: this.id,
      site: this.site,
      direction,
      state: this.#state,
      cursor: this.#parts.link.progress.cursorOf(direction),
      from: this.#from,
      target: this.#target,
      versions: this.#versions,
      failures: this.#failures,
      reason: this.#error?.message ?? this.#parts.link.peer.gapWarning,
      createdAt: this.#createdAt,
      updatedAt: this.#updatedAt,
    };
  }

  /** Updates the task's state when an exchange ends or starts. */
  #updateState(): void {
    const { error, phase } = this.#driver;
    if (phase === 'paused' || phase === 'stopped') return;
    if (error !== undefined && error !== this.#error) this.#failures++;
    this.#error = error;
    const hasFailed = error !== undefined && error !== this.#oldError;
    const outcome = { hasFailed, hasGivenUp: phase === 'resting' };
    const state = taskAfterExchange(this.#state, { ...outcome, isDone: this.#isDone });
    if (state === 'completed') this.#driver.send({ type: 'stopped' });
    if (state === 'failed') this.#driver.send({ type: 'paused' });
    this.#enter(state);
  }

  #enter(state: SyncTaskState): void {
    if (state === this.#state) return;
    this.#state = state;
    this.#updatedAt = Math.floor(this.#parts.clock.wallMs());
    this.#parts.onChange(this);
  }
}

function isEmpty({ isMore, versions }: ExchangeResult): boolean {
  return !isMore && versions === 0;
}
