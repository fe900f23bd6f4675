// Reads the logs of closed members and compares them entry by entry.
import type { LogEntry, LogStore, Storage } from '../../src/index.ts';
import { openStorage } from './open-storage.ts';

const AT_A_TIME_BYTES = 1 << 20;

/**
 * Compares the entries that all members have, up to the lowest commit index. Returns the first
 * difference.
 */
export async function compareLogs(folders: readonly string[]): Promise<string | undefined> {
  const storages: Storage[] = [];
  try {
    for (const folder of folders) storages.push(await openStorage(folder));
    const logs = storages.map(({ log }) => log);
    const loaded = await Promise.all(logs.map((log) => log.load()));
    const from = Math.max(...loaded.map(({ base }) => base.index)) + 1;
    const until = Math.min(...loaded.map(({ hardState }) => hardState.commit)) + 1;
    return await compareEntries(logs, from, until);
  } finally {
    for (const storage of storages) await storage.close();
  }
}

async function compareEntries(
  logs: readonly LogStore[],
  from: number,
  until: number,
): Promise<string | undefined> {
  for (let next = from; next < until;) {
    const [one = [], ...others] = await Promise.all(
      logs.map((log) => log.read(next, until, AT_A_TIME_BYTES)),
    );
    for (const [at, entry] of one.entries()) {
      const isSame = others.every((entries) => {
        const other = entries[at];
        return other !== undefined && show(other) === show(entry);
      });
      if (!isSame) return `the logs differ at index ${entry.index}: ${show(entry)}`;
    }
    next += one.length;
  }
  return undefined;
}

function show({ body, index, kind, term, timeMs }: LogEntry): string {
  return `${index}@${term} ${kind} ${timeMs} ${Buffer.from(body).toString('base64')}`;
}
