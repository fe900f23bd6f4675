// How a host's own code uses a replicated state machine: `propose` changes it, `read` queries it. A
// `RaftNode` is a `Proposer`.

/**
 * Which commands the answer to a read must include.
 *
 * - `linearizable`: every command that was acknowledged on any member before the call (thesis
 *   §6.4). A majority confirms that the leader is still the leader. That takes a round trip, which
 *   all waiting reads share.
 * - `lease`: the same, as long as no member's clock runs faster than another's by more than
 *   `lease.maxClockDrift`. A leader that has heard from a majority a moment ago asks nobody (thesis
 *   §6.4.1). With `lease.readMs`, any member can hold a lease. Without a lease, it is the same as
 *   `linearizable`.
 * - `{ maxStalenessMs }`: every command that was acknowledged at least that long before the call,
 *   by this member's own clock. This member answers if it can be sure of that. Otherwise it is the
 *   same as `linearizable`.
 * - `{ atLeastIndex }`: the command at that index and all before it. The read waits until this
 *   member has applied them. Use it to see what you have written or read on another member.
 * - `local`: whatever this member has applied. It waits for no other member. After a restart it
 *   waits until this member has replayed its own log: all that it had applied before an orderly
 *   close, or up to its stored commit index after a crash.
 *
 * @category Requests and results
 */
export type Consistency =
  | 'linearizable'
  | 'lease'
  | 'local'
  | { readonly maxStalenessMs: number }
  | { readonly atLeastIndex: number };

/**
 * Limits how long a call waits.
 *
 * @category Requests and results
 */
export interface WaitOptions {
  /** Ends the wait. It does not take the command back. */
  readonly signal?: AbortSignal | undefined;
  /** How long to wait, in ms, at least 1. Default: the node's `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/**
 * The options of a read.
 *
 * @category Requests and results
 */
export interface ReadOptions extends WaitOptions {
  /** Default: `linearizable`. */
  readonly consistency?: Consistency | undefined;
}

/**
 * The result of a command that was applied, and the position of its log entry.
 *
 * @category Requests and results
 */
export interface Proposed<R> {
  readonly result: R;
  readonly index: number;
  readonly term: number;
}

/**
 * Proposes commands to a replicated state machine, and reads from it. A `RaftNode` is one.
 *
 * @category Building blocks
 */
export interface Proposer<C, R, Q = never, A = never> {
  propose(command: C, options?: WaitOptions): Promise<Proposed<R>>;
  read(query: Q, options?: ReadOptions): Promise<A>;
}
