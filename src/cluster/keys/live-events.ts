// The events of a `LiveKeys`. A key has changed if `get` returns something else than
// before. So a value that is written again, or that fails the schema, causes no event.
import { setImmediate } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from '../../contracts/index.ts';
import { bindContext, HostMistakes, isThenable } from '../../host/index.ts';
import { checkArgument, FUNCTION, type Rule } from '../../lib/check-arguments.ts';
import type { LiveState } from './live-keys.ts';

type KeysListener = (keys: readonly string[]) => void;
type Values = ReadonlyMap<string, unknown>;

interface AddedListener {
  readonly listener: KeysListener;
  /** Calls the listener in the asynchronous context that has added it. */
  readonly bound: KeysListener;
  readonly isOnce: boolean;
}

/** `once` from `node:events` also listens for `error`, which is never emitted. */
const EVENT: Rule = {
  accepted: "'change'",
  accepts: (value) => value === 'change' || value === 'error',
};
const KEYS_PER_SLICE = 2000;

export class LiveEvents {
  readonly #mistakes: HostMistakes;
  /** It is replaced and never changed, so a listener may add or remove others. */
  #listeners: readonly AddedListener[] = [];
  readonly #stateListeners = new Set<(state: LiveState) => void>();

  constructor(logger: Logger) {
    this.#mistakes = new HostMistakes(logger);
  }

  on(event: 'change', listener: KeysListener): this {
    return this.#add('live.on', event, listener, false);
  }

  once(event: 'change', listener: KeysListener): this {
    return this.#add('live.once', event, listener, true);
  }

  off(event: 'change', listener: KeysListener): this {
    if (!isChange('live.off', event, listener)) return this;
    this.#listeners = this.#listeners.filter((each) => each.listener !== listener);
    return this;
  }

  /** See `onLiveState`. */
  onState(listener: (state: LiveState) => void): () => void {
    const bound = bindContext(listener);
    this.#stateListeners.add(bound);
    return () => void this.#stateListeners.delete(bound);
  }

  /** The name of `off` that `node:events` calls. */
  removeListener(event: 'change', listener: KeysListener): this {
    return this.off(event, listener);
  }

  protected get isObserved(): boolean {
    return this.#listeners.length > 0;
  }

  protected announce(keys: readonly string[]): void {
    if (keys.length === 0) return;
    const listeners = this.#listeners;
    this.#listeners = listeners.filter(({ isOnce }) => !isOnce);
    for (const { bound } of listeners) this.#call(bound, [...keys], 'changes');
  }

  protected announceState(state: LiveState): void {
    for (const listener of [...this.#stateListeners]) this.#call(listener, state, 'state');
  }

  #call<T>(listener: (value: T) => unknown, value: T, what: string): void {
    const failed = (error: unknown) =>
      this.#mistakes.tell(`a listener of live's ${what} threw`, error);
    try {
      const result = listener(value);
      if (isThenable(result)) result.then(undefined, failed);
    } catch (error) {
      failed(error);
    }
  }

  #add(call: string, event: string, listener: KeysListener, isOnce: boolean): this {
    if (isChange(call, event, listener))
      this.#listeners = [...this.#listeners, { listener, bound: bindContext(listener), isOnce }];
    return this;
  }
}

/** Notes the values of some keys. The result returns those of them that have changed since. */
export function observe(values: Values, written: readonly { key: string }[]): () => string[] {
  const before = new Map(written.map(({ key }) => [key, values.get(key)]));
  const existed = new Set([...before.keys()].filter((key) => values.has(key)));
  return () =>
    [...before.keys()].filter(
      (key) =>
        existed.has(key) !== values.has(key) ||
        !isDeepStrictEqual(before.get(key), values.get(key)),
    );
}

/** Compares two whole namespaces, and lets the event loop run meanwhile. Neither may change. */
export async function changedKeys(before: Values, after: Values): Promise<string[]> {
  const changed: string[] = [];
  let compared = 0;
  for (const [key, value] of after) {
    if (!before.has(key) || !isDeepStrictEqual(before.get(key), value)) changed.push(key);
    if (++compared % KEYS_PER_SLICE === 0) await setImmediate();
  }
  for (const key of before.keys()) {
    if (!after.has(key)) changed.push(key);
    if (++compared % KEYS_PER_SLICE === 0) await setImmediate();
  }
  return changed;
}

function isChange(call: string, event: string, listener: unknown): boolean {
  checkArgument(`${call}: event`, event, EVENT);
  checkArgument(`${call}: listener`, listener, FUNCTION);
  return event === 'change';
}
