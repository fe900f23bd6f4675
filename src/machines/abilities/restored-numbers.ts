// What a node needs from a machine so that no number repeats after a restore.

export interface RecoveringMachine {
  /**
   * The commands that a node logs when it first opens a store from `recover`, before any other.
   * `store` differs between two restores of one backup.
   */
  recoveryCommands(store: string, wallMs: number): readonly unknown[];
}

export interface TokenTimingMachine {
  /** Below this machine version, members of 0.8.0 may lead, whose tokens are log indexes. */
  readonly timedTokensSince: number;
}
