// Histories: what clients asked for, and what they were told. Every checker reads a run in this
// form. This file also checks that a history is complete.
import { invalidArgument } from '../../lib/error-helpers.ts';

/**
 * What became of an operation, as far as its client knows.
 *
 * - `ok`: it happened between its call and its return, and `output` is the answer. A refusal that
 *   is an answer is `ok`: a compare-and-set that found another value is `ok` with the output
 *   `false`.
 * - `failed`: it surely did not happen, and never will. Checkers ignore it.
 * - `unknown`: it may have happened at any time after its call, may happen later, or never will: a
 *   timeout, a lost connection, or a call that was in progress when the run ended.
 *
 * If in doubt, use `unknown`: an operation that is `failed` but did happen is reported as a
 * violation.
 */
export type OperationOutcome = 'ok' | 'failed' | 'unknown';

/** One call of one client. `I` and `O` are the inputs and outputs of a `Model`. */
export interface Operation<I = unknown, O = unknown> {
  /** The client that called. It is for people who read a report: checkers compare only times. */
  readonly client: string | number;
  /** A name for reports. Checkers read `input`. */
  readonly op?: string;
  /**
   * The object that was called, if the model's inputs do not name it. Each key is checked by
   * itself.
   */
  readonly key?: string;
  readonly input: I;
  /** The answer. It is read only if `outcome` is `ok`. */
  readonly output?: O | undefined;
  /**
   * When the operation was called and when it returned, in any unit: only the order matters. If a
   * return and a call have the same time, neither came first, so a counter of events finds more
   * than a coarse clock. Use one clock for all clients, never the clocks of several machines.
   */
  readonly callAt: number;
  /** Required if `outcome` is `ok`, and then not before `callAt`. Otherwise it is ignored. */
  readonly returnAt?: number | undefined;
  readonly outcome: OperationOutcome;
}

/** Operations in any order. */
export type History<I = unknown, O = unknown> = readonly Operation<I, O>[];

/** An operation that has returned. */
export type Returned<I, O> = Operation<I, O> & { readonly returnAt: number };

export function isReturned<I, O>(operation: Operation<I, O>): operation is Returned<I, O> {
  return operation.outcome === 'ok' && operation.returnAt !== undefined;
}

/**
 * Throws ERR_INVALID_OPTION if an operation is not complete, and names it by its place in the
 * history.
 */
export function checkHistory(history: History): void {
  history.forEach((operation, place) => {
    const fault = findFault(operation);
    if (fault === undefined) return;
    throw invalidArgument(`operation ${place} of the history: ${fault}`);
  });
}

function findFault({ callAt, returnAt, outcome }: Operation): string | undefined {
  if (outcome !== 'ok' && outcome !== 'failed' && outcome !== 'unknown') {
    return `its outcome is ${String(outcome)}; accepted: ok, failed, unknown`;
  }
  if (!Number.isFinite(callAt)) return `callAt is ${callAt}`;
  if (outcome !== 'ok') return undefined;
  if (!Number.isFinite(returnAt)) return `its outcome is ok, but its returnAt is ${returnAt}`;
  return Number(returnAt) < callAt
    ? `it returned at ${returnAt}, before it was called at ${callAt}`
    : undefined;
}
