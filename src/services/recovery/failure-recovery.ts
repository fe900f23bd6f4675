// Recovers a failed node: restarts it, waits until it works, and lets it rejoin. The host supplies
// each step. This code itself sends no request to a node, and changes no cluster.
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { HostEmitter, pause, systemClock, withDeadline } from '../../host/index.ts';
import { checkOptions, SIGNAL } from '../../lib/check-arguments.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import type { NodeInfo } from '../registry/node-info.ts';
import { LocalLocks } from './local-locks.ts';
import {
  checkRecovery,
  type FailureRecoveryOptions,
  type RecoveryLocks,
} from './recovery-options.ts';

/** The steps of a recovery, in order. */
export type RecoveryStepName = 'restart' | 'verify' | 'rejoin';

/** The events of `FailureRecovery`. */
export interface RecoveryEvents {
  /** A step begins. `attempt` counts from 1. */
  step: (event: {
    readonly node: string;
    readonly step: RecoveryStepName;
    readonly attempt: number;
  }) => void;
  /** The node works, and has rejoined. */
  recovered: (event: { readonly node: string }) => void;
  /** The recovery has failed, or was given up. */
  gaveUp: (event: { readonly node: string; readonly error: unknown }) => void;
}

/** The current step of a recovery, and why its last attempt failed. */
interface RecoveryProgress {
  readonly node: NodeInfo;
  step: RecoveryStepName | 'lock';
  attempt: number;
  failure: string;
}

/** The interval between checks of a restarted node, and the timeout of one check. */
const VERIFY_EVERY_MS = 1000;
const VERIFY_TIMEOUT_MS = 5000;

/**
 * Recovers failed nodes. A node that already works is not restarted: another process may have
 * recovered it, or it was never down.
 */
export class FailureRecovery extends HostEmitter<RecoveryEvents> {
  readonly #options: FailureRecoveryOptions;
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #locks: RecoveryLocks;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: FailureRecoveryOptions) {
    super();
    checkRecovery(options);
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#locks = options.locks ?? new LocalLocks();
  }

  /**
   * Resolves when the node works and has rejoined. If another recovery of it is running, this waits
   * for that one, and then checks whether anything is left to do.
   *
   * Rejects with ERR_RECOVERY when all attempts have failed, with ERR_TIMEOUT after
   * `recoveryTimeoutMs`, with ERR_ABORTED, and with ERR_LEASE_LOST when the lock was lost. The
   * message names the step that failed, and why.
   */
  async recoverNode(
    node: NodeInfo,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<void> {
    checkOptions('recoverNode', options, { signal: SIGNAL });
    const { recoveryTimeoutMs: ms = 300_000 } = this.#options;
    const progress: RecoveryProgress = { node, step: 'lock', attempt: 0, failure: '' };
    const late = () => failed('ERR_TIMEOUT', progress, `took longer than ${ms} ms`);
    const { signal } = options;
    const deadline = { clock: this.#clock, ms, late };
    // The inner deadline releases the lock, even if a step hangs and ignores its signal.
    const recover = (outer: AbortSignal, held: AbortSignal) =>
      withDeadline({ ...deadline, signal: outer, closing: held }, (until) =>
        this.#recover(progress, until),
      );
    try {
      await withDeadline({ ...deadline, signal }, (until) =>
        this.#locks.run(`recover/${node.id}`, (held) => recover(until, held.signal), {
          signal: until,
        }),
      );
    } catch (cause) {
      const isGivenUp = signal?.aborted === true;
      const error = isGivenUp ? failed('ERR_ABORTED', progress, 'was given up', cause) : cause;
      this.emit('gaveUp', { node: node.id, error });
      throw error;
    }
    this.emit('recovered', { node: node.id });
  }

  async #recover(progress: RecoveryProgress, signal: AbortSignal): Promise<void> {
    const { maxRetries = 3, retryIntervalMs = 10_000 } = this.#options;
    for (;;) {
      signal.throwIfAborted();
      progress.attempt += 1;
      try {
        return await this.#attempt(progress, signal);
      } catch (cause) {
        signal.throwIfAborted();
        progress.failure = `${progress.step} failed: ${messageOf(cause)}`;
        if (progress.attempt > maxRetries) {
          const times = `has failed ${progress.attempt} times`;
          throw failed('ERR_RECOVERY', progress, times, cause);
        }
      }
      await pause(this.#clock, retryIntervalMs, signal);
    }
  }

  async #attempt(progress: RecoveryProgress, signal: AbortSignal): Promise<void> {
    const { graceMs = 30_000, rejoin, restart } = this.#options;
    const { node } = progress;
    this.#begin('verify', progress);
    const reason = await this.#verify(node, signal);
    if (reason !== undefined) {
      signal.throwIfAborted();
      if (restart !== undefined) {
        this.#begin('restart', progress);
        await restart(node, signal);
        this.#begin('verify', progress);
      }
      await this.#waitUntilItWorks(node, graceMs, signal);
    }
    signal.throwIfAborted();
    if (rejoin === undefined) return;
    this.#begin('rejoin', progress);
    await rejoin(node, signal);
  }

  async #waitUntilItWorks(node: NodeInfo, graceMs: number, signal: AbortSignal): Promise<void> {
    const endMs = this.#clock.now() + graceMs;
    for (;;) {
      signal.throwIfAborted();
      const reason = await this.#verify(node, signal);
      if (reason === undefined) return;
      if (this.#clock.now() >= endMs) {
        throw new Error(`after ${graceMs} ms, it does not work: ${reason}`);
      }
      await pause(this.#clock, VERIFY_EVERY_MS, signal);
    }
  }

  /** Returns why the node does not work, or undefined if it does. A check that hangs is retried. */
  async #verify(node: NodeInfo, signal: AbortSignal): Promise<string | undefined> {
    const late = () => new Error(`no response within ${VERIFY_TIMEOUT_MS} ms`);
    const deadline = { clock: this.#clock, ms: VERIFY_TIMEOUT_MS, late, signal };
    try {
      const works = await withDeadline(deadline, (until) => this.#options.verify(node, until));
      return works === true ? undefined : 'verify returned false';
    } catch (error) {
      return messageOf(error);
    }
  }

  #begin(step: RecoveryStepName, progress: RecoveryProgress): void {
    progress.step = step;
    this.emit('step', { node: progress.node.id, step, attempt: progress.attempt });
  }
}

function failed(
  code: 'ERR_RECOVERY' | 'ERR_TIMEOUT' | 'ERR_ABORTED',
  { failure, node, step }: RecoveryProgress,
  what: string,
  cause?: unknown,
): CoxswainError {
  const doing = step === 'lock' ? 'while waiting for another recovery of it' : `during ${step}`;
  const reason = failure === '' ? doing : failure;
  const message = `the recovery of '${node.id}' ${what}: ${reason}`;
  return new CoxswainError(code, message, { cause, retryable: true });
}
