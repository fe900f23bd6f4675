// Removes expired files. It only logs a failure, because no backup depends on a removal.
import type { Clock, Logger } from '../contracts/index.ts';
import { inSlices } from '../host/index.ts';
import type { TimedStore } from './timed-store.ts';

/** If removals fail for this long, the other files wait for the next attempt. */
const FAILING_MS = 60_000;
const LOGGED_FAILURES = 10;

export interface RemovalParts {
  readonly store: Pick<TimedStore, 'remove'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export async function removeFiles(
  names: readonly string[],
  { clock, logger, store }: RemovalParts,
  signal: AbortSignal,
): Promise<void> {
  let [failures, workedMs] = [0, clock.now()];
  for await (const slice of inSlices(names, clock, 100)) {
    for (const name of slice) {
      try {
        await store.remove(name, signal);
        workedMs = clock.now();
      } catch (err) {
        signal.throwIfAborted();
        const message = 'an old or incomplete backup could not be removed';
        if (failures++ < LOGGED_FAILURES) logger.error({ err, name }, message);
        if (clock.now() >= workedMs + FAILING_MS) return;
      }
    }
  }
}
