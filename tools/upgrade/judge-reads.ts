// Looks for stale reads. The ledger only grows, so no call may see it shorter than a call that had
// ended before, in any process of that site.
import type { Stamped } from '../processes/journal.ts';
import type { JournalLine, Sighting } from './journal.ts';

export function judgeReads(journal: readonly JournalLine[]): readonly string[] {
  const sightings = journal.filter((line) => line.type === 'sighting');
  const stale = [...Map.groupBy(sightings, ({ site }) => site).values()].flatMap(staleAmong);
  return leasedReads(journal) > 0 ? stale : [...stale, 'no read was answered by a read lease'];
}

export function leasedReads(journal: readonly JournalLine[]): number {
  const counts = journal.filter((line) => line.type === 'leases');
  const latest = new Map(counts.map(({ process, reads }) => [process, reads]));
  return [...latest.values()].reduce((sum, reads) => sum + reads, 0);
}

function staleAmong(sightings: readonly Stamped<Sighting>[]): readonly string[] {
  const unended = [...sightings].sort((one, other) => other.endMs - one.endMs);
  const started = [...sightings].sort((one, other) => one.startMs - other.startMs);
  let seen = 0;
  return started.flatMap(({ length, process, startMs }) => {
    while ((unended.at(-1)?.endMs ?? startMs) < startMs) {
      seen = Math.max(seen, unended.pop()?.length ?? 0);
    }
    return length < seen ? `${process} has read the length ${length} after ${seen} was seen` : [];
  });
}
