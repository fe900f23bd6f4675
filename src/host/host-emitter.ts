// An event emitter whose listeners are the host's own code: one that throws disturbs neither the
// emitter nor the other listeners, and its error is reported.
import { EventEmitter } from 'eventemitter3';
import type { Logger } from '../contracts/index.ts';
import { bindContext } from './async-context.ts';
import { HostMistakes } from './host-mistakes.ts';
import { silentLogger } from './silent-logger.ts';

/** The internal form of eventemitter3: nothing public gives the `context` of `on`. */
interface Listener {
  readonly fn: (...args: readonly unknown[]) => unknown;
  readonly context: unknown;
  readonly once: boolean;
  /** Our addition: runs a function in the asynchronous context that has added the listener. */
  inContext?: RunWithin;
}

type RunWithin = (run: () => unknown) => unknown;

const AT_ONCE: RunWithin = (run) => run();

export class HostEmitter<Events extends EventEmitter.ValidEventTypes> extends EventEmitter<Events> {
  readonly #mistakes: HostMistakes;

  /** Errors of listeners go to `logger.error`. Without it, they become warnings of the process. */
  constructor(logger?: Partial<Logger>) {
    super();
    keepListenerContexts(this);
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

/** Lets an `EventEmitter` note the context of each listener, for `callListeners`. */
export function keepListenerContexts(emitter: object): void {
  for (const method of ['addListener', 'on', 'once'] as const) {
    const add: EventEmitter['on'] = Reflect.get(emitter, method);
    function value(this: EventEmitter, ...args: Parameters<EventEmitter['on']>): EventEmitter {
      add.apply(this, args);
      const added = listenersOf(this, args[0]).at(-1);
      if (added !== undefined) added.inContext ??= bindContext(AT_ONCE);
      return this;
    }
    Object.defineProperty(emitter, method, { value, writable: true, configurable: true });
  }
}

function listenersOf(emitter: object, event: PropertyKey): readonly Listener[] {
  const kept: Listener | Listener[] | undefined = Reflect.get(emitter, '_events')[event];
  return kept === undefined ? [] : [kept].flat();
}

/** Passes the error of each listener that throws to `failed`. True if the event has listeners. */
export function callListeners<Events extends EventEmitter.ValidEventTypes>(
  emitter: EventEmitter<Events>,
  event: EventEmitter.EventNames<Events>,
  args: readonly unknown[],
  failed: (error: unknown) => void,
  around: RunWithin = AT_ONCE,
): boolean {
  const listeners = listenersOf(emitter, event);
  for (const { context, fn, inContext = AT_ONCE, once } of listeners) {
    if (once) emitter.off(event, fn as never, undefined, true);
    try {
      inContext(() => around(() => Reflect.apply(fn, context, args)));
    } catch (error) {
      failed(error);
    }
  }
  return listeners.length > 0;
}
