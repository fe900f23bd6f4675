// Reads entries from the log files of all members, joined by index. Where several files have an
// entry, they are compared, and a sound one stands in for a damaged one.
import type { LogEntry } from '../../contracts/index.ts';
import { CoxswainError, isDamage } from '../../errors.ts';
import { type ArchivedLogFile, type ArchiveListing, readLogFile } from './archive-listing.ts';

/** The state at any entry from `first` to `last` can be restored. */
export interface RestorableRange {
  readonly first: number;
  readonly last: number;
}

export class ArchivedEntries {
  /** In ascending order, with gaps between them. Each begins at a backup. */
  readonly ranges: readonly RestorableRange[];
  /** The last entry in any file or backup. */
  readonly last: number;
  /** Backups of earlier entries were made before the log was archived. Infinity if it never was. */
  readonly beginsAt: number;
  /** By their first entries. */
  readonly #files: readonly ArchivedLogFile[];
  /** For each file: the last entry in it or in a file before it. */
  readonly #reaches: readonly number[];
  /** The files that have the entry which was read last. */
  #open = new Map<ArchivedLogFile, readonly LogEntry[] | CoxswainError>();

  constructor({ backups, logs }: ArchiveListing) {
    let reach = 0;
    this.#files = logs.toSorted((one, other) => one.first - other.first);
    this.#reaches = this.#files.map(({ last }) => {
      reach = Math.max(reach, last);
      return reach;
    });
    this.last = Math.max(reach, backups[0]?.snapshot.index ?? 0);
    const [oldest] = this.#files;
    this.beginsAt = oldest === undefined ? Number.POSITIVE_INFINITY : 0;
    if (oldest?.isStart === true) this.beginsAt = oldest.first - 1;
    const ranges: RestorableRange[] = [];
    for (const { index: first } of backups.map(({ snapshot }) => snapshot).reverse()) {
      if (first > (ranges.at(-1)?.last ?? 0)) ranges.push({ first, last: this.reachFrom(first) });
    }
    this.ranges = ranges;
  }

  /** The last entry that follows entry `index` without a gap. */
  reachFrom(index: number): number {
    for (let last = index; ; ) {
      const reach = this.#reaches[this.#countUpTo(last + 1) - 1] ?? 0;
      if (reach <= last) return last;
      last = reach;
    }
  }

  /** The first entry of the next file that begins after entry `index`. */
  nextFileAfter(index: number): number {
    return this.#files[this.#countUpTo(index)]?.first ?? Number.POSITIVE_INFINITY;
  }

  /** The number of files that have some of the entries from `first` to `last`. */
  countFiles(first: number, last: number): number {
    if (first > last) return 0;
    return this.#files.filter((file) => file.first <= last && file.last >= first).length;
  }

  /** The error for an entry that no backup and no file has. */
  lacks(what: string): CoxswainError {
    const ranges = this.ranges.map(({ first, last }) => `${first + 1} to ${last + 1}`);
    const choices =
      ranges.length === 0 ? 'It has no sound backup' : `--until accepts ${ranges.join(', and ')}`;
    return new CoxswainError('ERR_COMPACTED', `the archive lacks ${what}. ${choices}`);
  }

  /** Returns at least one entry. Rejects with ERR_COMPACTED or ERR_STORE_CORRUPT. */
  async read(from: number, until: number): Promise<readonly LogEntry[]> {
    const count = this.#countUpTo(from);
    const open = new Map<ArchivedLogFile, readonly LogEntry[] | CoxswainError>();
    for (let at = count - 1; (this.#reaches[at] ?? 0) >= from; at--) {
      const file = this.#files[at] as ArchivedLogFile;
      if (file.last >= from) open.set(file, this.#open.get(file) ?? (await entriesOf(file)));
    }
    this.#open = open;
    const sound = [...open].filter(([, entries]) => Array.isArray(entries));
    const [damage] = open.values();
    if (damage === undefined) throw this.lacks(`entry ${from}`);
    if (sound.length === 0) throw stopsAt(from, `${(damage as Error).message}, and has no copy`);
    const ends = sound.map(([{ last }]) => last + 1);
    const end = Math.min(until, this.#files[count]?.first ?? until, ...ends);
    const [own = [], ...copies] = sound.map(([{ first }, entries]) =>
      (entries as readonly LogEntry[]).slice(from - first, end - first),
    );
    const differs = (entry: LogEntry, at: number) =>
      copies.some((copy) => !isSame(entry, copy[at] as LogEntry));
    const agreed = own.findIndex(differs);
    if (agreed !== 0) return agreed < 0 ? own : own.slice(0, agreed);
    const paths = sound.map(([{ path }]) => path).join(', ');
    throw stopsAt(from, `these files disagree about entry ${from}: ${paths}`);
  }

  /** The number of files that begin at or before this entry. */
  #countUpTo(index: number): number {
    let [low, high] = [0, this.#files.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#files[middle] as ArchivedLogFile).first <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

async function entriesOf(file: ArchivedLogFile): Promise<readonly LogEntry[] | CoxswainError> {
  try {
    return (await readLogFile(file)).entries;
  } catch (error) {
    if (!isDamage(error)) throw error;
    return error;
  }
}

function isSame(one: LogEntry, other: LogEntry): boolean {
  const isAlike = one.term === other.term && one.timeMs === other.timeMs && one.kind === other.kind;
  return isAlike && Buffer.compare(one.body, other.body) === 0;
}

function stopsAt(index: number, why: string): CoxswainError {
  return new CoxswainError('ERR_STORE_CORRUPT', `${why}. The last --until that works is ${index}`);
}
