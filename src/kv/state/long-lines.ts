// Keeps long lines out of the digest's text and out of a snapshot's header. Each of those is built
// in one step, and after some years a hub knows millions of runs.
import { CoxswainError } from '../../errors.ts';
import type { SiteId } from '../../versions/index.ts';
import type { Run, StoredLineage } from '../../versions/internal.ts';

/** Digests depend on this number, so it may change only with a new machine version. */
const MAX_RUNS = 32;

/** A block of a snapshot, with all runs of one line. */
export type LongLine = readonly [site: SiteId, runs: readonly Run[]];

export interface AbridgedLineage extends StoredLineage {
  /** The number of runs of each long line. `lines` has only the last run of such a line. */
  readonly lengths?: readonly number[];
}

export function longLinesOf({ lines }: StoredLineage): readonly LongLine[] {
  const all = Object.entries(lines).map(([site, { runs }]): LongLine => [site, runs]);
  return all.filter(([, runs]) => runs.length > MAX_RUNS);
}

/** Returns a copy. A run's id is a hash of the run before, so the last run stands for all. */
export function abridged(lineage: StoredLineage): AbridgedLineage {
  const lines = { ...lineage.lines };
  const lengths = longLinesOf(lineage).map(([site, runs]) => {
    lines[site] = { head: lines[site]?.head ?? 0, runs: runs.slice(-1) };
    return runs.length;
  });
  return { lines, splits: lineage.splits, ...(lengths.length > 0 && { lengths }) };
}

/** Completes the lineage from a header by the blocks after it. Throws ERR_STORE_CORRUPT. */
export async function readLineage(
  { lengths = [], lines: stored, splits }: AbridgedLineage,
  nextBlock: () => Promise<unknown>,
): Promise<StoredLineage> {
  const lines = { ...stored };
  for (const length of lengths) {
    const { 0: site = '', 1: runs } = ((await nextBlock()) ?? []) as Partial<LongLine>;
    const line = lines[site];
    if (line === undefined || runs?.length !== length) {
      throw new CoxswainError('ERR_STORE_CORRUPT', 'the key snapshot lacks the runs of a site');
    }
    lines[site] = { head: line.head, runs };
  }
  return { lines, splits };
}
