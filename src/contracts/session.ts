// Sessions: commands that are applied exactly once, even when they are sent again.
import type { Proposed, WaitOptions } from './proposer.ts';

/**
 * A session numbers its commands. Every member remembers which numbers were applied, and with what
 * result, so a command can be sent again without harm.
 *
 * The session is part of the log. It survives a change of leader, but not the node that opened it.
 * It expires when it was not used for `sessions.idleMs` of log time.
 *
 * A session has room for 1024 commands, counted from the oldest one that is in progress or whose
 * outcome is unknown. One more makes room by giving up the oldest commands whose outcome is
 * unknown, unless `outcome` is being asked for them. They are never applied from then on, and
 * `outcome` can no longer tell whether they were. While the oldest command is in progress, the call
 * is refused with ERR_QUEUE_FULL instead.
 *
 * @category Requests and results
 */
export interface Session<C, R> {
  /** The index of the log entry that opened the session. */
  readonly id: number;

  /**
   * Proposes a command, and sends it again after a change of leader or a lost message until the
   * call times out. It is applied at most once all the same. Commands of calls that overlap can be
   * applied in any order.
   *
   * It rejects like `Proposer.propose`, and with ERR_SESSION_EXPIRED. If the error's outcome is
   * `unknown`, pass its `sequence` to `outcome`. If the outcome is `not-applied`, the command is
   * never applied. With ERR_RESULT_LOST it was applied, but a restart has lost its result.
   */
  propose(command: C, options?: WaitOptions): Promise<Proposed<R>>;

  /**
   * Decides what became of a command whose outcome is unknown: it has been applied by now, or it
   * never will be. Each command can be asked about once, since its result is then forgotten.
   *
   * It rejects with ERR_INVALID_OPTION for a sequence that was never used, is in progress, or was
   * decided before. Otherwise it rejects like `Proposer.propose`, and can be called again. The
   * error's outcome is always `unknown`: it says nothing about the command.
   */
  outcome(sequence: number, options?: WaitOptions): Promise<SessionOutcome<R>>;

  /**
   * Closes the session when its calls have ended, so that another one can take its place. Later
   * calls reject with ERR_CLOSED. If it rejects because it timed out, call it again, or let the
   * session expire.
   */
  close(options?: WaitOptions): Promise<void>;
}

/**
 * What became of a command. `result` is undefined when it could not be encoded, sent or decoded.
 *
 * @category Requests and results
 */
export type SessionOutcome<R> =
  | { readonly applied: true; readonly index: number; readonly result?: R }
  | { readonly applied: false };
