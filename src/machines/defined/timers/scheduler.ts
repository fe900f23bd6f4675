// Gives commands their context, with `after` and `cancel`, and checks what they pass to those.
import type { ApplyContext } from '../../../contracts/index.ts';
import { UnsupportedValue } from '../../../encoding/msgpackr/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { invalidOption } from '../../../host/index.ts';
import type { CommandContext } from '../definition.ts';
import { wrap } from '../envelopes.ts';
import { PendingTimers } from './timers.ts';

const DELAY = `a number of ms from 0 to ${Number.MAX_SAFE_INTEGER}`;

export class Scheduler {
  timers: PendingTimers = new PendingTimers();
  /** The timers of the definition that runs. */
  names: ReadonlyMap<string, unknown>;
  readonly #subjectOf: (call: string) => string;
  /** The function that is running, and the log time of its entry. */
  #call: string | undefined;
  #timeMs = 0;

  /** `subjectOf` returns how an error about this call begins. */
  constructor(names: ReadonlyMap<string, unknown>, subjectOf: (call: string) => string) {
    this.names = names;
    this.#subjectOf = subjectOf;
  }

  /** Returns the context for one function. Its timers can be set until `end` is called. */
  begin(call: string, entry: ApplyContext, session: number | undefined): CommandContext {
    this.#call = call;
    this.#timeMs = entry.timeMs;
    return new SchedulingContext(entry, session, this);
  }

  end(): void {
    this.#call = undefined;
  }

  readonly after = (delayMs: number, name: string, input?: unknown): number => {
    this.#requireCall('after');
    if (!(typeof delayMs === 'number' && delayMs >= 0 && delayMs <= Number.MAX_SAFE_INTEGER)) {
      throw invalidOption(this.#named('context.after: delayMs'), delayMs, DELAY);
    }
    if (!this.names.has(name)) {
      const accepted = [...this.names.keys()].join(', ') || 'a name in timers, which is empty';
      throw invalidOption(this.#named('context.after: name'), name, accepted);
    }
    return this.timers.add(Math.ceil(this.#timeMs + delayMs), name, this.#kept(name, input));
  };

  readonly cancel = (timer: number | undefined): boolean => {
    this.#requireCall('cancel');
    if (typeof timer === 'number') return this.timers.delete(timer);
    if (timer === undefined || timer === null) return false;
    throw invalidOption(this.#named('context.cancel: timer'), timer, 'a result of context.after');
  };

  #kept(name: string, input: unknown): unknown {
    try {
      const wrapped = wrap(input, 'input');
      // The bytes may be a view of a buffer that is much longer.
      return wrapped instanceof Uint8Array ? new Uint8Array(wrapped) : wrapped;
    } catch (cause) {
      if (!(cause instanceof UnsupportedValue)) throw cause;
      const message = this.#named(`the timer '${name}' cannot be saved: ${cause.message}`);
      throw new CoxswainError('ERR_COMMAND_ENCODING', message, { cause });
    }
  }

  /** Only this member would get the timer, because no entry of the log sets it. */
  #requireCall(method: string): void {
    if (this.#call !== undefined) return;
    const message = `${this.#subjectOf(`context.${method}`)} was called outside of its command`;
    throw new CoxswainError('ERR_INVALID_OPTION', message);
  }

  #named(text: string): string {
    return `${this.#subjectOf(this.#call ?? '')}: ${text}`;
  }
}

/** The functions are getters, so they can be destructured, and a copy of the context is data. */
class SchedulingContext implements CommandContext {
  readonly index: number;
  readonly term: number;
  readonly timeMs: number;
  readonly wallMs: number;
  readonly machineVersion: number;
  readonly session: number | undefined;
  readonly #entry: ApplyContext;
  readonly #scheduler: Scheduler;

  constructor(entry: ApplyContext, session: number | undefined, scheduler: Scheduler) {
    this.index = entry.index;
    this.term = entry.term;
    this.timeMs = entry.timeMs;
    this.wallMs = entry.wallMs ?? entry.timeMs;
    this.machineVersion = entry.machineVersion;
    this.session = session;
    this.#entry = entry;
    this.#scheduler = scheduler;
  }

  get random(): () => number {
    return () => this.#entry.random();
  }

  get after(): CommandContext['after'] {
    return this.#scheduler.after;
  }

  get cancel(): CommandContext['cancel'] {
    return this.#scheduler.cancel;
  }
}
