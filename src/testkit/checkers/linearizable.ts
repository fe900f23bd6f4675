// Checks whether a history is linearizable: whether there is, for each key, an order of its
// operations that the model allows, and in which an operation that returned before another was
// called also comes before it. The search for that order is in search.ts. This file divides the
// history by key, and cuts a failing one down to the part that shows the failure.
import { CoxswainError } from '../../errors.ts';
import { checkHistory, type History, type Operation } from './history.ts';
import type { Model } from './model.ts';
import { searchOrder } from './search.ts';
import { shorten } from './shorten.ts';

/** The options of `checkLinearizable`. */
export interface LinearizableOptions {
  /**
   * How many steps of the model to try for one key before the verdict is `undecided`. This is a
   * count and not a time, so a verdict is the same on every machine. Default: 5,000,000, which
   * takes some seconds, and up to about 1 GB of memory if every step leads to a new state.
   */
  readonly maxSteps?: number;
}

/**
 * The result of a check. `steps` is the number of steps of the model that were tried. `key` is
 * undefined if there are no keys.
 */
export type LinearizableReport<I, O> =
  | {
      readonly verdict: 'linearizable';
      /**
       * For each key, one order that explains the history, without unknown operations that it does
       * not need.
       */
      readonly orders: ReadonlyMap<string | undefined, History<I, O>>;
      readonly steps: number;
    }
  | {
      readonly verdict: 'not-linearizable';
      /**
       * The first key whose operations cannot be explained. Keys are checked in the order of their
       * first calls.
       */
      readonly key: string | undefined;
      /**
       * The operations on that key up to the first return that cannot be explained, in the order of
       * their calls. Operations in progress at that moment are `unknown`, without an output or a
       * return. These operations alone are not linearizable, and without that last return they are.
       * (They can be more than necessary if it would take more than `maxSteps` to check fewer.)
       */
      readonly prefix: History<I, O>;
      /** The operation whose return cannot be explained. */
      readonly unexplained: Operation<I, O>;
      /** One order that explains `prefix` if `unexplained` had not returned yet. */
      readonly order: History<I, O>;
      readonly steps: number;
    }
  | {
      readonly verdict: 'undecided';
      /** The first key that took too many steps. No other key was found to fail. */
      readonly key: string | undefined;
      readonly steps: number;
    };

const DEFAULT_MAX_STEPS = 5_000_000;

/**
 * Checks whether `history` is linearizable (Herlihy and Wing, 1990) with respect to `model`.
 *
 * The time is about linear in the number of operations while few of them overlap. It can be
 * exponential in the number of operations that overlap or have an unknown outcome. To keep it fast,
 * write values that differ, and use some hundred operations and at most about twenty unknown ones
 * for each key.
 *
 * Throws ERR_INVALID_OPTION for an operation without its times, and if `maxSteps` is not above 0.
 */
export function checkLinearizable<S, I, O>(
  history: History<I, O>,
  model: Model<S, I, O>,
  options: LinearizableOptions = {},
): LinearizableReport<I, O> {
  const { maxSteps = DEFAULT_MAX_STEPS } = options;
  if (!(maxSteps > 0)) {
    throw new CoxswainError(
      'ERR_INVALID_OPTION',
      `maxSteps is ${maxSteps}; accepted: a number above 0`,
    );
  }
  checkHistory(history);
  const orders = new Map<string | undefined, History<I, O>>();
  let steps = 0;
  let undecided: { readonly key: string | undefined } | undefined;
  for (const [key, operations] of divide(history, model)) {
    const found = searchOrder(operations, model, maxSteps);
    steps += found.steps;
    if (found.end === 'found') orders.set(key, found.order);
    else if (found.end === 'gave-up') undecided ??= { key };
    else {
      const failure = shorten(operations, model, found.barrier, maxSteps);
      return { verdict: 'not-linearizable', key, ...failure, steps: steps + failure.steps };
    }
  }
  if (undecided !== undefined) return { verdict: 'undecided', key: undecided.key, steps };
  return { verdict: 'linearizable', orders, steps };
}

/** The operations on each key in the order of their calls, without those that did not happen. */
function divide<S, I, O>(
  history: History<I, O>,
  model: Model<S, I, O>,
): ReadonlyMap<string | undefined, Operation<I, O>[]> {
  const parts = new Map<string | undefined, Operation<I, O>[]>();
  const byCall = [...history].sort((one, other) => one.callAt - other.callAt);
  for (const operation of byCall) {
    if (operation.outcome === 'failed') continue;
    const key = model.key === undefined ? operation.key : model.key(operation.input);
    const part = parts.get(key);
    if (part === undefined) parts.set(key, [operation]);
    else part.push(operation);
  }
  return parts;
}
