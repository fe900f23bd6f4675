// Runs the calls of transactional machines on the leader, for `node/requests/evaluation.ts`. It has
// one `Turn` for each machine that is called in a turn of the event loop.
import type { Clock } from '../../../contracts/index.ts';
import { nextTurn } from '../../../host/index.ts';
import type { CallToEvaluate, EvaluatedCall, Evaluator } from '../../abilities/index.ts';
import {
  type CallToRun,
  callsIn,
  kindOfCall,
  type MachineCall,
  type Postponed,
  RECORDED_CALLS,
  type RecordedCall,
  type TransactionalMachine,
  type Turn,
  unpackChanges,
} from '../../index.ts';
import { changesEntry, roleOfCommand, signCall } from '../core/change-entries.ts';
import type { ClusterObserver } from '../core/cluster-observer.ts';
import { type CustomCall, isCustomCall } from '../core/commands.ts';
import { MachineContext } from '../core/machine-context.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';

export interface EvaluatorDeps {
  readonly clock: Pick<Clock, 'after' | 'now' | 'soon'>;
  readonly progressed: () => void;
}

/** Implemented by `ClusterMachine`. */
export interface EvaluatedMachines {
  readonly inForce: readonly SupervisedMachine[];
  readonly defined: readonly { readonly name: string; readonly isEdited: boolean }[];
  readonly observer:
    | Pick<ClusterObserver, 'missing' | 'requests' | 'startGate' | 'wake'>
    | undefined;
  /** The active machines that this build lacks. */
  readonly missing: readonly string[];
  /** The machines that are paused for a new version. */
  readonly stages: { readonly paused: readonly string[] };
  /** How many commands of this machine may be logged before its memory is measured again. */
  maxUnapplied(machine: string): number;
  /** The lowest `context.index` that the leader of this term may give out. */
  readonly firstStepIn: (term: number) => number;
}

interface EvaluatedChanges extends EvaluatedCall {
  readonly supervised: SupervisedMachine;
  readonly recorded: RecordedCall;
}

/** A command that has built its indexes, and has not been logged yet. */
interface BuiltCall {
  readonly identity: unknown;
  readonly recorded: RecordedCall;
  readonly term: number;
  readonly endedMs: number;
  /** True while other calls wait for it, since any of them would outdate its changes. */
  isAwaited: boolean;
}

type LimitedCall = CallToRun & { readonly entry: MachineContext };

interface PostponedAttempt {
  readonly given: CallToEvaluate;
  /** The base that its change set would have had. */
  readonly head: number;
  readonly toRun: LimitedCall;
  readonly wake: () => void;
}

/** The caller may be between two attempts when its build ends. */
const AWAITED_MS = 2000;
const BUILT_KEPT_MS = 60_000;

const UNCHANGED: EvaluatedCall = { command: undefined, isBarrier: false, steps: 0 };
/** A patch is logged as it is, so later calls can see its change only once it has been applied. */
const PATCH: EvaluatedCall = { command: undefined, isBarrier: true, steps: 0 };

export class CallEvaluator implements Evaluator {
  readonly roleOf: Evaluator['roleOf'] = roleOfCommand;
  readonly #machines: EvaluatedMachines;
  readonly #deps: EvaluatorDeps;
  readonly #turns = new Map<SupervisedMachine, Turn>();
  readonly #built = new WeakMap<SupervisedMachine, BuiltCall>();
  readonly #awaited = new WeakSet<SupervisedMachine>();
  #pending: (readonly [changes: EvaluatedChanges, index: number, term: number])[] = [];
  /** The call whose timers have left no room for its command. */
  #crowded: { readonly identity: unknown; readonly maxSteps: number } | undefined;
  #index = 0;

  constructor(machines: EvaluatedMachines, deps: EvaluatorDeps) {
    this.#machines = machines;
    this.#deps = deps;
  }

  held(wake: () => void): readonly string[] {
    let held = this.#machines.stages.paused;
    const { missing, observer } = this.#machines;
    if (missing.length > 0) held = [...held, ...(observer?.missing.awaited ?? [])];
    for (const { isEdited, name } of this.#machines.defined) if (isEdited) held = [...held, name];
    for (const supervised of this.#machines.inForce) {
      const { isBusy, isTransactional, name } = supervised;
      if (!isTransactional || !(isBusy || this.#built.get(supervised)?.isAwaited)) continue;
      held = [...held, name];
      if (isBusy) this.#wakeWhenIdle(supervised, wake);
    }
    return held;
  }

  awaitedCall(machine: string): unknown {
    const supervised = this.#find(machine);
    const isFree = supervised?.isBusy === false && !this.#machines.stages.paused.includes(machine);
    return isFree ? this.#built.get(supervised)?.identity : undefined;
  }

  machineOf(call: unknown): string | undefined {
    return isCustomCall(call) ? call.machine : undefined;
  }

  pending(evaluated: EvaluatedCall, index: number, term: number): void {
    this.#pending.push([evaluated as EvaluatedChanges, index, term]);
  }

  evaluate(given: CallToEvaluate, wake: () => void): EvaluatedCall | undefined {
    const { command } = given;
    if (!isCustomCall(command)) return UNCHANGED;
    const supervised = this.#find(command.machine);
    if (supervised === undefined) return UNCHANGED;
    if (this.#machines.missing.includes(supervised.name)) return UNCHANGED;
    if (this.#defersForStart(supervised, command.call, given)) return undefined;
    const by = typeof command.by === 'string' ? command.by : given.member;
    const call = this.#amend(supervised, command.call, given);
    if (!supervised.isTransactional) return asCommand(command, call, by, given.checksum);
    // Admission may have begun to measure the state since `held` was asked.
    if (supervised.isBusy) return this.#wakeWhenIdle(supervised, wake);
    const unrecorded = withoutRecording(supervised, call);
    if (unrecorded !== undefined) return unrecorded;
    return this.#record(supervised, this.#withLimits(supervised, call, by, given), given, wake);
  }

  endTurn(): void {
    this.#pending = [];
    if (this.#turns.size === 0) return;
    for (const [supervised, turn] of this.#turns) {
      try {
        turn.end();
      } catch (cause) {
        supervised.suspend(cause, this.#index);
      }
    }
    this.#turns.clear();
  }

  #find(machine: string): SupervisedMachine | undefined {
    return this.#machines.inForce.find(({ name }) => name === machine);
  }

  /** The call of a busy transactional machine is postponed, and amended at its next attempt. */
  #amend(supervised: SupervisedMachine, call: MachineCall, given: CallToEvaluate): MachineCall {
    if (supervised.isTransactional && supervised.isBusy) return call;
    return this.#machines.observer?.requests.amend(supervised, call, given.context) ?? call;
  }

  #withLimits(
    supervised: SupervisedMachine,
    call: MachineCall,
    by: string,
    given: CallToEvaluate,
  ): LimitedCall {
    const { context, maxBytes } = given;
    const { name } = supervised;
    const maxSteps = this.#takeMaxSteps(given);
    const entry = new MachineContext(context, supervised);
    const most = callsIn(call) ? this.#machines.maxUnapplied(name) : Number.POSITIVE_INFINITY;
    const mayGoOn = (steps: number) => steps < most && given.hasTime();
    const firstStep = this.#machines.firstStepIn(context.term);
    const isOverfull = this.#machines.observer?.requests.isOverfull(name) === true;
    return { call, entry, by, maxBytes, maxSteps, mayGoOn, firstStep, isOverfull };
  }

  #takeMaxSteps({ identity }: CallToEvaluate): number {
    const crowded = this.#crowded;
    if (crowded === undefined || crowded.identity !== identity()) return Number.POSITIVE_INFINITY;
    this.#crowded = undefined;
    return crowded.maxSteps;
  }

  /** Runs the call in its machine's turn. Returns undefined if the call has to be tried again. */
  #record(
    supervised: SupervisedMachine,
    toRun: LimitedCall,
    given: CallToEvaluate,
    wake: () => void,
  ): EvaluatedCall | undefined {
    this.#index = given.context.index;
    try {
      const turn = this.#turnOf(supervised, toRun.entry);
      const { head } = turn;
      const recorded =
        kindOfCall(toRun.call) === 'patch'
          ? turn.tryPatch(toRun)
          : (this.#takeBuilt(supervised, given, head) ?? turn.run(toRun));
      if (recorded === undefined) return PATCH;
      if ('set' in recorded) return asChanges(supervised, recorded, given.checksum);
      this.#postpone(supervised, recorded, { given, head, toRun, wake });
    } catch (cause) {
      supervised.suspend(cause, given.context.index);
      wake();
    }
    return undefined;
  }

  #postpone(supervised: SupervisedMachine, why: Postponed, attempt: PostponedAttempt): void {
    const { given, head, toRun, wake } = attempt;
    if ('maxSteps' in why) {
      this.#crowded = { ...why, identity: given.identity() };
      wake();
    } else if ('mayRun' in why) {
      const isGone = () => this.#find(supervised.name) !== supervised || !supervised.may.answer;
      given.defer(() => isGone() || why.mayRun());
      this.#machines.observer?.wake();
    } else if (head === supervised.machine.position?.head) {
      // With pending changes, the call is tried again when those have been applied.
      const run = () => this.#runInSlices(supervised, toRun, given.identity(), wake);
      void supervised.betweenSteps(run);
      this.#wakeWhenIdle(supervised, wake);
    }
  }

  /** The version waits for the additions of its predecessor, so those pass the gate. */
  #defersForStart(
    { machine, name }: SupervisedMachine,
    call: MachineCall,
    { defer }: CallToEvaluate,
  ): boolean {
    const gate = this.#machines.observer?.startGate;
    if (gate?.holds(name) !== true) return false;
    const adds = () =>
      kindOfCall(call) === 'migrate' && (machine as TransactionalMachine).additions?.isDue === true;
    return !adds() && defer(() => !gate.holds(name) || adds());
  }

  #takeBuilt(
    supervised: SupervisedMachine,
    { context, identity }: CallToEvaluate,
    head: number,
  ): RecordedCall | undefined {
    const built = this.#built.get(supervised);
    if (built === undefined) return undefined;
    const isRecent = this.#deps.clock.now() < built.endedMs + BUILT_KEPT_MS;
    built.isAwaited = false;
    if (
      isRecent &&
      built.term === context.term &&
      unpackChanges(built.recorded.set).base === head
    ) {
      return built.identity === identity() ? built.recorded : undefined;
    }
    this.#built.delete(supervised);
    return undefined;
  }

  #turnOf(supervised: SupervisedMachine, entry: MachineContext): Turn {
    const known = this.#turns.get(supervised);
    if (known !== undefined) return known;
    const turn = beginTurn(supervised, entry);
    this.#turns.set(supervised, turn);
    for (const [changes, index, term] of this.#pending) {
      if (changes.supervised === supervised) turn.redo(changes.recorded, { index, term });
    }
    return turn;
  }

  /** The machine's mutex hides the command's changes for as long as its indexes are being built. */
  async #runInSlices(
    supervised: SupervisedMachine,
    toRun: LimitedCall,
    identity: unknown,
    wake: () => void,
  ): Promise<void> {
    const { clock, progressed } = this.#deps;
    await nextTurn(clock);
    try {
      const turn = beginTurn(supervised, toRun.entry);
      try {
        const steps = turn.runInSlices(toRun);
        let step = steps.next();
        for (; step.done !== true; step = steps.next()) {
          progressed();
          await nextTurn(clock);
        }
        const { term } = toRun.entry;
        const built = {
          identity,
          recorded: step.value,
          term,
          endedMs: clock.now(),
          isAwaited: true,
        };
        this.#built.set(supervised, built);
        clock.after(AWAITED_MS, () => {
          built.isAwaited = false;
          wake();
        });
      } finally {
        turn.end();
      }
    } catch (cause) {
      supervised.suspend(cause, toRun.entry.index);
    }
  }

  #wakeWhenIdle(supervised: SupervisedMachine, wake: () => void): undefined {
    if (this.#awaited.has(supervised)) return;
    this.#awaited.add(supervised);
    void supervised.betweenSteps(() => {
      this.#awaited.delete(supervised);
      wake();
    });
  }
}

/** The result for a call that is logged as it is. Undefined if the leader has to run the call. */
function withoutRecording(
  { machine, may }: SupervisedMachine,
  call: MachineCall,
): EvaluatedCall | undefined {
  if (!may.apply) return UNCHANGED;
  const kind = kindOfCall(call);
  if (kind !== 'patch') return RECORDED_CALLS.includes(kind) ? undefined : UNCHANGED;
  return (machine as TransactionalMachine).rules === undefined ? PATCH : undefined;
}

function asChanges(
  supervised: SupervisedMachine,
  recorded: RecordedCall,
  checksum: number,
): EvaluatedChanges {
  const { isBarrier, recordings, set } = recorded;
  const command = changesEntry(supervised.name, set, checksum);
  return { command, isBarrier, steps: recordings.length, recorded, supervised };
}

/** A machine that logs its commands gets the amended call, under the checksum of the original. */
function asCommand(
  given: CustomCall,
  call: MachineCall,
  by: string,
  checksum: number,
): EvaluatedCall {
  if (call === given.call) return UNCHANGED;
  return { ...UNCHANGED, command: signCall({ ...given, call }, by, checksum) };
}

function beginTurn(supervised: SupervisedMachine, { keysVersion }: MachineContext): Turn {
  return (supervised.machine as TransactionalMachine).beginTurn(supervised.scopeAt(keysVersion));
}
