// An event emitter whose listeners are the host's own code: one that throws disturbs neither the
// emitter nor the other listeners, and its error is reported.
import { EventEmitter } from 'eventemitter3';
import type { Logger } from '../contracts/index.ts';
import { HostMistakes } from './host-mistakes.ts';
import { silentLogger } from './silent-logger.ts';

/** The internal form of eventemitter3: nothing public gives the `context` of `on`. */
interface Listener {
  readonly fn: (...args: readonly unknown[]) => unknown;
  readonly context: unknown;
  readonly once: boolean;
}

export class HostEmitter<Events extends EventEmitter.ValidEventTypes> extends EventEmitter<Events> {
  readonly #mistakes: HostMistakes;

  /** Errors of listeners go to `logger.error`. Without it, they become warnings of the process. */
  constructor(logger?: Partial<Logger>) {
    super();
    const canLog = typeof logger?.error === 'function';
    this.#mistakes = new HostMistakes(canLog ? (logger as Logger) : silentLogger);
  }

  /** Calls every listener, also when one of them throws. */
  override emit<E extends EventEmitter.EventNames<Events>>(
    event: E,
    ...args: EventEmitter.EventArgs<Events, E>
  ): boolean {
    return callListeners(this, event, args, (error) => {
      const message = `a listener of ${this.constructor.name} threw`;
      this.#mistakes.tell(message, error, { event: String(event) });
    });
  }
}

/** Passes the error of each listener that throws to `failed`. True if the event has listeners. */
export function callListeners<Events extends EventEmitter.ValidEventTypes>(
  emitter: EventEmitter<Events>,
  event: EventEmitter.EventNames<Events>,
  args: readonly unknown[],
  failed: (error: unknown) => void,
): boolean {
  const all = Reflect.get(emitter, '_events') as unknown as object;
  const kept = Reflect.get(all, event) as Listener | Listener[] | undefined;
  const listeners = kept === undefined ? [] : [kept].flat();
  for (const { context, fn, once } of listeners) {
    if (once) emitter.off(event, fn as never, undefined, true);
    try {
      Reflect.apply(fn, context, args);
    } catch (error) {
      failed(error);
    }
  }
  return listeners.length > 0;
}
