// Times the functions of a defined machine. A caller cannot do that, because every call that waits
// behind a slow function seems as slow.
import type { Clock } from '../../../contracts/index.ts';
import type { CallStopwatch } from '../../index.ts';
import type { CallCounts } from './call-counts.ts';

const SLOW_MS = 100;

/** `isCounted` is false during a replay. `slow` gets each run that has taken long. */
export function stopwatchOf(
  { clock, counts }: { readonly clock: Pick<Clock, 'now'>; readonly counts: CallCounts },
  isCounted: () => boolean,
  slow: CallCounts['addTime'],
): CallStopwatch {
  let startMs = 0;
  return {
    start() {
      startMs = clock.now();
    },
    stop(kind, name) {
      if (kind !== 'query' && !isCounted()) return;
      const tookMs = clock.now() - startMs;
      counts.addTime(kind, name, tookMs);
      if (tookMs >= SLOW_MS) slow(kind, name, tookMs);
    },
  };
}
