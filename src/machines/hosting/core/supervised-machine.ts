// One instance of a defined machine on one member. Whatever goes wrong in it stays here.
//
// `../../rules/machine-status.ts` decides what it may do, from the events that `note` is given.
//
// A large state is encoded in slices, and must not change meanwhile. So commands, queries and the
// rest hold a mutex. Only those for this machine wait, until the log brings one of them. A
// transactional state is encoded from a view instead, and needs the mutex only to take that view.

import {
  after,
  FIRST_CONDITION,
  type MachineCondition,
  type Permissions,
  permissionsOf,
  type StatusEvent,
} from '../../../cluster/rules/index.ts';
import type { ApplyContext, Clock } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { isThenable, nextTurn } from '../../../host/index.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import {
  type CapturePurpose,
  type FiredKind,
  type IndexScope,
  isBuiltIn,
  isRunDiscarded,
  kindOfCall,
  kindOfReply,
  type MachineCall,
  type MachineCallKind,
  type MachineDescription,
  type MachineReply,
  nameOfCall,
  REFUSED,
  RETURNED,
  refusalIn,
  replyToError,
  type StepFailure,
  valueOfReply,
  withheld,
} from '../../index.ts';
import type { CallCounts } from '../calls/call-counts.ts';
import { distrustOf } from '../calls/distrust.ts';
import { stopwatchOf } from '../calls/stopwatch.ts';
import { type CapturedState, captureState, type Instance } from '../state/capture-state.ts';
import type { ReceivedState } from '../state/received-state.ts';
import { type Measurement, StateMeter } from '../state/state-meter.ts';
import { IndexBuilds } from './index-builds.ts';
import type { MachineContext } from './machine-context.ts';
import type { MachineObserver } from './machine-observer.ts';
import { Mutex } from './mutex.ts';

export interface SupervisedMachineDeps {
  readonly clock: Pick<Clock, 'now' | 'soon'>;
  readonly observer: () => MachineObserver<SupervisedMachine> | undefined;
  /** The instance ID of the cluster at the entry that is being applied. */
  readonly birth: () => string | undefined;
  /** The active version of the keys. */
  readonly keysVersion: () => number;
  readonly progressed: () => void;
  /** Is called when a query of this machine may give another result, or none. */
  readonly changed: (machine: string) => void;
  /** The counts of a machine outlast its `SupervisedMachine`, which a snapshot replaces. */
  readonly counts: CallCounts;
}

/** A change of the state. It is repeated on a state that was received from an earlier entry. */
type Step = (context: ApplyContext) => Taken;
type Taken = MachineReply | undefined;
type LoggedStep = readonly [step: Step, context: MachineContext];

const STEPS_PER_TURN = 1000;
const FIRED: MachineReply = [RETURNED, undefined];

export class SupervisedMachine {
  readonly name: string;
  readonly machine: Instance;
  readonly counts: CallCounts;
  /**
   * False while the log holds commands, as 0.8.0 and earlier releases wrote them. Entries and
   * snapshots set it, and never the instance, whose state may still be loading.
   */
  isTransactional = false;
  /** How often it has kept a result from its caller. */
  withheld = 0;
  /** The number of changes and of queries so far. */
  commands = 0;
  queries = 0;
  /** How often its state was replaced by that of another member. */
  repairs = 0;
  measured: Measurement | undefined;
  readonly meter: StateMeter;
  readonly #deps: SupervisedMachineDeps;
  readonly #mutex = new Mutex();
  readonly #builds = new IndexBuilds((kind, message) =>
    this.#deps.observer()?.warned(this, kind, message),
  );
  #condition: MachineCondition<CoxswainError> = FIRST_CONDITION;
  #may: Permissions = permissionsOf(FIRST_CONDITION);
  /** The steps since the entry whose state this member is receiving. */
  #missed: LoggedStep[] | undefined;
  /** True while it repeats those steps, whose outcomes were reported before. */
  #isRepeating = false;
  /** The entry of the step that is being taken. */
  #entry: MachineContext | undefined;

  constructor(name: string, machine: Instance, deps: SupervisedMachineDeps) {
    this.name = name;
    this.machine = machine;
    this.counts = deps.counts;
    this.#deps = deps;
    this.meter = new StateMeter(this, deps, () => deps.observer()?.measured(this));
    machine.runner = {
      name,
      stopwatch: stopwatchOf(
        deps,
        () => this.isTransactional || this.isNews,
        (kind, call, tookMs) => deps.observer()?.wasSlow(name, kind, call, tookMs),
      ),
      fired: this.#fired.bind(this),
      warn: (kind, message) => deps.observer()?.warned(this, kind, message),
      threw: (kind, call, error) => {
        const isLogged = kind === 'command' && !this.isTransactional;
        if (!isLogged || this.isNews) deps.observer()?.threw(this, kind, call, error);
      },
    };
  }

  get isBusy(): boolean {
    return this.#mutex.isBusy;
  }

  /** True while a view of the state is being encoded. `measured` is then about to be replaced. */
  get isWalking(): boolean {
    return this.meter.views?.isWalking === true;
  }

  /** False while the latest step is a replay. */
  get isNews(): boolean {
    return this.#entry === undefined || this.#deps.observer()?.isNews(this.#entry) !== false;
  }

  get birth(): string | undefined {
    return this.#deps.birth();
  }

  get condition(): MachineCondition<CoxswainError> {
    return this.#condition;
  }

  get may(): Permissions {
    return this.#may;
  }

  /** The active version. */
  get version(): number {
    return this.#condition.version;
  }

  /** Why it is suspended. */
  get fault(): CoxswainError | undefined {
    return this.#condition.suspension;
  }

  /** The only way to change its condition. */
  note(event: StatusEvent<CoxswainError>): void {
    const next = after(this.#condition, event);
    if (next.hasLost !== this.#condition.hasLost) this.#deps.changed(this.name);
    this.#condition = next;
    this.#may = permissionsOf(next);
  }

  activate(version: number): void {
    this.note({ type: 'version', version });
  }

  /** The rules and the warnings for steps that the leader runs ahead of their entries. */
  scopeAt(keysVersion: number): IndexScope {
    return this.#builds.at(keysVersion);
  }

  /** With `step`, that is taken in place of the call, which only names it. */
  apply(
    call: MachineCall,
    context: MachineContext,
    step?: Step,
  ): MachineReply | Promise<MachineReply> {
    this.#deps.changed(this.name);
    if (this.#condition.timerTerm !== undefined) this.note({ type: 'called', term: context.term });
    // A patch changes rows in place.
    if (kindOfCall(call) === 'patch') this.waitForViews();
    return this.#mutex.run(() => this.#apply(call, context, step));
  }

  /** Takes a step without a result, such as a migration. */
  change(step: (context: ApplyContext) => unknown, context: MachineContext): void {
    this.#deps.changed(this.name);
    void this.#mutex.run(() => this.#take((entry) => void step(entry), context));
  }

  /** A tick for a lease or another machine is no change, unless the state is being replaced. */
  tick(context: MachineContext): void {
    this.note({ type: 'ticked', term: context.term });
    if (this.#condition.refusesTicks) return;
    // The entry counts as applied before it gets the mutex, so no earlier result may be used again.
    if (this.#mutex.isBusy) this.#deps.changed(this.name);
    void this.#mutex.run(() => {
      const dueMs = this.machine.nextDeadlineMs() ?? Number.POSITIVE_INFINITY;
      const isIdle = dueMs > context.timeMs;
      if (isIdle && this.#missed === undefined) return;
      this.#deps.changed(this.name);
      return this.#take((entry) => void this.machine.tick(entry), context);
    });
  }

  /** Throws ERR_DIVERGED or ERR_STATE_MACHINE unless the machine may answer. */
  query(call: MachineCall): MachineReply | Promise<MachineReply> {
    if (isBuiltIn(call) && kindOfCall(call) !== 'outlook') return this.#describe(call);
    return this.#mutex.run(() => {
      if (!this.#may.answer) throw this.#deps.observer()?.failureOf(this) ?? this.distrust();
      if (isBuiltIn(call)) return this.machine.query(call);
      this.queries++;
      this.#deps.observer()?.called(this, 'query', nameOfCall(call), 0);
      const reply = this.machine.query(call);
      if (!isRunDiscarded()) this.counts.add('query', nameOfCall(call), reply);
      return this.#explained(reply);
    });
  }

  /** Answers a query from the log. It is no change. */
  answer(call: MachineCall): MachineReply | Promise<MachineReply> {
    const ask = () => {
      if (!this.#may.answer) return withheld(this.distrust().message);
      try {
        return this.#explained(this.machine.query(call));
      } catch (error) {
        return replyToError(error, false);
      }
    };
    return this.#mutex.run(ask);
  }

  /** Runs `look` after all earlier steps. It must not change the state. */
  betweenSteps<T>(look: () => T | Promise<T>): T | Promise<T> {
    return this.#mutex.run(look);
  }

  /** Makes all later steps wait until no view is open. */
  waitForViews(): void {
    const { views } = this.meter;
    if (views !== undefined) void this.#mutex.run(() => views.closed);
  }

  /** The error for a call that this member cannot answer. */
  distrust(): CoxswainError {
    return distrustOf(this.name, this.#condition);
  }

  /**
   * Encodes the state as it is after all earlier steps. Undefined if the machine is suspended by
   * then.
   */
  capture(what: CapturePurpose): CapturedState | undefined | Promise<CapturedState | undefined> {
    const encode = () => (this.#may.apply ? this.meter.encode(what) : undefined);
    const { views } = this.meter;
    if (views === undefined) return this.#mutex.run(encode);
    void this.#mutex.run(() => views.vacancy);
    // The mutex does not wait for a promise in a list.
    const begun = this.#mutex.run(() => [encode()] as const);
    return begun instanceof Promise ? begun.then(([captured]) => captured) : begun[0];
  }

  suspend(cause: unknown, index: number): void {
    const text = messageOf(cause);
    const message = `the machine '${this.name}' is suspended since entry ${index}: ${text}`;
    const fault = new CoxswainError('ERR_STATE_MACHINE', message, { cause, index });
    this.note({ type: 'suspended', fault });
    this.#deps.observer()?.suspended(this, fault);
  }

  /** Its state was replaced by that of a snapshot. */
  restored(): void {
    this.commands++;
    this.measured = undefined;
  }

  /** From now on, the steps are kept for `replace`. */
  expectState(): void {
    void this.#mutex.run(() => {
      this.#missed = [];
    });
  }

  stopExpecting(): void {
    void this.#mutex.run(() => {
      this.#missed = undefined;
    });
  }

  /**
   * Replaces the state by one from the entry of `expectState`, and repeats the steps since then.
   * `lost` is given the state that is replaced.
   */
  replace(
    received: ReceivedState,
    context: ApplyContext,
    lost: (state: CapturedState) => void,
  ): Promise<void> {
    const task = async () => {
      const missed = this.#missed ?? [];
      this.#missed = undefined;
      lost(await captureState(this.machine, 'copy', this.#deps));
      this.note({ type: 'replacing' });
      this.commands++;
      try {
        await received.restore(() => this.#nextTurn());
      } catch (cause) {
        this.suspend(cause, context.index);
      }
      for (const [at, [step, logged]] of missed.entries()) {
        this.#isRepeating = true;
        const taken = this.#take(step, logged.rewound());
        if (isThenable(taken)) await taken;
        this.#isRepeating = false;
        if (at % STEPS_PER_TURN === STEPS_PER_TURN - 1) await this.#nextTurn();
      }
      this.note({ type: 'won' });
    };
    this.repairs++;
    this.#deps.changed(this.name);
    return this.#mutex.run(task) as Promise<void>;
  }

  #apply(
    call: MachineCall,
    context: MachineContext,
    given: Step | undefined,
  ): MachineReply | Promise<MachineReply> {
    const name = nameOfCall(call);
    this.#deps.observer()?.called(this, 'command', name, context.index);
    const kind = kindOfCall(call);
    const step = given ?? ((entry) => this.machine.apply(call, entry, true));
    const taken = this.#take(step, context);
    if (!(taken instanceof Promise)) return this.#answer(name, kind, taken);
    return taken.then((reply) => this.#answer(name, kind, reply));
  }

  #answer(name: string, kind: MachineCallKind, reply: Taken): MachineReply {
    const isFunction = kind === 'command' || kind === 'query';
    if (reply !== undefined) {
      if (isFunction && this.isNews) this.counts.add('command', name, reply);
    }
    if (reply === undefined || !this.#may.answer) {
      this.withheld++;
      return withheld(this.distrust().message);
    }
    return this.#explained(reply);
  }

  #fired(kind: FiredKind, name: string, index: number, failure: StepFailure | undefined): void {
    this.#builds.fired(kind, name);
    if (this.#isRepeating) return;
    const observer = this.#deps.observer();
    const reply = failure ? replyToError(failure.error, false) : FIRED;
    observer?.called(this, kind, name, index);
    if (!this.isNews) return;
    this.counts.add(kind, name, reply);
    if (failure !== undefined) observer?.stepFailed(this, { kind, name }, index, failure.error);
  }

  /** Returns undefined if the machine is suspended, before the step or by it. */
  #take(step: Step, context: MachineContext): Taken | Promise<Taken> {
    this.#missed?.push([step, context]);
    this.commands++;
    if (!this.#may.apply) return undefined;
    this.#entry = context;
    try {
      const reply = this.#builds.run(context.keysVersion, step, context);
      if (!this.#builds.isPending) return reply;
      const build = () => this.#afterBuilds(reply, context.index);
      if (!this.isTransactional || this.#isRepeating) return build();
      // The leader has ruled out duplicates, so keys and leases need not wait for the index.
      void this.#mutex.run(build);
      return reply;
    } catch (cause) {
      this.#builds.cancel();
      this.suspend(cause, context.index);
      return undefined;
    }
  }

  /** A duplicate in a new unique index counts as thrown by the code that has added the index. */
  async #afterBuilds(reply: Taken, index: number): Promise<Taken> {
    try {
      const failures = await this.#builds.finish(() => this.#nextTurn());
      for (const { error, step } of this.#isRepeating || !this.isNews ? [] : failures) {
        if (step !== undefined) this.#deps.observer()?.stepFailed(this, step, index, error);
      }
      const failure = failures.find(({ step }) => step === undefined);
      if (failure !== undefined && reply === undefined) throw failure.error;
      return failure === undefined ? reply : replyToError(failure.error, false);
    } catch (cause) {
      this.suspend(cause, index);
      return undefined;
    }
  }

  /** It depends on the code alone, so it is also answered while the state cannot be used. */
  #describe(call: MachineCall): MachineReply {
    const reply = this.machine.query(call);
    if (kindOfReply(reply) !== RETURNED) return reply;
    const { isTransactional, version } = this;
    const takesRaw = isTransactional && this.#deps.keysVersion() >= KV_SINCE.rawInput;
    return [RETURNED, { ...(valueOfReply(reply) as MachineDescription), version, takesRaw }];
  }

  #explained(reply: MachineReply): MachineReply {
    const refusal = refusalIn(reply);
    if (refusal?.reason !== 'version') return reply;
    const who = this.#deps.observer()?.whoLacks(this.name, this.version + 1) ?? '';
    return [REFUSED, 'version', refusal.message + who];
  }

  #nextTurn(): Promise<void> {
    this.#deps.progressed();
    return nextTurn(this.#deps.clock);
  }
}
