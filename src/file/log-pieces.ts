// Replays the sound records of a log that may have gaps. The result is a list of pieces: each is a
// stretch of entries without a gap, as this log once had it. A sound log has one piece.
//
// A lost record may have replaced any entries. So after a gap, only the entries that later records
// have written are known. But each record names the term of the entry before its own. If the piece
// before the gap has that entry, the lost records have changed nothing up to it (Raft's Log
// Matching), and that piece goes on.
import type { HardState, LogPosition } from '../contracts/index.ts';
import { type LogMap, LogReplay } from '../disk/index.ts';
import { CoxswainError } from '../errors.ts';
import { summarizeSection } from '../formats/index.ts';
import type { LogRecord } from './record.ts';
import { isNear, type RecordLocation } from './record-location.ts';
import type { LogDamage } from './recover-log.ts';

export class LogPieces {
  /** The oldest first. */
  readonly pieces: LogReplay<RecordLocation>[] = [];
  /** For each piece: the commit index in its last record. */
  readonly commits: number[] = [];
  readonly problems: string[] = [];
  /** What the last sound record says. */
  newest: { readonly hardState: HardState; readonly base: LogPosition } | undefined;
  meta: Uint8Array | undefined;
  /** True if a lost record may have replaced `meta`. */
  isMetaUncertain = false;
  /** True if no sound record follows the last gap. */
  endsInGap = false;
  /** The last piece has the entries after this position. */
  #floor: LogPosition = { index: 0, term: 0 };
  /** True if a reader that begins at the last known place would run into a gap. */
  #isCutOff = false;

  skip({ isGap, problem }: LogDamage): void {
    this.problems.push(problem);
    if (!isGap) return;
    this.endsInGap = true;
    this.isMetaUncertain = true;
    this.#isCutOff = true;
  }

  add(record: LogRecord, place: RecordLocation): void {
    const { count, from, hardState, meta, termBefore } = record;
    const { runs, sizes } = summarizeSection(record.entries, from);
    if (sizes.length !== count) {
      const message = `a record has ${sizes.length} entries, not ${count}`;
      throw new CoxswainError('ERR_STORE_CORRUPT', message);
    }
    const before = { index: from - 1, term: termBefore };
    let piece = this.pieces.at(-1);
    if (piece === undefined || (this.endsInGap && !contains(piece.map, before))) {
      piece = new LogReplay();
      this.pieces.push(piece);
      this.#floor = before;
    }
    if (before.index < this.#floor.index) this.#floor = before;
    const base = record.base.index >= this.#floor.index ? record.base : this.#floor;
    const isReachable = !this.#isCutOff && isNear(piece.map.lastPlace, place);
    piece.add({ base, from, runs, sizes }, place, isReachable);
    this.commits[this.pieces.length - 1] = hardState.commit;
    this.newest = { hardState, base: record.base };
    this.endsInGap = false;
    if (count > 0) this.#isCutOff = false;
    if (meta === undefined) return;
    this.meta = Uint8Array.from(meta);
    this.isMetaUncertain = false;
  }
}

function contains(map: LogMap<RecordLocation>, { index, term }: LogPosition): boolean {
  return index >= map.base.index && index <= map.last.index && map.termAt(index) === term;
}
