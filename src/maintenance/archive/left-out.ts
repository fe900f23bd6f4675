// Finds what has happened after the target of a restore, and what the restore cannot take back:
// purges, and messages that consumers have handled.
import type { LogEntry } from '../../contracts/index.ts';
import { type LatestPurge, msgpack } from '../../formats/index.ts';
import { dumped } from '../dump.ts';
import type { Archive, ArchiveCut } from './archive.ts';
import { storeOf } from './archive-listing.ts';

/** How the command `purge` ends in MessagePack. Decoding every entry would take too long. */
const PURGE = Buffer.from('\xa4type\xa5purge', 'latin1');
const EXCHANGE = Buffer.from('exchange');
const CODEC = /* @__PURE__ */ msgpack();

/** Returns a purge after entry `last`, even if its own entry lies in a gap. */
export async function findPurge(archive: Archive, last: number): Promise<number | undefined> {
  const { entries, listing } = archive;
  const { index, upTo } = await latestPurge(archive, last);
  if (index <= last) return firstPurge(archive, Math.max(last, upTo) + 1, entries.last);
  // An earlier purge is not worth fetching all files in between.
  if (listing.source.isRemote) return index;
  return (await firstPurge(archive, last + 1, index)) ?? index;
}

async function latestPurge(archive: Archive, last: number): Promise<LatestPurge> {
  const { entries, listing } = archive;
  const index = Math.max(0, ...listing.purges.map((each) => each.index));
  const upTo = Math.max(last, ...listing.purges.map((each) => each.upTo));
  // Log files of format 1 name no purge, and the log may not be archived at all.
  const newest = listing.backups[0]?.snapshot.index ?? 0;
  if (index > last || newest <= entries.reachFrom(upTo)) return { index, upTo };
  const { prefix, snapshot, storage } = await archive.backupUpTo({ index: newest });
  // Only `openCluster` has purges, and only its backups are known to contain keys.
  if (storeOf(prefix) === 0) return { index, upTo };
  // The tools for members' folders do without the code of a cluster.
  const { purgeInSnapshot } = await import('../../cluster/internal.ts');
  return { index: await purgeInSnapshot(storage.snapshots, snapshot), upTo: snapshot.index };
}

async function firstPurge({ entries }: Archive, first: number, last: number) {
  const isPurge = (entry: LogEntry) =>
    PURGE.equals(entry.body.subarray(-PURGE.length)) && commandOf(entry)?.type === 'purge';
  for await (const batch of entries.readable(first, last)) {
    const found = batch.find(isPurge);
    if (found !== undefined) return found.index;
  }
  return undefined;
}

/**
 * Counts the messages that consumers got after the cut. A transactional machine is replayed for
 * that. For other machines, and after a gap, only the logged ends of attempts show the messages.
 */
export async function countHandedOut(archive: Archive, cut: ArchiveCut): Promise<number> {
  const { entries } = archive;
  if (cut.last === entries.last) return 0;
  const { exchangeIn } = await import('../../cluster/internal.ts');
  const machines = new Map<string, HandedOut>();
  for await (const batch of entries.readable(cut.last + 1, entries.last)) {
    for (const entry of batch) {
      const { buffer, byteOffset, length } = entry.body;
      const mayBe = Buffer.from(buffer, byteOffset, length).includes(EXCHANGE);
      const exchange = mayBe ? exchangeIn(commandOf(entry)) : undefined;
      if (exchange === undefined) continue;
      const { ended, isRecorded, machine } = exchange;
      const found = machines.get(machine) ?? { numbers: new Set() };
      machines.set(machine, found);
      if (isRecorded) found.replayedUpTo ??= await replay(archive, cut, machine, found.numbers);
      if (entry.index > (found.replayedUpTo ?? 0))
        for (const each of ended) found.numbers.add(each);
    }
  }
  return [...machines.values()].reduce((sum, { numbers }) => sum + numbers.size, 0);
}

interface HandedOut {
  readonly numbers: Set<number>;
  replayedUpTo?: number;
}

/** Adds the numbers of the messages, and returns the last entry that could be replayed. */
async function replay(
  { entries }: Archive,
  { backup, last }: ArchiveCut,
  machine: string,
  numbers: Set<number>,
): Promise<number> {
  const { HistoryReplay } = await import('../../cluster/internal.ts');
  const history = await HistoryReplay.open(machine, backup.storage.snapshots, backup.snapshot, {
    wantsStep: () => false,
    wantsPath: () => false,
    found: () => undefined,
    handedOut: (number, index) => void (index > last && numbers.add(number)),
  });
  for (;;) {
    const batch = await entries.tryRead(history.point.index + 1, entries.last + 1);
    if (batch.length === 0) return history.point.index;
    for (const entry of batch) history.take(entry);
  }
}

function commandOf(entry: LogEntry): { readonly type?: unknown } | undefined {
  const { body } = dumped(entry, CODEC);
  const command = entry.kind === 'session-command' ? Reflect.get(Object(body), 'command') : body;
  return command ?? undefined;
}
