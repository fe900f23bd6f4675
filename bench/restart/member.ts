// One member from `openCluster`, with a writer that sets one key after the other. Its options are
// variables. It reports its first write, and its writer's results when it is told to close or to
// report.
import { setTimeout } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';

export interface MemberStarted {
  /** From the call of `openCluster` until the first write was confirmed. */
  readonly firstWriteMs: number;
}

export interface MemberWrites {
  readonly confirmed: number;
  /** The code of each write that has failed. */
  readonly failed: readonly string[];
  readonly longestMs: number;
}

const quiet = () => undefined;
const beganMs = performance.now();
const cluster = await openCluster({
  logger: { debug: quiet, info: quiet, warn: quiet, error: quiet },
});
const keys = cluster.keys<number>('bench');
await keys.set('first', 0, { timeoutMs: 60_000 });
const firstWriteMs = performance.now() - beganMs;

let isWriting = true;

async function write(): Promise<MemberWrites> {
  const failed: string[] = [];
  let [confirmed, longestMs] = [0, 0];
  for (; isWriting; await setTimeout(1)) {
    const sentMs = performance.now();
    await keys.set(`${process.pid}`, confirmed).then(
      () => confirmed++,
      (error) => failed.push(error.code),
    );
    longestMs = Math.max(longestMs, performance.now() - sentMs);
  }
  return { confirmed, failed, longestMs };
}

const writing = write();
process.once('disconnect', () => process.exit());
process.once('message', async (order) => {
  isWriting = false;
  if (order === 'close') await cluster.close(() => writing);
  process.send?.(await writing, () => order === 'close' && process.disconnect?.());
});
process.send?.({ firstWriteMs } satisfies MemberStarted);
