// The state machine of a task: a one-shot replication with a peer, started by the application.
// Unlike the checkpoint, a task's state is not stored.
import { CoxswainError } from '../../../errors.ts';

/**
 * The state of a `SyncTask`.
 *
 * - `pending`: it is about to start.
 * - `running`: it is transferring changes.
 * - `retrying`: the last attempt failed, and another one follows.
 * - `completed`: the receiver has everything that the sender had when the task started.
 * - `failed`: all attempts have failed. `retry` restarts it.
 * - `paused`: `resume` continues it.
 * - `cancelled`: it has ended for good.
 */
export type SyncTaskState =
  'pending' | 'running' | 'retrying' | 'completed' | 'failed' | 'paused' | 'cancelled';

/** The operations on a task. `calls` lists the states that allow each one. */
export type TaskCall = 'pause' | 'resume' | 'cancel' | 'retry';

const LIVE: readonly SyncTaskState[] = ['pending', 'running', 'retrying'];

const calls: Readonly<
  Record<TaskCall, { readonly from: readonly SyncTaskState[]; readonly to: SyncTaskState }>
> = {
  pause: { from: LIVE, to: 'paused' },
  resume: { from: ['paused'], to: 'pending' },
  cancel: { from: [...LIVE, 'paused', 'failed'], to: 'cancelled' },
  retry: { from: ['failed'], to: 'pending' },
};

/** The outcome of one exchange with the peer. */
export interface ExchangeOutcome {
  readonly hasFailed: boolean;
  /** The retries are exhausted. */
  readonly hasGivenUp: boolean;
  readonly isDone: boolean;
}

export function isEnded(state: SyncTaskState): boolean {
  return state === 'completed' || state === 'cancelled';
}

/** Throws ERR_CONDITION if the task's state does not allow the call. */
export function taskAfterCall(call: TaskCall, task: string, state: SyncTaskState): SyncTaskState {
  const { from, to } = calls[call];
  if (from.includes(state)) return to;
  const message = `${call}: ${task} is ${state}, but must be ${from.join(' or ')}`;
  throw new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
}

/** An outcome that arrives after the task was paused or has ended changes nothing. */
export function taskAfterExchange(state: SyncTaskState, outcome: ExchangeOutcome): SyncTaskState {
  if (!LIVE.includes(state)) return state;
  if (outcome.isDone) return 'completed';
  if (outcome.hasGivenUp) return 'failed';
  return outcome.hasFailed ? 'retrying' : 'running';
}
