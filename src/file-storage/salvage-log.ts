// Opens what is sound in a damaged log, for the offline tools. It changes nothing.
import { join } from 'node:path';
import type { HardState, LogEntry, LogPosition } from '../contracts/index.ts';
import type { Files } from '../disk/index.ts';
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
  /** The log is known to have reached this entry. Undefined unless its end is damaged. */
  readonly lostEnd: LogPosition | undefined;
}

/** `path` is the member's data directory. Rejects with ERR_STORE_CORRUPT if it mixes two logs. */
export async function salvageLog(path: string, files: Files): Promise<SalvagedLog> {
  const checksum = await loadChecksum();
  const voteFile = await openVoteFile({ folder: path, files, checksum });
  await voteFile.close();
  const { mark, vote } = voteFile.record;
  const place = { folder: join(path, 'segments'), files, checksum };
  const { found, last, segments } = await scanLog(place, mark);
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
  const end = pieces.at(-1)?.last ?? { index: 0, term: 0 };
  // Nothing says what records after the mark had, so they count as one entry.
  const isMarked = mark !== undefined && mark.sequence > last.sequence;
  const reached = isMarked ? mark.last : { index: end.index + 1, term: end.term };
  return {
    pieces,
    meta: found.meta,
    hardState: { commit, term: Math.max(term, vote.term) },
    lostEnd: found.endsInGap ? reached : undefined,
  };
}
