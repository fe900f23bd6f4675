// Reads from a source until a signal aborts, even if that happens while it waits for the next item.
import type { Cancel } from '../contracts/index.ts';
import { whenAborted } from '../host/index.ts';

/**
 * Throws the reason of the signal when it aborts. It closes the source then, and also when the
 * caller stops reading. It keeps no item in memory.
 */
export async function* untilAborted<T>(
  source: AsyncIterable<T>,
  signal: AbortSignal,
): AsyncGenerator<T, void, undefined> {
  const iterator = source[Symbol.asyncIterator]();
  // A source that has ended or failed must not be closed.
  let isAtRest = true;
  try {
    for (;;) {
      signal.throwIfAborted();
      isAtRest = false;
      const next = await nextOf(iterator, signal);
      signal.throwIfAborted();
      if (next.done) return;
      isAtRest = true;
      yield next.value;
    }
  } finally {
    // The source may never answer, so nobody waits for it, and its error is ignored.
    if (isAtRest || signal.aborted) iterator.return?.().then(undefined, () => undefined);
  }
}

async function nextOf<T>(
  iterator: AsyncIterator<T>,
  signal: AbortSignal,
): Promise<IteratorResult<T>> {
  let leave: Cancel | undefined;
  try {
    // Each item gets a promise of its own. A shared one would keep all results in memory.
    return await new Promise((resolve, reject) => {
      leave = whenAborted(signal, () => reject(signal.reason));
      Promise.resolve(iterator.next()).then(resolve, reject);
    });
  } finally {
    leave?.();
  }
}
