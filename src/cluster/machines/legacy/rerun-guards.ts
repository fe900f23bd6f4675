// The interface of the guards that exist only because every member runs a machine's commands again,
// now and at each replay. The user's code may differ between members, and between two starts.
//
//   stand-ins.ts, logged-reads.ts        code of a later version gives no results
//   outcome-comparisons.ts               members whose commands had other outcomes are found early
//   verdict-provenance.ts, disputes.ts   the state that has given the results is kept
//   kept-results.ts, replaced-states.ts  so are the results themselves
//   last-comparison.ts                   a leader with other code is compared before it closes
//   peer-code.ts, code-history.ts        fingerprints name edited, added and removed commands
//   early-snapshots.ts                   a restart has little to replay
//
// `member-guards.ts` puts them together. A member has them only if one of its machines
// `rerunsCommands`, and only such a machine has a `StepRecord`. Digests, the majority's repair and
// the trial of a migration need none of this, and are in `../supervision`.
import type { ApplyContext } from '../../../contracts/index.ts';
import type { CoxswainError } from '../../../errors.ts';
import type { ServedDispute } from '../../../http/internal.ts';
import type { KeptAnswer } from '../../../machines/abilities/index.ts';
import type { NodeStatus } from '../../../node/index.ts';
import type { MachineReport, StateVerdict } from '../../rules/index.ts';
import type { CustomCall, SupervisionCommand } from '../core/commands.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { LocalReport } from '../supervision/checks.ts';
import type { CallKind } from './outcomes.ts';

/** The reports about one machine at one check, as far as they have been applied. */
export interface MachineRound {
  /** The entry of the check. */
  readonly index: number;
  readonly reports: ReadonlyMap<string, MachineReport>;
  /** This member's own report. */
  readonly local: LocalReport | undefined;
}

export interface JudgedRound extends Omit<MachineRound, 'local'> {
  readonly verdict: StateVerdict;
  /** False if an earlier process has made this member's report, so it may be of another state. */
  readonly isOurs: boolean;
}

export interface RerunGuards {
  // The life of the member.

  /** This member has applied what the cluster had committed at its start. */
  caughtUp(): void;
  elected(term: number): void;
  /** Returns when the next step is due. */
  step(status: NodeStatus): number;
  /** Resolves with the member that should lead next, if that matters. It never rejects. */
  prepareHandover(): Promise<string | undefined>;
  /** Call it when the member no longer leads, just before its node is closed. */
  close(): Promise<void>;

  // Entries. These methods are called while the node applies one.

  /** A command is about to run, or a function without a caller has run. */
  called(supervised: SupervisedMachine, kind: CallKind, name: string, index: number): void;
  applied(command: SupervisionCommand, context: ApplyContext): void;
  /** The last chunk of a repair was applied, at this entry. */
  repaired(machine: string, index: number, source: string): void;
  /** A snapshot replaces the states once this has resolved. */
  restoring(): Promise<void>;
  changed(how: 'raised' | 'restored', index: number): void;
  /** As `MachineGuard.recalled`. */
  recalled(kept: KeptAnswer, loggedTerm?: number): void;

  // Comparisons, in the order of the calls for one report.

  /** An earlier process on this store has logged these reports for the same check. */
  reportedBefore(local: readonly LocalReport[], past: readonly MachineReport[]): void;
  /** The report of `member` has been added to the round. `judge` compares the states. */
  reported(
    supervised: SupervisedMachine,
    round: MachineRound,
    member: string,
    judge: () => void,
  ): void;
  judged(supervised: SupervisedMachine, round: JudgedRound): void;
  /** The operator has to choose between two states. */
  disputed(supervised: SupervisedMachine): void;
  /** All voters have the same state. */
  agreed(machine: string): void;
  /** The first command whose outcome has differed since then. */
  culpritOf(machine: string): string | undefined;

  // Questions.

  /** Why no snapshot may replace the log. */
  readonly snapshotHold: CoxswainError | undefined;
  /** True while the members should be asked again and again which code they run. */
  readonly isCodeUneven: boolean;
  /** True if callers get, or have got, the results that this code gives for entries of the term. */
  answersIn(machine: string, term: number): boolean;
  /** Why this leader does not log the call. */
  refusalOf(supervised: SupervisedMachine, call: CustomCall): CoxswainError | undefined;
  /** True for a moment before a migration or a leadership transfer, when no timer should fire. */
  defersTicks(): boolean;
  /** The machines whose calls this member could answer with the code of their version. */
  served(): readonly string[];
  /** A voter that has the code of an active version which this leader lacks. */
  betterLeader(status: NodeStatus): string | undefined;
  disputeOf(machine: string): ServedDispute;
}
