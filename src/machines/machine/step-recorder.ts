// Runs the steps of one call on the leader, and records what each of them changes. A step that
// throws leaves nothing behind: no row, no timer and no message.
//
// The steps of a call share a budget: the size of their entry, and the time of the leader's turn.
// No step fails because of what other steps have used up: it throws `NoRoom` instead, and runs
// again in a later entry.
import { UnsupportedValue } from '../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../errors.ts';
import { textStart } from '../../lib/clip.ts';
import type { CheckedRules, NamedFunction } from '../definition/check-definition.ts';
import { RuleCheck } from '../definition/constraints/rule-check.ts';
import type { PlacedContext } from '../effects/outbox/message-id.ts';
import {
  errorDataIn,
  errorIn,
  type MachineReply,
  replyOf,
  THREW,
  type ThrownError,
  unwrap,
} from '../envelopes/envelopes.ts';
import { replyToError } from '../envelopes/machine-error.ts';
import { isPromised } from '../envelopes/step-faults.ts';
import {
  CreatedPromise,
  copyOf,
  type PendingState,
  type Recording,
  RunAgain,
  type RunMode,
  refuseNaNInput,
  returnedState,
  StateDamaged,
} from '../recorder/index.ts';
import { indexScope } from '../values/large-map/index-scope.ts';
import type { UndoLog } from '../values/undo-log.ts';
import {
  contextOfStep,
  encodedBytesOf,
  MAX_LOGGED_INPUT_BYTES,
  type RecordedEffect,
  type RecordedError,
  type RecordedStep,
  type StepKind,
} from './change-set.ts';
import { addErrorData, keepErrorData } from './error-data.ts';
import type { EffectListener, StepEffects } from './step-effects.ts';

export interface StepToRun {
  readonly kind: StepKind;
  readonly name: string;
  readonly run: NamedFunction['run'];
  readonly input: unknown;
  /** Returns a fresh `input` for another run. By default, `wrapped` is unwrapped again. */
  readonly freshInput?: () => unknown;
  /** The input as the history shows it. */
  readonly wrapped: unknown;
  /** The IDs of its messages are derived from this. Default: its entry. */
  readonly cause?: string;
  /** An effect that has happened before the step, and stays if the step throws. */
  readonly before?: RecordedEffect;
  /** Is called when the function has returned. If it throws, the step fails. */
  readonly finish?: () => void;
}

/** `reply` is that of a command. */
export type StepOutcome =
  { readonly isFailed: false; readonly reply: MachineReply | undefined } | FailedStep;

type FailedStep = {
  readonly isFailed: true;
  readonly reply: MachineReply;
  readonly error: unknown;
};

/** What the calls of one turn share. */
export interface TurnParts {
  readonly state: PendingState;
  readonly effects: StepEffects;
  readonly undo: UndoLog;
  readonly rules: CheckedRules | undefined;
  /** Is called before each run of a function. */
  readonly beforeRun: () => void;
}

/** One run may fill a tracer's batch, and the next one a logger's. */
const MAX_RUNS = 3;

/** The step has not run, because it has to share its entry with too much else. */
export class NoRoom extends Error {}

/** The lists and numbers of a step, besides its name. */
const STEP_BYTES = 32;
/** Each text of an error keeps this many characters if the entry is full. Frames have that room. */
const SHORT_TEXT = 200;
const MAX_STACK_LENGTH = 2000;

export class StepRecorder implements EffectListener {
  readonly steps: RecordedStep[] = [];
  /** The changes of the state, for each step. */
  readonly recordings: (Recording | undefined)[] = [];
  /** True if the entry holds the inputs of later steps too. */
  isShared = false;
  readonly #parts: TurnParts;
  readonly #entry: PlacedContext;
  readonly #maxBytes: number;
  readonly #mayGoOn: (steps: number) => boolean;
  #leftBytes: number;
  /** What was left for the first step. */
  #firstBytes = 0;
  #effects: RecordedEffect[] = [];
  /** The error for the present step, if that turns out to have changed nothing. */
  #returnedState: Error | undefined;

  /** `entry` has the index of the first step. */
  constructor(
    parts: TurnParts,
    entry: PlacedContext,
    maxBytes: number,
    mayGoOn: (steps: number) => boolean,
  ) {
    this.#mayGoOn = mayGoOn;
    this.#parts = parts;
    this.#entry = entry;
    this.#maxBytes = maxBytes;
    this.#leftBytes = maxBytes;
  }

  /** True while a further step may begin: there is time, and half of the room is left. */
  get hasBudget(): boolean {
    const { length } = this.steps;
    return length === 0 || (this.#leftBytes >= this.#firstBytes / 2 && this.#mayGoOn(length));
  }

  /** Gives the last step, which has failed, this effect in the place of its `before`. */
  replaceEffect(effect: RecordedEffect): void {
    this.steps.push({ ...(this.steps.pop() as RecordedStep), effects: [effect] });
    this.reserve(effect);
  }

  /** Forgets the last step, which has failed and so has changed nothing. */
  dropFailed(): void {
    this.steps.pop();
    this.recordings.pop();
    if (this.steps.length === 0) this.#leftBytes = this.#firstBytes;
  }

  /** Counts something that the entry holds besides its steps. */
  reserve(value: unknown): void {
    this.#leftBytes -= encodedBytesOf(value);
  }

  /** A step that creates a promise runs again. Throws `NoRoom` or `StateDamaged`. */
  run(step: StepToRun, mode?: RunMode, runsLeft: number = MAX_RUNS): StepOutcome {
    const { effects, rules, state, undo } = this.#parts;
    const { before, kind, name } = step;
    const isAlone = this.steps.length === 0 && !this.isShared;
    const savepoint = undo.length;
    const leftBytes = this.#leftBytes;
    if (this.steps.length === 0) this.#firstBytes = leftBytes;
    this.#leftBytes -= STEP_BYTES + encodedBytesOf(name);
    if (this.#leftBytes < 0 && !isAlone) throw new NoRoom();
    this.#effects = before === undefined ? [] : [before];
    effects.listener = this;
    this.#parts.beforeRun();
    try {
      let reply: MachineReply | undefined;
      const run = (draft: unknown) => (reply = this.#call(step, draft));
      const recording = state.record(run, this.#room, rules && new RuleCheck(rules, step), mode);
      if (recording === undefined && this.#returnedState !== undefined) throw this.#returnedState;
      const rows = recording?.bytes;
      this.#leftBytes -= rows?.length ?? 0;
      const input = this.#inputOf(step);
      this.#add({ kind, name, input, rows, effects: this.#effects, error: undefined }, recording);
      return { isFailed: false, reply };
    } catch (error) {
      if (error instanceof StateDamaged) throw error;
      undo.rollBackTo(savepoint);
      // The function may have wrapped the error of `enqueue` or `after` in its own.
      const isFull = this.#leftBytes < 0 || isTooLarge(error);
      this.#leftBytes = leftBytes;
      if (!isAlone && isFull) throw new NoRoom();
      if (error instanceof RunAgain) return this.run(afresh(step), error.mode, runsLeft);
      if (error instanceof CreatedPromise && runsLeft > 1) {
        return this.run(afresh(step), mode, runsLeft - 1);
      }
      const failed = this.fail(step, error);
      if (kind !== 'command') return failed;
      return this.#withData(failed, name, isAlone);
    } finally {
      effects.end();
    }
  }

  /** Records a step that has changed nothing, because of this error. */
  fail(step: StepToRun, error: unknown): FailedStep {
    const { before, kind, name } = step;
    const recorded = this.#errorOf(error, kind !== 'command');
    const [errorName, message, code] = recorded;
    this.#leftBytes -= STEP_BYTES + encodedBytesOf(name) + encodedBytesOf(recorded);
    const effects = before === undefined ? [] : [before];
    const input = this.#inputOf(step);
    const logged = kind === 'command' ? undefined : recorded;
    this.#add({ kind, name, input, rows: undefined, effects, error: logged }, undefined);
    return { isFailed: true, reply: [THREW, errorName, message, code], error };
  }

  detach(input: unknown): unknown {
    const copy = copyOf(input, 'input');
    refuseNaNInput(copy);
    return copy;
  }

  happened(effect: RecordedEffect): void {
    this.#effects.push(effect);
    this.reserve(effect);
    this.#requireRoom();
  }

  readonly #room = (): number => this.#leftBytes;

  #call(
    { cause, finish, input, kind, name, run }: StepToRun,
    draft: unknown,
  ): MachineReply | undefined {
    const entry = contextOfStep(this.#entry, this.#entry.index + this.steps.length);
    const session = kind === 'command' ? entry.session : undefined;
    const context = this.#parts.effects.begin(name, entry, session, cause);
    let result: unknown;
    try {
      result = run(draft, input, context);
    } catch (error) {
      throw kind === 'command' ? keepErrorData(error) : error;
    }
    // A rule must not set a timer through a context that the function has kept.
    this.#parts.effects.end();
    if (isPromised(result)) throw returnedPromise(name);
    this.#returnedState = returnedState(name, result, draft);
    const reply = kind === 'command' ? replyOfResult(result) : undefined;
    if (reply !== undefined) this.reserve(reply);
    this.#requireRoom();
    finish?.();
    return reply;
  }

  /** Throws `NoRoom`, so that no caller loses an error's data because of other steps. */
  #withData(failed: FailedStep, name: string, isAlone: boolean): FailedStep {
    const warn = (kind: string, message: string) => indexScope()?.warn(kind, message);
    const room = isAlone ? this.#leftBytes : undefined;
    const reply = addErrorData(failed.reply, { name, error: failed.error, warn }, room);
    if (reply === failed.reply) return failed;
    this.reserve(errorDataIn(reply));
    if (this.#leftBytes >= 0) return { ...failed, reply };
    this.dropFailed();
    throw new NoRoom();
  }

  #requireRoom(): void {
    if (this.#leftBytes >= 0) return;
    const message =
      `the changes, result, timers and messages of this call take more than ${this.#maxBytes} ` +
      'bytes, which is limits.maxCommandBytes. Do the work in several calls, and read a large ' +
      'result with a query. An arrow function that ends with set or add returns its whole table';
    throw new CoxswainError('ERR_COMMAND_TOO_LARGE', message, { outcome: 'not-applied' });
  }

  #add(step: RecordedStep, recording: Recording | undefined): void {
    this.steps.push(step);
    this.recordings.push(recording);
  }

  #inputOf({ wrapped }: StepToRun): RecordedStep['input'] {
    const bytes = encodedBytesOf(wrapped);
    if (bytes > Math.min(MAX_LOGGED_INPUT_BYTES, this.#leftBytes)) return bytes;
    this.#leftBytes -= bytes;
    return [wrapped];
  }

  #errorOf(thrown: unknown, keepsStack: boolean): RecordedError {
    const { code, message, name, stack } = describe(thrown);
    const whole: RecordedError = [name, message, code, keepsStack ? stack : undefined];
    if (encodedBytesOf(whole) <= this.#leftBytes) return whole;
    const shortCode = typeof code === 'string' ? textStart(code, SHORT_TEXT) : code;
    return [textStart(name, SHORT_TEXT), textStart(message, SHORT_TEXT), shortCode, undefined];
  }
}

/** The first run may have changed its input. */
function afresh(step: StepToRun): StepToRun {
  return { ...step, input: step.freshInput ? step.freshInput() : unwrap(step.wrapped) };
}

function replyOfResult(result: unknown): MachineReply {
  try {
    return replyOf(copyOf(result, 'result'));
  } catch (cause) {
    if (!(cause instanceof UnsupportedValue)) throw cause;
    throw new CoxswainError('ERR_COMMAND_ENCODING', cause.message, { cause });
  }
}

function returnedPromise(name: string): CoxswainError {
  const message = `${name} has returned a promise, but it must be synchronous. Nothing has changed`;
  return new CoxswainError('ERR_COMMAND_ENCODING', message, { outcome: 'not-applied' });
}

function isTooLarge(error: unknown): boolean {
  return error instanceof CoxswainError && error.code === 'ERR_COMMAND_TOO_LARGE';
}

/** Anything can be thrown, also a table that must not be read after its step. */
function describe(thrown: unknown): ThrownError & { readonly stack: string | undefined } {
  try {
    const { stack } = Object(thrown);
    const text = typeof stack === 'string' ? stack.slice(0, MAX_STACK_LENGTH) : undefined;
    const error = errorIn(replyToError(thrown, false)) as ThrownError;
    return { ...error, stack: text && Buffer.from(text).toString() };
  } catch {
    const message = 'it has thrown a value that cannot be read';
    return { name: 'Error', message, code: undefined, stack: undefined };
  }
}
