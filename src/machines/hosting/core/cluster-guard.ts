// Tells the node what it has to know about custom machines, which can fail one by one. Until the
// member has an observer, the guard lets everything pass.
import type { Quota } from '../../../contracts/index.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import type { BlockedAddition, MachineGuard } from '../../abilities/index.ts';
import { kindOfCall, nameOfCall, readsNone } from '../../index.ts';
import { checksumOfCall, projectionOfCommand } from './change-entries.ts';
import type { CallGate } from './cluster-observer.ts';
import {
  beginsCustomCall,
  type ClusterCommand,
  headBytesOfCall,
  isCustomCall,
} from './commands.ts';
import { footprintOf, writtenFor } from './footprints.ts';
import type { SupervisedMachine } from './supervised-machine.ts';

type Answers = 'reasons' | 'refusalOf';

export interface GuardDeps extends Pick<MachineGuard, 'progressMs' | 'snapshotObstacle'> {
  readonly defined: readonly { readonly holdsKeys: boolean }[];
  readonly isComparable: boolean;
  readonly machines: readonly unknown[];
  readonly release: { readonly hold: { readonly keysVersion: number } };
  readonly observer:
    | (Pick<MachineGuard, Answers> & {
        waiting: MachineGuard['waitingVersions'];
        readonly additions: { readonly blocked: readonly BlockedAddition[] };
        readonly startGate: CallGate;
        readonly states: Pick<MachineGuard, 'removalObstacle'>;
      })
    | undefined;
  isActive(name: string): boolean;
  find(name: string): SupervisedMachine | undefined;
  reachedQuota(name: string | undefined): Quota | undefined;
  maxUnapplied(name: string | undefined): number;
}

export function guardOf(machine: GuardDeps, evaluator: MachineGuard['evaluator']): MachineGuard {
  const nameIn = (command: unknown) => (isCustomCall(command) ? command.machine : undefined);
  const isActive = (name: string) => machine.isActive(name);
  return {
    evaluator,
    get hasMachines() {
      return machine.machines.length > 0;
    },
    // A member of 0.8.0 can come back until every state has passed the trial of its conversion.
    get maxAnnouncedVersion() {
      const isHeld = machine.defined.some(({ holdsKeys }) => holdsKeys);
      return isHeld ? KV_SINCE.conversions - 1 : machine.release.hold.keysVersion;
    },
    checksumOfCall,
    footprintOf: (command) => footprintOf(command as ClusterCommand, isActive),
    writtenFor,
    readsNone,
    projectionOf: projectionOfCommand,
    get progressMs() {
      return machine.progressMs;
    },
    reasons: () => machine.observer?.reasons() ?? [],
    isComparable: () => machine.isComparable,
    waitingVersions: () => machine.observer?.waiting() ?? [],
    blockedAdditions: () => machine.observer?.additions.blocked ?? [],
    snapshotObstacle: () => machine.snapshotObstacle(),
    isGuarded: beginsCustomCall,
    headBytes: headBytesOfCall,
    quotaOf: (command) => machine.reachedQuota(nameIn(command)),
    refusalOf: (command) => machine.observer?.refusalOf(command),
    removalObstacle: (departure) => machine.observer?.states.removalObstacle(departure),
    maxUnapplied: (command) => machine.maxUnapplied(nameIn(command)),
    nameOfQuery: (query) =>
      isCustomCall(query) ? `${query.machine} ${nameOfCall(query.call)}` : '',
    untilAnswerable(query) {
      if (!isCustomCall(query)) return undefined;
      const starting = machine.observer?.startGate.untilOpen(query.machine);
      if (kindOfCall(query.call) === 'describe') return starting;
      const untilIdle = () => machine.find(query.machine)?.betweenSteps(() => undefined);
      return starting === undefined ? untilIdle() : starting.then(untilIdle);
    },
  };
}
