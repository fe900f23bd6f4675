// One turn of the leader on one machine: it turns calls into change sets.
//
// The problem: a call must see the changes of the calls before it, which are logged but not yet
// committed. But nobody else may see those changes, since they may never be committed.
//
// The rule: a turn applies the pending change sets again, runs the new calls, and takes everything
// back before it returns to the event loop. So queries, scans and snapshots see only committed
// state, and a leader that steps down has nothing to clean up.

import { CoxswainError } from '../../errors.ts';
import type { CheckedDefinition } from '../definition/check-definition.ts';
import { parseRawCall } from '../definition/raw-input.ts';
import { PendingRecords } from '../effects/call-records.ts';
import { isFinal } from '../effects/outbox/final-error.ts';
import { causeOfEntry, type PlacedContext } from '../effects/outbox/message-id.ts';
import { endCancellations } from '../effects/outbox/outbox.ts';
import { isOutboxRequest, type OutboxRequest } from '../effects/outbox/outbox-calls.ts';
import { logTimeOf, type PendingTimer } from '../effects/timers.ts';
import {
  inputOfCall,
  isCall,
  KEYS_NOT_ACTIVE,
  keyOfCall,
  kindOfCall,
  MALFORMED,
  type MachineCall,
  type MachineReply,
  nameOfCall,
  notActive,
  REFUSED,
  RETURNED,
  sinceOfCall,
  subjectOf,
  unwrap,
} from '../envelopes/envelopes.ts';
import { replyToError } from '../envelopes/machine-error.ts';
import { outdated } from '../envelopes/step-faults.ts';
import { PendingState, type Recording, StateDamaged } from '../recorder/index.ts';
import type { Additions } from '../releases/additions/additions.ts';
import { NotCreated } from '../releases/additions/not-created.ts';
import type { ChangePosition } from '../state/change-position.ts';
import type { MachineContents } from '../state/machine-snapshot.ts';
import {
  type IndexBuild,
  type IndexScope,
  withIndexScope,
} from '../values/large-map/index-scope.ts';
import { UndoLog } from '../values/undo-log.ts';
import { applyChanges, applyEffect, type EffectStores } from './apply-changes.ts';
import {
  type ChangeSet,
  contextOfStep,
  DELETE_TIMER,
  FAIL_TIMER,
  KEEP_REPLY,
  lastStepOf,
} from './change-set.ts';
import { type LoggedChanges, packChanges } from './logged-changes.ts';
import type { MachineRunner } from './machine-runner.ts';
import { patchRefusal } from './patch-refusal.ts';
import { recordAdditions } from './record-additions.ts';
import { LackingCode, recordOutbox } from './record-outbox.ts';
import { callsIn, MAX_SHARED_CALLS } from './shared-call.ts';
import { StepEffects } from './step-effects.ts';
import { NoRoom, StepRecorder, type StepToRun, type TurnParts } from './step-recorder.ts';

export interface TurnOptions {
  readonly contents: MachineContents & { readonly position: ChangePosition };
  readonly definition: CheckedDefinition;
  readonly runner: MachineRunner | undefined;
  readonly scope: IndexScope;
  /** Exists if the machine creates what its `state` declares. */
  readonly additions: Additions | undefined;
  /** Is called for a timer that stays pending, since it needs an index that is being built. */
  readonly lacksIndex: (id: number) => void;
  /** The next timer, apart from those with a name that `lacksTimer` has been given. */
  readonly nextTimer: (aheadMs: number) => PendingTimer | undefined;
  /** A timer is due that is not in this definition. */
  readonly lacksTimer: (name: string) => void;
  /** Is called for a timer that has thrown and stays pending, since its dead letter has no room. */
  readonly lacksRoom: (timer: PendingTimer, entry: PlacedContext) => void;
}

/** The member that writes this may be from another release, so its fields keep their names. */
export interface CallToRun {
  readonly call: MachineCall;
  /** Where its entry will be in the log. */
  readonly entry: PlacedContext;
  /** The lowest `context.index`. A restored cluster skips the numbers of its ancestor. */
  readonly firstStep?: number;
  readonly by: string;
  readonly maxBytes: number;
  /** 0 if no timer may fire before the command. */
  readonly maxSteps: number;
  /** True if the machine is well past its quota. */
  readonly isOverfull?: boolean;
  /** Tells whether the leader's budget allows a further step. Default: always. */
  readonly mayGoOn?: ((stepsOfTurn: number) => boolean) | undefined;
}

/** The member that reads this may be from another release, so its fields never change. */
export interface RecordedCall {
  readonly set: LoggedChanges;
  /** The same with names. */
  readonly changes: ChangeSet;
  readonly recordings: readonly (Recording | undefined)[];
  /** True if no call may run before this one has been applied. The turn has to end. */
  readonly isBarrier: boolean;
}

/** The call has no change set yet. The turn has to end, and the call has to run again. */
export type Postponed =
  /** Timers have taken the room that its command needs. */
  | { readonly maxSteps: number }
  /** Its command adds an index to a large map, and needs `runInSlices`. */
  | { readonly needsSlices: true }
  /** It needs a declared field or index. Only a member that builds ahead gets this answer. */
  | { readonly mayRun: () => boolean };

/** Each command fires some due timers too, as in a machine that logs commands. */
const TIMERS_PER_COMMAND = 4;
const TIMERS_PER_TICK = 1000;
const NEEDS_SLICES = new Error('this command runs again, to build its index in slices');

/**
 * A dead letter is larger than its timer, so one bug can triple a state that is full of timers.
 * Fewer dead letters than this do no harm, and must not hold up the timers that make room.
 */
const MANY_DEAD_LETTERS = 1000;

export class Turn {
  readonly #options: TurnOptions;
  readonly #parts: TurnParts;
  readonly #scope: IndexScope;
  readonly #stores: EffectStores & { readonly records: PendingRecords };
  /** The indexes that the present step has added to large maps. */
  #builds: IndexBuild[] = [];
  #hasBuilt = false;
  #head: number;
  #lastStep: number;
  /** The number of steps that are not applied yet. */
  #steps = 0;

  constructor(options: TurnOptions) {
    const { contents, definition, runner, scope } = options;
    const effects = new StepEffects(definition, (call) => subjectOf(runner?.name, call));
    effects.timers = contents.timers;
    effects.messages = contents.messages;
    this.#options = options;
    const { messages, records, timers } = contents;
    this.#stores = { messages, timers, records: new PendingRecords(records) };
    const state = new PendingState(contents.state, options.additions);
    const { rules } = definition;
    const beforeRun = () => {
      this.#builds = [];
    };
    this.#parts = { state, effects, undo: new UndoLog(), rules, beforeRun };
    this.#head = contents.position.head;
    this.#lastStep = contents.position.lastStep;
    this.#scope = {
      supports: (rule) => scope.supports(rule),
      accepts: (rule) => scope.accepts(rule),
      warn: (kind, message) => scope.warn(kind, message),
      admit: (what) => scope.admit(what),
      defer: (build) => void this.#builds.push(build),
    };
    this.#setUndoLog(this.#parts.undo);
  }

  /** The base of the next change set. */
  get head(): number {
    return this.#head;
  }

  /** Adds the change set of a logged entry, unless the members are going to refuse it. */
  redo(
    { changes: set, recordings }: RecordedCall,
    entry: Pick<PlacedContext, 'index' | 'term'>,
  ): void {
    if (set.base !== this.#head) return;
    const { contents } = this.#options;
    const takeRows = (_: unknown, at: number) => {
      const recording = recordings[at];
      if (recording !== undefined) this.#parts.state.redo(recording);
    };
    const place = { term: entry.term, machineVersion: contents.version };
    withIndexScope(this.#scope, () => applyChanges(this.#stores, set, place, takeRows), undefined);
    this.#advance(set, entry.index);
  }

  /** Throws only if the state may be damaged. */
  run(given: CallToRun): RecordedCall | Postponed {
    const recorded = withIndexScope(this.#scope, () => this.#run(given, false), undefined);
    if ('set' in recorded) this.#advance(recorded.changes, given.entry.index);
    return recorded;
  }

  /**
   * Runs a command, and builds its new indexes to find out whether one has a duplicate. Nothing
   * else may use the machine until this has returned and the turn has ended.
   */
  *runInSlices(given: CallToRun): Generator<undefined, RecordedCall, undefined> {
    const alone = { ...given, maxSteps: 0 };
    const recorded = withIndexScope(this.#scope, () => this.#run(alone, true), undefined);
    const { changes, recordings } = recorded as RecordedCall;
    try {
      for (const build of this.#builds)
        while (!withIndexScope(this.#scope, build, undefined)) yield;
      return recordedCall(changes, recordings, true);
    } catch (error) {
      if (!(error instanceof CoxswainError)) throw error;
      const steps = changes.steps.map((step) => ({ ...step, rows: undefined, effects: [] }));
      return recordedCall({ ...changes, steps, reply: replyToError(error, false) }, [], true);
    }
  }

  /** Returns an empty change set if the rules refuse this patch. The turn has to end either way. */
  tryPatch(given: CallToRun): RecordedCall | undefined {
    const { rules, state } = this.#parts;
    const check = (request: unknown) =>
      rules && patchRefusal(rules, this.#options.contents, state, request);
    const reply = withIndexScope(this.#scope, check, inputOfCall(given.call));
    return reply && recordedCall(this.#setOf(given, [], reply), [], true);
  }

  /** Leaves the machine exactly as it was before the turn. */
  end(): void {
    this.#parts.undo.rollBackTo(0);
    this.#setUndoLog(undefined);
    this.#parts.state.drop();
  }

  #advance(set: ChangeSet, index: number): void {
    this.#head = index;
    this.#lastStep = lastStepOf(set);
    this.#steps += set.steps.length;
  }

  #setUndoLog(undo: UndoLog | undefined): void {
    const { messages, timers } = this.#options.contents;
    timers.undo = undo;
    messages.undo = undo;
  }

  #firstStepOf(given: CallToRun): number {
    return Math.max(given.entry.index, this.#lastStep + 1, given.firstStep ?? 0);
  }

  #setOf(
    given: CallToRun,
    steps: ChangeSet['steps'],
    reply?: MachineReply,
    isShared = false,
  ): ChangeSet {
    const { by, entry } = given;
    const { timeMs, wallMs = timeMs } = entry;
    const [base, index, aheadMs] = [this.#head, this.#firstStepOf(given), wallMs - timeMs];
    return { base, index, timeMs, aheadMs, by, steps, reply, outbox: undefined, isShared };
  }

  #run(given: CallToRun, buildsLater: boolean): RecordedCall | Postponed {
    const { call, maxBytes, maxSteps, mayGoOn } = given;
    const entry = contextOfStep(given.entry, this.#firstStepOf(given));
    const allows = (count: number) => mayGoOn?.(this.#steps + count) !== false;
    const steps = new StepRecorder(this.#parts, entry, maxBytes, allows);
    const setOf = (reply?: MachineReply, isShared?: boolean) =>
      this.#setOf(given, steps.steps, reply, isShared);
    const kind = kindOfCall(call);
    const request = inputOfCall(call);
    const shared = callsIn(call);
    const { additions, contents } = this.#options;
    const { messages } = contents;
    let set: ChangeSet;
    if (kind === 'migrate' && additions?.isDue) {
      const isTimerDue = this.#dueTimer(entry) !== undefined;
      if (!(isTimerDue && additions.yieldsToTimers())) return this.#add(additions, given, entry);
    }
    endCancellations(messages, entry);
    const known = kind === 'command' ? this.#replyToKey(call, entry) : undefined;
    if (known !== undefined) return recordedCall(setOf(known), [], false);
    try {
      if (additions?.dueField !== undefined) throw additions.dueField;
      if (kind === 'command') {
        this.#fireTimers(steps, entry, Math.min(maxSteps, TIMERS_PER_COMMAND), given);
        const reply = this.#runCommand(steps, call, entry, buildsLater);
        if (reply === undefined) return { needsSlices: true };
        set = setOf(reply);
      } else if (shared !== undefined) {
        const timers = Math.min(TIMERS_PER_COMMAND * shared.length, TIMERS_PER_TICK);
        this.#fireTimers(steps, entry, timers, given);
        const replies = this.#runShared(steps, shared, entry);
        set = setOf([RETURNED, replies], true);
      } else if (kind === 'migrate') {
        this.#fireTimers(steps, entry, TIMERS_PER_TICK, given);
        set = setOf([RETURNED, undefined]);
      } else if (messages.lastNumber === 0) set = setOf([RETURNED, undefined]);
      else if (!isOutboxRequest(request)) set = setOf(MALFORMED);
      else set = this.#serveOutbox(steps, entry, request, setOf());
      return recordedCall(set, steps.recordings, this.#hasBuilt);
    } catch (error) {
      if (error instanceof StateDamaged) throw error;
      if (error instanceof NoRoom && kind === 'command') return { maxSteps: 0 };
      if (error instanceof NotCreated && additions?.buildsAhead && !buildsLater) {
        const { progress } = additions;
        return { mayRun: () => additions.progress !== progress };
      }
      // The turn still has the changes of the earlier steps, which this change set drops.
      return recordedCall({ ...setOf(replyOfFault(error)), steps: [] }, [], true);
    }
  }

  #add(additions: Additions, given: CallToRun, entry: PlacedContext): RecordedCall | Postponed {
    // The gaps are those of the committed state. This answer waits for the pending changes.
    if (this.#head !== this.#options.contents.position.head) return { needsSlices: true };
    // What `state` declares counts as stored, so no rule can refuse it.
    const parts = { ...this.#parts, rules: undefined };
    const steps = new StepRecorder(parts, entry, given.maxBytes, () => true);
    const declarations = recordAdditions(additions, steps, this.#buildNow);
    const set = this.#setOf(given, steps.steps, [RETURNED, undefined]);
    return recordedCall({ ...set, declarations }, steps.recordings, true);
  }

  /** Stops before the first command that needs an entry of its own, or that would be refused. */
  #runShared(
    steps: StepRecorder,
    calls: readonly unknown[],
    entry: PlacedContext,
  ): readonly MachineReply[] {
    const replies: MachineReply[] = [];
    for (const call of calls) {
      const count = steps.steps.length;
      if (replies.length === MAX_SHARED_CALLS || this.#hasBuilt) break;
      if (replies.length > 0 && !steps.hasBudget) break;
      if (!isCall(call) || kindOfCall(call) !== 'command') break;
      if (this.#replyToKey(call, entry) !== undefined) break;
      try {
        const reply = this.#runCommand(steps, call, entry, false);
        if (reply === undefined) steps.dropFailed();
        if (reply === undefined || steps.steps.length === count) break;
        replies.push(reply);
      } catch (error) {
        if (error instanceof NoRoom || (error instanceof NotCreated && replies.length > 0)) break;
        throw error;
      }
    }
    return replies;
  }

  /** The reply for a command that must not run, because of its idempotency key. */
  #replyToKey(call: MachineCall, { timeMs }: PlacedContext): MachineReply | undefined {
    const key = keyOfCall(call);
    if (key === undefined) return undefined;
    if (!this.#scope.supports('idempotencyKeys')) return KEYS_NOT_ACTIVE;
    return this.#stores.records.replyTo(key, timeMs);
  }

  /** Returns undefined if the command needs `runInSlices`. */
  #runCommand(
    steps: StepRecorder,
    call: MachineCall,
    { timeMs }: PlacedContext,
    buildsLater: boolean,
  ): MachineReply | undefined {
    const { contents, definition, runner } = this.#options;
    const [name, since] = [nameOfCall(call), sinceOfCall(call)];
    const handler = definition.commands.get(name);
    if (since > contents.version) return notActive(since, contents.version);
    if (handler === undefined) return lacking(`the command '${name}'`);
    if (since < handler.since && handler.refusesEarlier) return outdated('changed', handler.since);
    const parsed = parseRawCall(call, handler.input, runner?.name);
    if ('refusal' in parsed) return parsed.refusal;
    const wrapped = inputOfCall(parsed.call);
    let input: unknown;
    try {
      input = unwrap(wrapped);
    } catch {
      return MALFORMED;
    }
    const key = keyOfCall(call);
    const ttlMs = definition.idempotencyTtlMs;
    const finish = () => {
      if (this.#builds.length > 0 && !buildsLater) throw NEEDS_SLICES;
      if (key !== undefined) steps.happened([KEEP_REPLY, key, ttlMs]);
    };
    const outcome = this.#runStep(steps, {
      kind: 'command',
      name,
      run: handler.run,
      input,
      wrapped,
      finish,
    });
    if (!outcome.isFailed) {
      if (key) this.#stores.records.add(key, timeMs + ttlMs, outcome.reply as MachineReply);
      return outcome.reply;
    }
    if (outcome.error === NEEDS_SLICES) return undefined;
    runner?.threw('command', name, outcome.error);
    return outcome.reply;
  }

  #dueTimer({ timeMs, wallMs = timeMs }: PlacedContext): PendingTimer | undefined {
    const timer = this.#options.nextTimer(wallMs - timeMs);
    return timer && logTimeOf(timer, wallMs - timeMs) <= timeMs ? timer : undefined;
  }

  /** A timer for which no budget is left is the first one of the next entry. */
  #fireTimers(
    steps: StepRecorder,
    entry: PlacedContext,
    most: number,
    { isOverfull }: CallToRun,
  ): void {
    const { contents, definition, lacksRoom, lacksTimer } = this.#options;
    const { undo } = this.#parts;
    for (let left = most; left > 0; left--) {
      const timer = this.#dueTimer(entry);
      if (timer === undefined || !steps.hasBudget) return;
      const { cause = `timer ${timer.id} ${causeOfEntry(entry)}`, id, input, name } = timer;
      const run = definition.timers.get(name)?.run;
      if (run === undefined) {
        lacksTimer(name);
        continue;
      }
      const savepoint = undo.length;
      contents.timers.delete(id);
      try {
        const outcome = this.#runStep(steps, {
          kind: 'timer',
          name,
          run,
          input: unwrap(input),
          wrapped: input,
          cause,
          before: [DELETE_TIMER, id],
          finish: this.#buildNow,
        });
        if (!outcome.isFailed || isFinal(outcome.error)) continue;
        const effect = [FAIL_TIMER, id, cause] as const;
        const context = contextOfStep(entry, entry.index + steps.steps.length - 1);
        undo.rollBackTo(savepoint);
        if (isOverfull && contents.messages.dead.size >= MANY_DEAD_LETTERS) {
          steps.dropFailed();
          return lacksRoom(timer, entry);
        }
        steps.replaceEffect(effect);
        applyEffect(contents, effect, context, steps.steps.at(-1)?.error);
      } catch (error) {
        if (error instanceof NotCreated) this.#options.lacksIndex(id);
        else if (!(error instanceof NoRoom)) throw error;
        return undo.rollBackTo(savepoint);
      }
    }
  }

  #serveOutbox(
    steps: StepRecorder,
    entry: PlacedContext,
    request: OutboxRequest,
    start: ChangeSet,
  ): ChangeSet {
    const { contents, definition } = this.#options;
    const { undo } = this.#parts;
    const savepoint = undo.length;
    const runStep = (step: StepToRun) => this.#runStep(steps, { ...step, finish: this.#buildNow });
    const recording = { store: contents.messages, entry, definition, steps, runStep };
    const { isShortened, outbox } = recordOutbox(recording, request);
    const set = { ...start, outbox };
    if (!isShortened) return set;
    // The rows are right as they are. The outbox and the timers must follow the shorter request.
    undo.rollBackTo(savepoint);
    applyChanges(this.#stores, set, entry, () => undefined);
    return set;
  }

  #runStep(steps: StepRecorder, step: StepToRun): ReturnType<StepRecorder['run']> {
    const { kind, name } = step;
    const stopwatch = this.#options.runner?.stopwatch;
    stopwatch?.start();
    const outcome = steps.run(step);
    if (kind === 'command' || kind === 'timer') stopwatch?.stop(kind, name);
    else stopwatch?.stop('message', `${name}.${kind}`);
    if (outcome.isFailed) this.#builds = [];
    if (outcome.isFailed && outcome.error instanceof NotCreated) {
      steps.dropFailed();
      throw outcome.error;
    }
    // Another turn must not build that index again.
    this.#hasBuilt ||= this.#builds.length > 0;
    return outcome;
  }

  /** A timer, `done` or `failed` shares its entry, so its new index is built within the step. */
  readonly #buildNow = (): void => {
    for (const build of this.#builds) while (!build());
  };
}

function recordedCall(
  changes: ChangeSet,
  recordings: RecordedCall['recordings'],
  isBarrier: boolean,
): RecordedCall {
  return { set: packChanges(changes), changes, recordings, isBarrier };
}

function lacking(what: string): MachineReply {
  const message =
    `the leader's definition of this version does not have ${what}. If a release is adding it, ` +
    'retry when the release is complete';
  return [REFUSED, 'unknown', message];
}

/** A consumer that gets ERR_COMMAND_TOO_LARGE sends fewer results at once. */
function replyOfFault(error: unknown): MachineReply {
  if (error instanceof NotCreated) return error.reply;
  if (error instanceof LackingCode) return lacking(error.message);
  const message = 'the changes for these results do not fit into one entry of the log';
  const fault =
    error instanceof NoRoom ? new CoxswainError('ERR_COMMAND_TOO_LARGE', message) : error;
  return replyToError(fault, false);
}
