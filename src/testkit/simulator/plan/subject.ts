// The subject of a simulation: a state machine, what clients do with it, and what must always be
// true for it.
import type { Codec, StateMachine } from '../../../contracts/index.ts';
import type { Model } from '../../checkers/index.ts';
import type { Random } from './random.ts';

/**
 * The part of a state machine that is simulated. Snapshots are not, and `query` only if
 * `workload.isRead` is defined.
 */
export type SimulatedMachine<C, R> = Pick<StateMachine<C, R>, 'apply' | 'digest'>;

/** The state machine and the workload that `simulate` tests. */
export interface Subject<C, R, M = SimulatedMachine<C, R>> {
  /**
   * Creates a state machine without any state. It is called for each member, and again at each
   * restart, after which the whole log is applied.
   */
  readonly machine: () => M & SimulatedMachine<C, R>;
  readonly workload: Workload<NoInfer<C>>;
  /**
   * Called after every command on every member. It reports a violation by throwing or by returning
   * false. It must be synchronous and change nothing.
   */
  readonly invariant?: ((machine: M) => unknown) | undefined;
  /** What clients see must be linearizable with respect to this model. */
  readonly model?: Model<unknown, NoInfer<C>, NoInfer<R>> | undefined;
  /** Each member gets a decoded copy of each command. Default: `msgpack()`. */
  readonly codec?: Codec<NoInfer<C>> | undefined;
}

/** The subject cannot be simulated. This is not a violation, but a mistake of the caller. */
export class SubjectError extends TypeError {}

/** Generates the commands of the simulated clients. */
export interface Workload<C> {
  /**
   * Returns the next command of a client. Clients are numbered from 0, and their turns from 1,
   * including those in which they do nothing. It must depend on nothing but its arguments, since
   * runs are repeated.
   */
  next(draw: Random, client: number, turn: number): C;
  /**
   * Returns true for a command that changes nothing. Most of those are then not proposed, but
   * passed to `query`, on any member and with any consistency. `query` must give the same answer as
   * `apply` would. Default: no command is a read.
   */
  isRead?(command: C): boolean;
  /** The number of clients. Default: drawn from the seed, from 1 to 10. */
  readonly clients?: number | undefined;
  /**
   * If true, a client that gets no answer sends the same command again, as one has to that cannot
   * know whether it was applied. Default: false.
   */
  readonly retry?: boolean | undefined;
  /** The number of calls that one client makes at the same time. Default: 1. */
  readonly concurrency?: number | undefined;
}
