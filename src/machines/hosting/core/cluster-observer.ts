// What the state machine of `openCluster` tells and asks the supervision of its custom machines.
import type { ApplyContext } from '../../../contracts/index.ts';
import type { CoxswainError } from '../../../errors.ts';
import type {
  BlockedAddition,
  GuardReason,
  MachineGuard,
  WaitingVersion,
} from '../../abilities/index.ts';
import type { MachineCall } from '../../index.ts';
import type { KeepLease, SupervisionCommand } from './commands.ts';
import type { MachineObserver } from './machine-observer.ts';
import type { SupervisedMachine } from './supervised-machine.ts';

/** What the leader changes in the requests to an outbox, before it logs them. */
export interface RequestAmender {
  /** Returns the same call if there is nothing to change. */
  amend(supervised: SupervisedMachine, call: MachineCall, entry: ApplyContext): MachineCall;
  /** True if a machine with messages or dead letters was last measured well past its quota. */
  isOverfull(machine: string): boolean;
  keepLease(command: KeepLease, entry: ApplyContext): boolean;
}

/** What the state machine asks of `../supervision/start-gate.ts`. */
export interface CallGate {
  holds(machine: string): boolean;
  untilOpen(machine: string): Promise<void> | undefined;
}

/** What becomes of the calls of a machine that this build lacks. */
export interface MissingCalls {
  /** The machines whose calls this leader holds, because a member with their code is to lead. */
  readonly awaited: readonly string[];
  refusalOfQuery(machine: string): CoxswainError | undefined;
}

export interface ClusterObserver extends MachineObserver<SupervisedMachine> {
  /** Machines have become active, were raised, or were restored from a snapshot. */
  changed(how: 'raised' | 'restored', index: number): void;
  /** A transactional version has replaced the state of a machine. */
  started(machine: string, index: number): void;
  removed(machine: string, index: number): void;
  apply(command: SupervisionCommand, context: ApplyContext): void;
  readonly additions: { readonly blocked: readonly BlockedAddition[] };
  readonly startGate: CallGate;
  readonly missing: MissingCalls;
  readonly requests: RequestAmender;
  readonly states: Pick<MachineGuard, 'removalObstacle'>;
  /** The active version of the keys, which the keys themselves learn only at their next command. */
  keysVersion(): number;
  reasons(): readonly GuardReason[];
  waiting(): readonly WaitingVersion[];
  refusalOf(command: unknown): CoxswainError | undefined;
  /** True until this leader has applied the entries of its predecessors. */
  isBehind(): boolean;
}
