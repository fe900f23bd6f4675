// Opens what is sound in a damaged log, for the offline tools. It changes nothing.
import { join } from 'node:path';
import type { HardState, LogEntry, LogPosition } from '../contracts/index.ts';
import type { Files } from '../disk/index.ts';
import { isDamage } from '../errors.ts';
import { loadChecksum } from '../lib/checksum.ts';
import { scanLog } from './load-log.ts';
import { readSpans } from './read-segment.ts';
import { openVoteFile } from './vote-file.ts';

/** The entries after `base`, up to `last`, as the log once had them. */
export interface SoundPiece {
  readonly base: LogPosition;
  readonly last: LogPosition;
  /** The commit index when the log ended at `last`. Later entries may have been replaced since. */
  readonly commit: number;
  termAt(index: number): number;
  read(from: number, until: number, maxBytes: number): Promise<readonly LogEntry[]>;
}

export interface SalvagedLog {
  /** The oldest first. */
  readonly pieces: readonly SoundPiece[];
  readonly meta: Uint8Array | undefined;
  readonly hardState: Pick<HardState, 'commit' | 'term'>;
  /** The entry that the log is known to have reached. Undefined unless its end is damaged. */
  readonly lostEnd: LogPosition | 'unknown' | undefined;
}

/** `path` is the member's data directory. If it mixes two logs, no entry counts as sound. */
export async function salvageLog(path: string, files: Files): Promise<SalvagedLog> {
  const checksum = await loadChecksum();
  const voteFile = await openVoteFile({ folder: path, files, checksum });
  await voteFile.close();
  const { mark, vote } = voteFile.record;
  const place = { folder: join(path, 'segments'), files, checksum };
  const scanned = await scanLog(place, mark).catch((error: unknown) => {
    if (!isDamage(error)) throw error;
  });
  if (scanned === undefined) {
    const hardState = { commit: 0, term: vote.term };
    return { pieces: [], meta: undefined, hardState, lostEnd: mark?.last ?? 'unknown' };
  }
  const { found, last, segments } = scanned;
  const seeds = new Map(segments.map(({ header }) => [header.number, header.seed]));
  const pieces = found.pieces.map(
    ({ map }, at): SoundPiece => ({
      base: map.base,
      last: map.last,
      commit: found.commits[at] ?? 0,
      termAt: (index) => map.termAt(index),
      read: (from, until, maxBytes) =>
        readSpans(place, map.spansOf(from, until), (segment) => seeds.get(segment), maxBytes),
    }),
  );
  const { commit = 0, term = 0 } = found.newest?.hardState ?? {};
  // Nothing says what records after the mark had.
  const isMarked = mark !== undefined && mark.sequence > last.sequence;
  const reached = isMarked ? mark.last : 'unknown';
  return {
    pieces,
    meta: found.meta,
    hardState: { commit, term: Math.max(term, vote.term) },
    // Without a mark, a log that has lost its newest segment looks whole.
    lostEnd: found.endsInGap || mark === undefined ? reached : undefined,
  };
}
