// Writes one value after another, and finds the longest gap between two confirmations.
import { setTimeout as sleep } from 'node:timers/promises';

export interface WriterResult {
  readonly gapMs: number;
  readonly failed: number;
}

/** Takes the time of the fault, and resolves once writes are confirmed steadily again. */
export type StopWriter = (faultMs: number) => Promise<WriterResult>;

const PAUSE_MS = 2;
/** So many confirmations end the measurement. A second gap among them would count too. */
const AFTER_FAULT = 30;
/** No system takes this long. */
const MAX_MS = 60_000;

/** The same clock in all processes of this machine. */
export function sharedMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Resolves once the first write is confirmed. */
export async function keepWriting(write: (n: number) => Promise<unknown>): Promise<StopWriter> {
  const times: number[] = [];
  const failures: number[] = [];
  let faultMs = Number.POSITIVE_INFINITY;
  const writeUntil = async (isDone: () => boolean) => {
    for (const startMs = sharedMs(); !isDone(); await sleep(PAUSE_MS)) {
      try {
        await write(times.length + failures.length);
        times.push(sharedMs());
      } catch (cause) {
        failures.push(sharedMs());
        if (sharedMs() - startMs > MAX_MS) throw new Error('no write is confirmed', { cause });
      }
    }
  };
  await writeUntil(() => times.length > 0);
  const ended = writeUntil(() => (times.at(-AFTER_FAULT) ?? 0) > faultMs);
  // The caller gets the error when it stops this writer.
  ended.catch(() => undefined);
  return async (atMs) => {
    faultMs = atMs;
    await ended;
    const gaps = times.map((ms, at) => (ms > atMs ? ms - (times[at - 1] ?? atMs) : 0));
    return { gapMs: Math.max(...gaps), failed: failures.filter((ms) => ms > atMs).length };
  };
}
