// Merges what the members know about the readers of a namespace.
import type { MemberId } from '../../contracts/index.ts';
import { type HeardReader, type HeardReaders, MAX_READERS } from './reader-table.ts';

interface ListedReader extends Omit<HeardReader, 'id' | 'namespace'> {
  /** The member that has its last report. */
  readonly member: MemberId;
  /** True if it follows the cluster, and is known to have every change of this namespace. */
  readonly isCurrent: boolean;
}

/** The answer to `GET /v1/readers/NAMESPACE`. */
export interface ReaderList {
  readonly revision: number;
  /** Sorted by name. */
  readonly readers: readonly ListedReader[];
  /** The members that have not answered. */
  readonly missing: readonly MemberId[];
  readonly isTruncated: boolean;
}

/** `hasAllChanges` says whether the namespace is unchanged since a revision. */
export function mergeReaders(
  answers: readonly (readonly [MemberId, HeardReaders | undefined])[],
  hasAllChanges: (revision: number) => boolean,
): Omit<ReaderList, 'revision'> {
  // A reader that has turned to another member is in two tables for a while.
  const latest = new Map<string, Omit<ListedReader, 'isCurrent'>>();
  for (const [member, answer] of answers) {
    for (const { id, namespace: _namespace, ...reader } of answer?.readers ?? []) {
      const known = latest.get(id);
      if (known === undefined || reader.ageMs < known.ageMs) latest.set(id, { ...reader, member });
    }
  }
  const all = [...latest.values()];
  all.sort((one, other) => Number(one.name > other.name) - Number(one.name < other.name));
  const current = lowestThat(
    hasAllChanges,
    all.map(({ revision }) => revision),
  );
  return {
    readers: all
      .slice(0, MAX_READERS)
      .map((reader) => ({ ...reader, isCurrent: !reader.isStale && reader.revision >= current })),
    missing: answers.flatMap(([member, answer]) => (answer === undefined ? member : [])),
    isTruncated: all.length > MAX_READERS || answers.some(([, answer]) => answer?.isTruncated),
  };
}

/** A binary search, because each test may walk through the whole log of changes. */
function lowestThat(holds: (revision: number) => boolean, revisions: readonly number[]): number {
  const sorted = [...new Set(revisions)].sort((one, other) => one - other);
  let low = 0;
  for (let high = sorted.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (holds(sorted[middle] as number)) high = middle;
    else low = middle + 1;
  }
  return sorted[low] ?? Number.POSITIVE_INFINITY;
}
