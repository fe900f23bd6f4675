// The types of machines that are written by hand: what the host gives, and the calls that it gets.

import type {
  Proposed,
  ReadOptions,
  StandardSchema,
  WaitOptions,
} from '../../../contracts/index.ts';
import type { AnswerOf, AnyMachine, CommandOf, QueryOf, ResultOf } from '../../combined/index.ts';

/**
 * Creates a `StateMachine` that is written by hand, as `() => new Total()` does. A member calls it
 * once, when it opens. A worker never calls it.
 */
export type MachineFactory = () => AnyMachine | PromiseLike<AnyMachine>;

/** The calls of the machine `M`, which is written by hand. */
export interface HandWrittenCalls<M> {
  /**
   * Checks the command by the machine's `input` schema, if it has one, and applies it exactly once.
   * It resolves and rejects like `RaftNode.propose`. It also rejects with ERR_INVALID_INPUT, with
   * ERR_VERSION_UNSUPPORTED until every member has the machine, and on a worker with
   * ERR_ACCESS_DENIED if the machine has no schema.
   */
  propose(command: InputOfMachine<M>, options?: WaitOptions): Promise<Proposed<ResultOf<M>>>;
  /**
   * Queries the machine, like `RaftNode.read`. On a worker, an error from `query` arrives as a
   * `MachineError`.
   */
  read(query: QueryOf<Required<M>>, options?: ReadOptions): Promise<AnswerOf<Required<M>>>;
}

/** What `propose` takes: the input of the machine's schema, or else the command of `apply`. */
export type InputOfMachine<M> = M extends { readonly input: StandardSchema<infer In, infer Out> }
  ? [Out] extends [CommandOf<M>]
    ? In
    : 'the output of the input schema must be a command that apply takes'
  : CommandOf<M>;
