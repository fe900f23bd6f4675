// What a node needs from a machine so that no number repeats after a restore.

/** The facts from which a restored machine makes its commands. */
export interface RecoveryContext {
  readonly wallMs: number;
  /** Differs between two restores of one backup. */
  readonly store: string;
}

export interface RecoveringMachine {
  /** The commands that a node logs when it first opens a store from `recover`, before any other. */
  recoveryCommands(context: RecoveryContext): readonly unknown[];
}

export interface TokenTimingMachine {
  /** Below this machine version, members of 0.8.0 may lead, whose tokens are log indexes. */
  readonly timedTokensSince: number;
}
