// Gives each step the functions of its context, and checks their arguments.
import { isDeepStrictEqual } from 'node:util';
import { isDate } from 'node:util/types';
import type { ApplyContext } from '../../contracts/index.ts';
import { isSafeText, UnsupportedValue } from '../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../errors.ts';
import { invalidOption } from '../../host/index.ts';
import { ANYTHING, checkOptions, guard } from '../../lib/check-arguments.ts';
import type { CheckedDefinition } from '../definition/check-definition.ts';
import type { GivenContext } from '../definition/definition.ts';
import type { EnqueueOptions } from '../definition/outbox-types.ts';
import { cancelDeadTimer, isIdOfDeadTimer } from '../effects/outbox/dead-timers.ts';
import type { NewMessage } from '../effects/outbox/message-blocks.ts';
import { causeOfEffect, causeOfEnd, causeOfEntry } from '../effects/outbox/message-id.ts';
import { MessageStore } from '../effects/outbox/message-store.ts';
import { cancelMessage, enqueue } from '../effects/outbox/outbox.ts';
import { PendingTimers } from '../effects/timers.ts';
import { MAX_ID_BYTES, needsUpgrade, unwrap, wrap } from '../envelopes/envelopes.ts';
import { PatchLog } from '../state/patch-log.ts';
import { bytesOf } from '../values/fold-value.ts';
import { indexScope, refusedWrite } from '../values/large-map/index-scope.ts';
import { requireStackRoom } from '../values/stack-room.ts';
import * as RECORDED from './change-set.ts';

const DELAY = `a number of ms from 0 to ${Number.MAX_SAFE_INTEGER}`;
/** The reply that hands out a message must fit into a frame and a session. */
const MAX_INPUT_BYTES = 2 * 1024 * 1024;
const MAX_KEY_LENGTH = 4096;
const KEY_ONLY = { key: ANYTHING };
/** Handlers put IDs into headers, and operators into URLs and command lines. */
const MESSAGE_ID = {
  accepted: `1 to ${MAX_ID_BYTES} visible ASCII characters, other than timer-NUMBER`,
  accepts: (id: unknown) =>
    typeof id === 'string' &&
    id.length <= MAX_ID_BYTES &&
    /^[!-~]+$/.test(id) &&
    !isIdOfDeadTimer(id),
};
const ENQUEUE = { ...KEY_ONLY, id: guard(MESSAGE_ID) };

type AddTimer<When> = (when: When, name: string, input?: unknown) => number;
type AddMessage = (name: string, input?: unknown, options?: EnqueueOptions) => string;
type DeclaredNames = Pick<CheckedDefinition, 'outbox' | 'timers'>;

/** Records the effects of a transactional step. */
export interface EffectListener {
  /** Returns a copy that holds no draft of the state. */
  detach(input: unknown): unknown;
  happened(effect: RECORDED.RecordedEffect): void;
}

export class StepEffects {
  listener: EffectListener | undefined;
  timers: PendingTimers = new PendingTimers();
  messages: MessageStore = new MessageStore();
  patches: PatchLog = new PatchLog();
  /** True for the commands that 0.8.0 and earlier releases log, which keep their old refusals. */
  isReplay = false;
  /** The definition that runs. */
  names: DeclaredNames;
  readonly #subjectOf: (call: string) => string;
  /** The function that is running, and its entry. */
  #call: string | undefined;
  #entry: ApplyContext | undefined;
  #cause: string | undefined;
  /** How many messages and timers with each name the function has added. */
  #positions: Map<string, number> | undefined;

  /** `subjectOf` returns how an error about this call begins. */
  constructor(names: DeclaredNames, subjectOf: (call: string) => string) {
    this.names = names;
    this.#subjectOf = subjectOf;
  }

  /**
   * Returns the context for one function. It can have effects until `end` is called. The entry is
   * the cause of a command. Any other function needs its own `cause`, as it may share the entry.
   */
  begin(
    call: string,
    entry: ApplyContext,
    session: number | undefined,
    cause?: string,
  ): GivenContext {
    this.#call = call;
    this.#entry = entry;
    this.#cause = cause;
    this.#positions = undefined;
    return new StepContext(entry, session, this);
  }

  end(): void {
    this.#entry = undefined;
  }

  readonly after: AddTimer<number> = asWrite((delayMs, name, input) => {
    const entry = this.#requireCall('after');
    if (!(typeof delayMs === 'number' && delayMs >= 0 && delayMs <= Number.MAX_SAFE_INTEGER)) {
      throw invalidOption(this.#named('context.after: delayMs'), delayMs, DELAY);
    }
    return this.#addTimer('after', Math.ceil(entry.timeMs + delayMs), name, input);
  });

  readonly at: AddTimer<Date | number> = asWrite((date, name, input) => {
    this.#requireCall('at');
    const dateMs = date instanceof Date || isDate(date) ? date.getTime() : date;
    if (typeof dateMs !== 'number' || Number.isNaN(new Date(dateMs).getTime())) {
      throw invalidOption(this.#named('context.at: date'), date, 'a valid Date, or ms since 1970');
    }
    this.#requireUpgrade('context.at');
    return this.#addTimer('at', Math.max(0, Math.ceil(dateMs)), name, input);
  });

  readonly cancel = (timer: number | string | undefined): boolean => {
    this.#requireCall('cancel');
    if (typeof timer === 'string' && !this.isReplay) {
      const isNameOfTimer = this.names.timers.has(timer) && this.messages.find(timer) === undefined;
      if (!isNameOfTimer) return this.#cancelMessage(timer);
    }
    if (typeof timer === 'number') {
      const wasPending =
        this.timers.delete(timer) || cancelDeadTimer(this.messages, timer, this.#cause);
      if (wasPending) this.listener?.happened([RECORDED.DELETE_TIMER, timer]);
      return wasPending;
    }
    if (timer === undefined || timer === null) return false;
    const path = this.#named('context.cancel: timer');
    const accepted = this.isReplay ? 'a result of context.after' : 'the ID of a timer or a message';
    throw refusedWrite(invalidOption(path, timer, accepted));
  };

  readonly enqueue: AddMessage = asWrite((name, given, options) => {
    const entry = this.#requireCall('enqueue');
    const { outbox } = this.names;
    if (!outbox.has(name)) {
      const accepted = [...outbox.keys()].join(', ') || 'a name in outbox, which is empty';
      throw invalidOption(this.#named('context.enqueue: name'), name, accepted);
    }
    const key = options === undefined ? undefined : this.#keyIn(options);
    const input = this.#kept('message', name, given);
    if (bytesOf(input) > MAX_INPUT_BYTES) {
      const message = `the message '${name}' takes more than 2 MiB. Let its handler read the data`;
      throw new CoxswainError('ERR_COMMAND_TOO_LARGE', this.#named(message));
    }
    if (this.messages.lastNumber === 0) indexScope()?.admit(this.#named(`the message '${name}'`));
    const chosenId = options?.id;
    if (chosenId !== undefined) this.#requireOwnId(chosenId, { name, key, input });
    const source = this.#nextSource(entry, `message ${name}`);
    const cause = chosenId && source && causeOfEffect(source[0], name, source[1]);
    const { lastNumber } = this.messages;
    const id = enqueue(this.messages, entry, { name, key, input, cause }, source, chosenId);
    const effect = [RECORDED.ENQUEUE, id, name, key, input] as const;
    const isAdded = this.messages.lastNumber > lastNumber;
    if (isAdded) this.listener?.happened(cause === undefined ? effect : [...effect, cause]);
    return id;
  });

  #addTimer(method: 'after' | 'at', dueMs: number, name: string, input: unknown): number {
    if (!this.names.timers.has(name)) {
      const accepted =
        [...this.names.timers.keys()].join(', ') || 'a name in timers, which is empty';
      throw invalidOption(this.#named(`context.${method}: name`), name, accepted);
    }
    const kept = this.#kept('timer', name, input);
    // A machine without an outbox stores the cause too, because a later version may get one.
    const source = this.#nextSource(this.#entry as ApplyContext, `timer ${name}`);
    const cause = source && causeOfEffect(source[0], name, source[1]);
    const id = this.timers.add(dueMs, name, kept, cause, method === 'at');
    const type = method === 'at' ? RECORDED.SET_DATE : RECORDED.SET_TIMER;
    this.listener?.happened([type, dueMs, name, kept, cause]);
    return id;
  }

  readonly #cancelMessage = asWrite((id: string): boolean => {
    this.#requireUpgrade('context.cancel of a message');
    const wasPending = cancelMessage(this.messages, this.#entry as ApplyContext, id);
    if (wasPending) this.listener?.happened([RECORDED.CANCEL_MESSAGE, id]);
    return wasPending;
  });

  /** An equal message stands for this one, unless it is about to leave the outbox. */
  #requireOwnId(id: string, { input, key, name }: NewMessage): void {
    this.#requireUpgrade('the id of context.enqueue');
    const other = this.messages.find(id);
    if (other === undefined) return;
    const isEnding =
      this.#cause === causeOfEnd('done', other) || this.#cause === causeOfEnd('failed', other);
    const isEqual =
      other.name === name &&
      other.key === key &&
      isDeepStrictEqual(unwrap(other.input), unwrap(input));
    if (isEqual && !isEnding && !other.isCancelled) return;
    const ending = isEnding ? ', which includes the message that is ending' : '';
    const accepted = `an ID that no other message in the outbox has${ending}`;
    throw invalidOption(this.#named('context.enqueue: id'), id, accepted);
  }

  #requireUpgrade(feature: string): void {
    if (!this.isReplay && indexScope()?.supports('datesAndIds') !== false) return;
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_VERSION_UNSUPPORTED', this.#named(needsUpgrade(feature)), details);
  }

  /** Counts a message or a timer. Returns undefined under the first rules of the outbox. */
  #nextSource(entry: ApplyContext, effect: string): [cause: string, position: number] | undefined {
    if (indexScope()?.supports('revisedOutbox') !== true) return undefined;
    this.#cause ??= causeOfEntry(entry);
    this.#positions ??= new Map();
    const position = this.#positions.get(effect) ?? 0;
    this.#positions.set(effect, position + 1);
    return [this.#cause, position];
  }

  #keyIn(options: EnqueueOptions): string | undefined {
    checkOptions(this.#named('context.enqueue'), options, this.isReplay ? KEY_ONLY : ENQUEUE);
    const { key } = options;
    if (key === undefined) return undefined;
    if (typeof key === 'string' && key.length <= MAX_KEY_LENGTH && isSafeText(key)) return key;
    const accepted = `well-formed text of up to ${MAX_KEY_LENGTH} characters`;
    throw invalidOption(this.#named('context.enqueue: key'), key, accepted);
  }

  #kept(kind: 'message' | 'timer', name: string, input: unknown): unknown {
    try {
      const wrapped = wrap(
        this.listener === undefined ? input : this.listener.detach(input),
        'input',
      );
      // The bytes may be a view of a buffer that is much longer.
      return wrapped instanceof Uint8Array ? new Uint8Array(wrapped) : wrapped;
    } catch (cause) {
      if (!(cause instanceof UnsupportedValue)) throw cause;
      const message = this.#named(`the ${kind} '${name}' cannot be saved: ${cause.message}`);
      throw new CoxswainError('ERR_COMMAND_ENCODING', message, { cause });
    }
  }

  /** Precedes each effect. Outside of a step, only this member would have the effect. */
  #requireCall(method: string): ApplyContext {
    if (this.listener !== undefined) requireStackRoom();
    if (this.#entry !== undefined) return this.#entry;
    const message = `${this.#subjectOf(`context.${method}`)} was called outside of its command`;
    throw new CoxswainError('ERR_INVALID_OPTION', message);
  }

  #named(text: string): string {
    return `${this.#subjectOf(this.#call ?? '')}: ${text}`;
  }
}

/** Lets the step know of each error from `write`, even if the step's function catches it. */
function asWrite<A extends unknown[], R>(write: (...args: A) => R): (...args: A) => R {
  return (...args) => {
    try {
      return write(...args);
    } catch (error) {
      throw refusedWrite(error);
    }
  };
}

/** The functions are getters, so they can be destructured, and a copy of the context is data. */
class StepContext implements GivenContext {
  readonly index: number;
  readonly term: number;
  readonly timeMs: number;
  readonly wallMs: number;
  readonly machineVersion: number;
  readonly session: number | undefined;
  readonly #entry: ApplyContext;
  readonly #effects: StepEffects;

  constructor(entry: ApplyContext, session: number | undefined, effects: StepEffects) {
    this.index = entry.index;
    this.term = entry.term;
    this.timeMs = entry.timeMs;
    this.wallMs = entry.wallMs ?? entry.timeMs;
    this.machineVersion = entry.machineVersion;
    this.session = session;
    this.#entry = entry;
    this.#effects = effects;
  }

  get random(): () => number {
    return () => this.#entry.random();
  }

  get after(): GivenContext['after'] {
    return this.#effects.after;
  }

  get at(): GivenContext['at'] {
    return this.#effects.at;
  }

  get cancel(): GivenContext['cancel'] {
    return this.#effects.cancel;
  }

  get enqueue(): GivenContext['enqueue'] {
    return this.#effects.enqueue;
  }
}
