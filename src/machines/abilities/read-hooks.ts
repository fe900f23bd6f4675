// How a state machine takes part in the reads of its node, whoever makes them.
import type { ReadOptions } from '../../contracts/index.ts';

export interface ReadHooks {
  /**
   * Resolves with the answer, which may come from another member. `readHere` reads this member's
   * state, as the node does without the hook.
   */
  route:
    | ((
        query: unknown,
        options: ReadOptions,
        readHere: (options: ReadOptions) => Promise<unknown>,
      ) => Promise<unknown>)
    | undefined;
  /** The `QueryFeed` for live queries, if the machine knows better than the node what changes. */
  queryFeed: object | undefined;
}

/** A state machine with read hooks. It may set them at any time. */
export interface HookedMachine {
  readonly readHooks: ReadHooks | undefined;
}
