// Times changes, from the call that writes each one until the last client has it.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ProcessLoad, ProcessResult } from '../processes/messages.ts';
import { percentile } from '../report/statistics.ts';

export interface WatchLoad extends ProcessLoad {
  readonly changes: number;
}

/** The first changes are not measured, because the code is not optimised yet. */
const WARM_UP_CHANGES = 5;

/** `arrivals` returns a promise for the next change at each client. */
export async function timeChanges(
  { changes, settleMs }: WatchLoad,
  arrivals: () => readonly Promise<unknown>[],
  write: (change: number) => Promise<unknown>,
): Promise<ProcessResult> {
  const times: number[] = [];
  for (let change = 1; change <= WARM_UP_CHANGES + changes; change++) {
    const arrived = Promise.all(arrivals());
    await sleep(settleMs);
    const startMs = performance.now();
    await Promise.all([write(change), arrived]);
    if (change > WARM_UP_CHANGES) times.push(performance.now() - startMs);
  }
  times.sort((a, b) => a - b);
  const [p50Ms, p99Ms] = [percentile(times, 0.5), percentile(times, 0.99)];
  return { perSecond: 0, p50Ms, p99Ms, maxMs: Math.max(...times), answered: changes };
}
