// Runs tasks one at a time, in order. While no task is pending, a task runs at once, and its result
// needs no promise.
import { isThenable } from '../../host/index.ts';

export class Mutex {
  #pending = 0;
  #last: Promise<unknown> = Promise.resolve();

  get isBusy(): boolean {
    return this.#pending > 0;
  }

  run<T>(task: () => T | Promise<T>): T | Promise<T> {
    const result = this.isBusy ? this.#last.then(task) : task();
    if (!isThenable(result)) return result;
    this.#pending++;
    const ended = (result as Promise<T>).finally(() => this.#pending--);
    this.#last = ended.catch(() => undefined);
    return ended;
  }
}
