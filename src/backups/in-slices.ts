// Walks over the names of a large archive, and lets the event loop do other work in between.
import type { Clock } from '../contracts/index.ts';
import { nextTurn } from '../host/index.ts';

export async function* inSlices<T>(
  items: readonly T[],
  clock: Pick<Clock, 'soon'>,
  size = 1000,
): AsyncGenerator<readonly T[], void, undefined> {
  for (let at = 0; at < items.length; at += size) {
    if (at > 0) await nextTurn(clock);
    yield items.slice(at, at + size);
  }
}
