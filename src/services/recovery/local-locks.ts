// In-process locks, for a host that does not coordinate its recoveries with other processes.
import { ConcurrencyLimit } from '../resilience/concurrency-limit.ts';
import type { RecoveryLocks } from './recovery-options.ts';

const MAX_WAITING = 1000;

export class LocalLocks implements RecoveryLocks {
  readonly #mutexes = new Map<string, ConcurrencyLimit>();

  async run<T>(
    name: string,
    work: (held: { readonly signal: AbortSignal }) => PromiseLike<T>,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<T> {
    const mutex =
      this.#mutexes.get(name) ?? new ConcurrencyLimit({ max: 1, queue: MAX_WAITING, name });
    this.#mutexes.set(name, mutex);
    try {
      return await mutex.execute(work, options.signal);
    } finally {
      const { active, waiting } = mutex.load;
      if (active + waiting === 0) this.#mutexes.delete(name);
    }
  }
}
