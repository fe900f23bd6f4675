// Restores chains of incremental snapshots of a KvMachine, and compares the results.
import { Readable } from 'node:stream';
import type { TestMachine } from './machine.ts';

/** Later than every entry, so a machine has no reason to decline. */
export const LATEST = Number.MAX_SAFE_INTEGER;

export const bytesOf = (source) => Buffer.concat([...source]);

export async function restoreChain(
  target: TestMachine,
  chain: readonly Uint8Array[],
): Promise<void> {
  for (const [at, bytes] of chain.entries()) {
    const meta = { hasMore: at < chain.length - 1 };
    await target.machine[at === 0 ? 'restore' : 'restoreChanges'](Readable.from([bytes]), meta);
  }
}

/** The digest, and what follows from the state without being part of the digest. */
export function observe({ machine }: TestMachine) {
  const { overview, revision, siteLog } = machine;
  const recent = Array.from({ length: 30 }, (_, back) => revision - back).map((at) => {
    if (at <= siteLog.floor) return undefined;
    const change = machine.changeAfter(at - 1, { name: '', isPrefix: true });
    return [siteLog.markAt(at), change?.versions.map((each) => `${each.key} ${each.version}`)];
  });
  const tombstones = [0, 1, 3].map((count) => machine.lastDeletionBeyond(count));
  const quota = machine.quotas().find(({ name }) => name === 'maxBytes');
  const others = [overview.namespaces, [...overview.waiters('lock 0')], tombstones, quota];
  return [machine.digest(), machine.nextDeadlineMs(), recent, others];
}
