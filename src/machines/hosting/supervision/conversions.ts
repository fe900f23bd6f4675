// Converts a machine whose log holds commands, as 0.8.0 and earlier releases wrote them.
//
// Such a log is replayed by the definition, exactly as it ran. Then the active version starts once
// more, or the next one starts (`version-starts.ts`). Either logs the whole state, so no later
// replay depends on those commands.
//
// Each member first tries that on a copy. Until its trial has passed, the member holds back the
// version of the keys, so that 0.8.0 can open its data directory again.
//
// A build that has edited the functions would give logged commands other results. It suspends the
// machine at such a command, which keeps the log. As the leader, it logs no call and fires no timer
// until the conversion (`DefinedPart.isEdited`). A held release may defer the conversion for days,
// so calls are then refused instead.

import { callLabel } from '../../../cluster/rules/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import type { NodeStatus } from '../../../node/index.ts';
import { pathOfTable } from '../../index.ts';
import type { DefinedPart } from '../core/defined-part.ts';
import type { CallKind } from '../core/machine-observer.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import { NEVER, PAUSE_FACTOR } from './dependencies.ts';
import { type NextStateDeps, NextStates } from './next-states.ts';
import type { PeerVersions } from './peer-versions.ts';
import { trialEntry, type VersionTrials } from './version-trials.ts';

export interface ConversionDeps extends NextStateDeps {
  readonly peers: PeerVersions;
  readonly trials: Pick<VersionTrials, 'failureOf'>;
  readonly versionsChanged: () => void;
}

interface Trial {
  /** The version with which the state can begin, or else why there is none. */
  readonly target?: number;
  readonly obstacle?: string | undefined;
  readonly againMs: number;
}

const RETRY_MS = 5000;

export class Conversions {
  readonly #deps: ConversionDeps;
  readonly #trials = new Map<string, Trial>();

  constructor(deps: ConversionDeps) {
    this.#deps = deps;
  }

  /** Stops a rolling upgrade at its first member, while the others still serve. */
  get obstacle(): string | undefined {
    const mixed = this.#deps.machine.inForce.filter((each) => !this.#isUpgraded(each));
    return mixed.map(({ name }) => this.obstacleOf(name)).find(Boolean);
  }

  /** One machine that holds back the keys also holds back the conversion of the others. */
  isBlocked(machine: string): boolean {
    const holds = ({ holdsKeys, name }: DefinedPart) => holdsKeys || name === machine;
    return this.#deps.machine.defined.some((part) => holds(part) && this.obstacleOf(part.name));
  }

  targetOf(machine: string): number | undefined {
    return this.#trials.get(machine)?.target;
  }

  obstacleOf(machine: string): string | undefined {
    if (this.#deps.machine.find(machine)?.isTransactional !== false) return undefined;
    // A command may have broken a rule since this member's trial, which the start then finds.
    return this.#trials.get(machine)?.obstacle ?? this.#deps.trials.failureOf(machine);
  }

  /** A leader logs commands only for the sake of members that run an earlier release. */
  refusalOf(supervised: SupervisedMachine): CoxswainError | undefined {
    const obstacle = this.obstacleOf(supervised.name) ?? this.#obstacleOfHold(supervised.name);
    if (obstacle === undefined || !this.#isUpgraded(supervised)) return undefined;
    return new CoxswainError('ERR_STATE_MACHINE', obstacle, { outcome: 'not-applied' });
  }

  /** A voter that can log the calls which this leader holds back, because it has edited them. */
  betterLeader({ electionTimeoutMs, followers, voters }: NodeStatus): string | undefined {
    const { machine, peers } = this.#deps;
    const edited = machine.defined.find(({ isEdited }) => isEdited)?.supervised;
    if (edited === undefined) return undefined;
    return followers.find(({ id, silentMs }) => {
      const isLive = voters.includes(id) && silentMs < electionTimeoutMs[0];
      return isLive && peers.logsCommands(id, edited);
    })?.id;
  }

  /** A logged command is about to run, or a timer or the end of a message has run. */
  called(supervised: SupervisedMachine, kind: CallKind, name: string, index: number): void {
    const { earlier, isEdited } = this.#deps.machine.definedPart(supervised.name) as DefinedPart;
    const label = callLabel(kind, name);
    if (!isEdited || !earlier.editedCalls(supervised.version).includes(label)) return;
    supervised.suspend(earlier.refusalOf(label), index);
  }

  /** Call it once this member has caught up. Returns when the next step is due. */
  step({ machineVersion }: NodeStatus): number {
    const { clock, machine, notices } = this.#deps;
    let nextMs = NEVER;
    for (const part of machine.defined) {
      const { name, supervised } = part;
      this.#settleFields(part);
      if (supervised?.isTransactional !== false) {
        part.holdsKeys = false;
        if (machineVersion >= KV_SINCE.conversions) this.#forgetStoredFields(part);
      } else if (supervised.may.answer) {
        this.#warnOfEdits(part, supervised);
        const held = this.#isUpgraded(supervised) && this.#obstacleOfHold(name);
        if (held) notices.once('error', { machine: name }, held);
        const { againMs = 0 } = this.#trials.get(name) ?? {};
        if (againMs <= clock.now()) void this.#try(part, supervised.version);
        else nextMs = Math.min(nextMs, againMs);
      }
    }
    return nextMs;
  }

  #obstacleOfHold(name: string): string | undefined {
    const { machine, node, peers } = this.#deps;
    if (machine.definedPart(name)?.isEdited !== true) return undefined;
    const isHeld =
      machine.release.hold.isOn || peers.members.some((id) => peers.heard.get(id)?.held);
    if (!isHeld || node.status().machineVersion >= KV_SINCE.conversions) return undefined;
    return (
      `the machine '${name}' takes no commands and fires no timers while the release is held, ` +
      'because its functions may differ from those that the earlier release of coxswain has run. ' +
      'Run coxswain activate, or set the option replayEditedCommands if no result has changed'
    );
  }

  /** This member has now seen all that an earlier release may have left of the machine. */
  #settleFields({ earlier, supervised }: DefinedPart): void {
    if (earlier.knowsFields || supervised?.isBusy !== false) return;
    earlier.knowsFields = true;
    this.#deps.versionsChanged();
  }

  /** No member of 0.8.0 can delete a field any more, so only the missing ones stay listed. */
  #forgetStoredFields(part: DefinedPart): void {
    const { additions, earlier, supervised } = part;
    const { deletedFields } = earlier;
    if (deletedFields.size === 0 || !supervised?.may.answer || supervised.isBusy) return;
    // The waiting version may declare a field that the active one does not.
    if (additions === undefined || part.waitsForStart) return;
    const { size } = deletedFields;
    const { missingFields } = additions;
    for (const field of deletedFields)
      if (!missingFields.includes(field)) deletedFields.delete(field);
    if (deletedFields.size < size) this.#deps.versionsChanged();
  }

  #warnOfEdits({ earlier, isEdited, name }: DefinedPart, supervised: SupervisedMachine): void {
    const { notices, peers } = this.#deps;
    if (!isEdited || !peers.members.some((id) => peers.logsCommands(id, supervised))) return;
    const [label] = earlier.editedCalls(supervised.version);
    const { message } = earlier.refusalOf(label as string);
    notices.once('warn', { machine: name }, `the machine '${name}' may be suspended: ${message}`);
  }

  /** The next version comes first, since its `migrate` may repair the state. It never rejects. */
  async #try(part: DefinedPart, active: number): Promise<void> {
    const { clock, notices, wake } = this.#deps;
    const { name } = part;
    const startMs = clock.now();
    const causes: string[] = [];
    this.#trials.set(name, { obstacle: this.#trials.get(name)?.obstacle, againMs: NEVER });
    for (const target of part.code.version > active ? [active + 1, active] : [active]) {
      try {
        if (target === active) requireFields(part);
        await new NextStates(this.#deps).whole(part, trialEntry(this.#deps, target));
        this.#trials.set(name, { target, againMs: NEVER });
        part.holdsKeys = false;
        return wake();
      } catch (error) {
        causes.push(messageOf(error));
      }
    }
    const obstacle =
      `the machine '${name}' is from an earlier release of coxswain, and cannot be converted: ` +
      `${causes[0]}. Its queries work, and its data is unchanged. Repair the state with previous ` +
      'and migrate, or go back to that release';
    const againMs = clock.now() + Math.max(RETRY_MS, PAUSE_FACTOR * (clock.now() - startMs));
    this.#trials.set(name, { obstacle, againMs });
    notices.tell('error', `conversion ${name}`, { machine: name }, obstacle);
    wake();
  }

  #isUpgraded({ name, version }: SupervisedMachine): boolean {
    return this.#deps.peers.areTransactional(name, version);
  }
}

/** A leader creates the declared fields that a state lacks, which would undo a `delete`. */
function requireFields(part: DefinedPart): void {
  const { machine, version } = part.supervised as SupervisedMachine;
  const { deletedFields } = part.earlier;
  const isGone = (field: string) =>
    isPlainObject(machine.state) &&
    !Object.hasOwn(machine.state, field) &&
    deletedFields.has(field);
  const field = part.declaredFields(version).find(isGone);
  if (field === undefined) return;
  throw new Error(`the stored state lacks ${pathOfTable(field)}; declare it as undefined in state`);
}
