// Tells live queries when the state behind a proposer may have changed.
import type { Cancel, Clock, Consistency } from '../../contracts/index.ts';
import type { ReadHooks } from './read-hooks.ts';

export interface StateChanges {
  readonly clock: Clock;
  /** Those of the state machine, which may have a feed of its own. */
  readonly hooks?: ReadHooks | undefined;
  /**
   * Calls `changed` whenever a read may give another answer than before, or may fail. The call may
   * come while an entry is being applied, so `changed` must not read at once.
   */
  subscribe(changed: () => void): Cancel;
  /** The consistency with which a read includes all changes that were reported so far. */
  consistency(): Consistency;
}

/** A proposer that reports the changes of its state. */
export interface ReportingProposer {
  readonly stateChanges: StateChanges | undefined;
}
