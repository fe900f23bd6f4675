// Refuses an archive with two histories, which arise when all data directories are rolled back.
//
// The links between log files show a fork within the entries that a restore reads. But a restore
// could also read only the abandoned history, which may have the higher indexes. So this file
// compares samples: in one log, an index has one entry, and neither terms nor log time go back.
// The dates in the names only suggest samples, and never decide.
import { compareStamps, type NamedLog } from '../../backups/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type EntryLink, isSameLink, linkTo } from '../../formats/index.ts';
import { appliedAt } from '../../node/index.ts';
import { type ArchivedBackup, readLogFile } from './archive-files.ts';
import type { ArchiveSource } from './archive-source.ts';

/** An entry, as the file with this name knows it. */
export interface EntrySample extends EntryLink {
  readonly name: string;
}

export function sampleOf({ name, snapshot }: ArchivedBackup): EntrySample {
  const { index, term, timeMs } = appliedAt(snapshot);
  return { name, index, term, timeMs };
}

/** Throws ERR_WRONG_CLUSTER unless one log can have all these entries. */
export function checkSamples(samples: readonly EntrySample[]): void {
  const sorted = samples.toSorted((one, other) => one.index - other.index);
  for (const [at, later] of sorted.entries()) {
    const earlier = sorted[at - 1] ?? later;
    const follows = earlier.term <= later.term && earlier.timeMs <= later.timeMs;
    if (earlier.index === later.index ? isSameLink(earlier, later) : follows) continue;
    const message =
      'the archive has two histories, because a data directory was replaced by an older copy: ' +
      `${earlier.name} and ${later.name} do not belong together. Move the files from before ` +
      'that replacement, or those from after it, to another directory';
    throw new CoxswainError('ERR_WRONG_CLUSTER', message);
  }
}

/** `members` has the log files of each member, ordered by their last entries. */
export async function checkOneHistory(
  source: ArchiveSource,
  backups: readonly ArchivedBackup[],
  members: readonly (readonly NamedLog[])[],
): Promise<void> {
  const samples = backups.map(sampleOf);
  const logs = members.flatMap(tellingFiles);
  const indexes = new Set(samples.map(({ index }) => index));
  for (const { first, last } of logs) indexes.add(first).add(last);
  for (const log of new Set(logs)) {
    const file = await readLogFile(source, log);
    // Whoever needs the entries of this file reports the damage.
    if (file instanceof CoxswainError) continue;
    for (const index of indexes) {
      const entry = file.entries[index - log.first];
      if (entry !== undefined) samples.push({ ...(await linkTo(entry)), name: log.name });
    }
  }
  checkSamples(samples);
}

/** The ends of a member's histories, and the places where its archive started again too early. */
function tellingFiles(logs: readonly NamedLog[]): readonly NamedLog[] {
  if (logs.length === 0) return [];
  const latest = logs.reduce((one, other) => (compareStamps(other, one) >= 0 ? other : one));
  const overlaps = logs
    .filter(({ isStart }) => isStart)
    .map((start) => logs.filter(({ first, last }) => first <= start.first && start.first <= last));
  return [...logs.slice(-1), latest, ...overlaps.filter(({ length }) => length > 1).flat()];
}
