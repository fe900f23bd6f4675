// A witness watches a run from outside. Traces and exported scripts are made from what it sees.
import type { Effect, RaftEvent } from '../../raft/index.ts';
import type { Letter, Op, SimMember } from './member/sim-member.ts';

/** All times are those of the run, in ms. Members have clocks of their own. */
export interface Witness {
  /** After each step, before its effects are run. For a step that threw, there are no effects. */
  stepped?(step: WitnessedStep): void;
  /** A message leaves its member. */
  sent?(envelope: Letter): void;
  /**
   * A disk has completed a write, which consists of `merged` requested writes. This is before the
   * member's step.
   */
  written?(member: SimMember, merged: number): void;
  /** A member has crashed. `kept` writes became durable in its last moment. */
  crashed?(member: SimMember, kept: number, forgot: boolean, atMs: number): void;
  /** A member that is down gets an empty store. */
  wiped?(member: SimMember, atMs: number): void;
  /** A member has restarted with what its disk holds. This is before its first step. */
  restarted?(member: SimMember, atMs: number): void;
}

export interface WitnessedStep {
  readonly event: RaftEvent;
  readonly member: SimMember;
  readonly effects: readonly Effect[];
  readonly atMs: number;
  /** The commands, if the step was a proposal. */
  readonly ops: readonly Op[];
  /** The envelope, if the step received a message. */
  readonly envelope: Letter | undefined;
}
