// Waits for a free file descriptor. A process that has none left has written nothing wrong, and
// gets one back when a connection closes. So for a store, that shortage is a stall and no failure.
import { pause, systemClock, warnProcess } from '../host/index.ts';

const SHORTAGES: readonly unknown[] = ['EMFILE', 'ENFILE'];
const RETRY_MS = 50;
const WARNING_EVERY_MS = 60_000;

/** A fact about the whole process, like its descriptors. */
let warnedMs = Number.NEGATIVE_INFINITY;

/** `open` must have no effect if it fails for lack of a descriptor. */
export async function awaitDescriptor<T>(path: string, open: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await open();
    } catch (error) {
      if (!SHORTAGES.includes((error as NodeJS.ErrnoException).code)) throw error;
    }
    if (systemClock.now() - warnedMs >= WARNING_EVERY_MS) {
      warnedMs = systemClock.now();
      warnProcess(
        `coxswain waits to open ${path}, because too many files are open. ` +
          'Raise the limit on open files (ulimit -n)',
      );
    }
    await pause(systemClock, RETRY_MS, undefined);
  }
}
