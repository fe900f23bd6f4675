// One process on a shared folder, with a writer that sets its own key again and again. Its options
// are variables. It answers each order of its parent with one message.
import { setTimeout } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';

export type SharedOrder = { readonly fill: number } | 'write' | 'report' | 'close';

/** The writes since the last report. */
export interface SharedWrites {
  readonly isHolder: boolean;
  readonly confirmed: number;
  /** The versions of the key that no confirmed write has made. */
  readonly twice: number;
  /** The code of each write that has failed. */
  readonly failed: readonly string[];
  readonly longestMs: number;
}

const IN_FLIGHT = 100;

process.once('disconnect', () => process.exit());
const cluster = await openCluster();
const keys = cluster.keys<unknown>('bench');
const fresh = () => ({ confirmed: 0, twice: 0, failed: [] as string[], longestMs: 0 });
let [writes, version, isWriting] = [fresh(), 0, true];
let writing: Promise<void> | undefined;
let current: Promise<void> | undefined;

async function writeOnce(): Promise<void> {
  const sentMs = performance.now();
  try {
    const written = await keys.set(`writer/${process.pid}`, version);
    writes.confirmed++;
    writes.twice += written.version - version - 1;
    version = written.version;
  } catch (error) {
    writes.failed.push((error as { code: string }).code);
  }
  writes.longestMs = Math.max(writes.longestMs, performance.now() - sentMs);
}

async function write(): Promise<void> {
  for (; isWriting; await setTimeout(1)) {
    current = writeOnce();
    await current;
  }
}

async function fill(count: number): Promise<void> {
  const value = { text: 'x'.repeat(100) };
  const part = async (first: number) => {
    for (let at = first; at < count; at += IN_FLIGHT) await keys.set(`key/${at}`, value);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, (_, first) => part(first)));
}

process.on('message', async (order: SharedOrder) => {
  if (typeof order === 'object') await fill(order.fill);
  if (order === 'write') writing = write();
  if (order === 'close') {
    isWriting = false;
    await cluster.close(() => writing);
  }
  // A write that waits for a takeover belongs to this report.
  await current;
  const report: SharedWrites = { ...writes, isHolder: cluster.node !== undefined };
  writes = fresh();
  process.send?.(report, () => order === 'close' && process.disconnect?.());
});
await cluster.ready();
process.send?.('ready');
