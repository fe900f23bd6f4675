// Runs tasks one at a time, in order. While no task is pending, a task runs at once, and its result
// needs no promise.

/** The result of a task may be a whole encoded state, which must not stay in memory. */
const forget = (): undefined => undefined;

export class Mutex {
  #pending = 0;
  #last: Promise<unknown> = Promise.resolve();

  get isBusy(): boolean {
    return this.#pending > 0;
  }

  run<T>(task: () => T | Promise<T>): T | Promise<T> {
    const result = this.isBusy ? this.#last.then(task) : task();
    // Not `isThenable`: it sees values of so many shapes that V8 looks each one up slowly.
    if (typeof (result as Partial<Promise<T>> | undefined)?.then !== 'function') return result;
    this.#pending++;
    const ended = (result as Promise<T>).finally(() => this.#pending--);
    this.#last = ended.then(forget, forget);
    return ended;
  }
}
