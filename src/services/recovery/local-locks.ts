// Locks within one object, for a host that has no others to agree with.
import { ConcurrencyLimit } from '../resilience/concurrency-limit.ts';
import type { RecoveryLocks } from './recovery-options.ts';

const MAX_WAITING = 1000;

export class LocalLocks implements RecoveryLocks {
  readonly #places = new Map<string, ConcurrencyLimit>();

  async run<T>(
    name: string,
    work: (held: { readonly signal: AbortSignal }) => PromiseLike<T>,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<T> {
    const place =
      this.#places.get(name) ?? new ConcurrencyLimit({ max: 1, queue: MAX_WAITING, name });
    this.#places.set(name, place);
    try {
      return await place.execute(work, options.signal);
    } finally {
      const { active, waiting } = place.load;
      if (active + waiting === 0) this.#places.delete(name);
    }
  }
}
