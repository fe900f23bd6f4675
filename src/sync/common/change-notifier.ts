// Notifies listeners, such as long polls, when a key changes in one of the given namespaces.
import type { Cancel, Clock } from '../../contracts/index.ts';
import { pause, whenAborted } from '../../host/index.ts';
import type { KvMachine } from '../../kv/index.ts';

export class ChangeNotifier {
  readonly #machine: KvMachine;
  readonly #clock: Clock;
  readonly #prefixes: readonly string[];
  readonly #listeners = new Set<() => void>();
  #watches: readonly Cancel[] = [];
  #isScheduled = false;

  /** A namespace may be followed by a slash and the beginning of a key. */
  constructor(machine: KvMachine, namespaces: readonly string[], clock: Clock) {
    this.#machine = machine;
    this.#clock = clock;
    this.#prefixes = namespaces.map((each) => (each.includes('/') ? each : `${each}/`));
  }

  /** Calls `listener` after each change, until the returned function is called. */
  listen(listener: () => void): Cancel {
    this.#listeners.add(listener);
    if (this.#listeners.size === 1) this.#watch();
    return () => {
      this.#listeners.delete(listener);
      if (this.#listeners.size === 0) this.#unwatch();
    };
  }

  /** Resolves after `ms`, or when `signal` is aborted, so no timer outlives a closed engine. */
  pause(ms: number, signal: AbortSignal): Promise<void> {
    return pause(this.#clock, ms, signal);
  }

  /** Resolves at the next change, after `ms`, or when `signal` is aborted. */
  async next(ms: number, signal: AbortSignal): Promise<void> {
    const over = new AbortController();
    // The default reason is an exception with a stack, which is too slow for every change.
    const end = () => over.abort(null);
    const cancels = [this.listen(end), whenAborted(signal, end)];
    await pause(this.#clock, ms, over.signal);
    for (const cancel of cancels) cancel();
  }

  #watch(): void {
    this.#unwatch();
    this.#watches = this.#prefixes.map((name) => {
      return this.#machine.onChange({ name, isPrefix: true }, (_seen, ended) => {
        if (ended === undefined) this.notify();
      });
    });
  }

  /**
   * Defers the listeners: the machine is still applying the change, and must not be queried yet.
   */
  notify(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(() => {
      this.#isScheduled = false;
      if (this.#listeners.size === 0) return;
      this.#watch();
      for (const listener of [...this.#listeners]) listener();
    });
  }

  #unwatch(): void {
    for (const cancel of this.#watches) cancel();
    this.#watches = [];
  }
}
