// The options of FailureRecovery and their validation.
import type { Clock } from '../../contracts/index.ts';
import {
  checkArgument,
  checkOptions,
  FUNCTION,
  MILLISECONDS,
  type Rules,
  TIMER_CLOCK,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import type { NodeInfo } from '../registry/node-info.ts';

/** A recovery step that the host implements. Pass on the signal, which aborts at the timeout. */
export type RecoveryStep<T = void> = (node: NodeInfo, signal: AbortSignal) => PromiseLike<T>;

/** The part of `Locks` that a recovery needs. */
export interface RecoveryLocks {
  /** Runs the work while holding the named lock. */
  run<T>(
    name: string,
    work: (held: { readonly signal: AbortSignal }) => PromiseLike<T>,
    options?: { readonly signal?: AbortSignal },
  ): Promise<T>;
}

/** The options of `FailureRecovery`. */
export interface FailureRecoveryOptions {
  /**
   * Restarts the node, for example through a process manager. Default: nothing, for nodes that are
   * restarted by something else.
   */
  readonly restart?: RecoveryStep;
  /** Returns whether the node works. Throwing means that it does not work yet. */
  readonly verify: RecoveryStep<boolean>;
  /**
   * Brings a node that works back into its cluster, such as with `rejoinMember`. Default: nothing.
   */
  readonly rejoin?: RecoveryStep;
  /** How long a recovery may take, with all attempts, in ms. Default 300 000. */
  readonly recoveryTimeoutMs?: number;
  /** The number of attempts after the first one. Default 3. */
  readonly maxRetries?: number;
  /** How long to wait before the next attempt, in ms. Default 10 000. */
  readonly retryIntervalMs?: number;
  /**
   * The time that a restarted node has to start working, in ms. It is not restarted again before
   * that. Default 30 000.
   */
  readonly graceMs?: number;
  /**
   * A `Locks`. Give it to all observers that may recover the same nodes, so that only one of them
   * does. Default: only recoveries by this object wait for each other.
   */
  readonly locks?: RecoveryLocks;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

const RULES: Rules = {
  restart: FUNCTION,
  verify: FUNCTION,
  rejoin: FUNCTION,
  recoveryTimeoutMs: MILLISECONDS,
  maxRetries: wholeNumber(0, 1000),
  retryIntervalMs: MILLISECONDS,
  graceMs: MILLISECONDS,
  locks: withMethods('run'),
  clock: TIMER_CLOCK,
};

/** Throws ERR_INVALID_OPTION. */
export function checkRecovery(options: FailureRecoveryOptions): void {
  checkOptions('FailureRecovery', options, RULES);
  checkArgument('FailureRecovery: verify', options.verify, FUNCTION);
}
