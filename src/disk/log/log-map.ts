// Tells which entries the log contains, where each one is on disk, and which term it has. That is
// all that a store keeps in memory.
import type { LogPosition, LogWrite, TermRun } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';

/** Entries [from, until) are at this place on disk, or follow what is there. */
export interface Span<Place> {
  readonly from: number;
  readonly until: number;
  readonly place: Place;
}

/** The state of the log after a write. */
export interface LogMapChange {
  /** The position before the first entry. */
  readonly base: LogPosition;
  /** The write replaces all entries from this index on. */
  readonly from: number;
  /** The index of the last entry. */
  readonly last: number;
}

export class LogMap<Place> {
  #base: LogPosition = { index: 0, term: 0 };
  #last = 0;
  /** In ascending order, without gaps: each span ends where the next one begins. */
  readonly #spans: Omit<Span<Place>, 'until'>[] = [];
  /** The last span was cut short, so what follows on disk does not continue it. */
  #isCut = false;
  readonly #runs: TermRun[] = [];

  get base(): LogPosition {
    return this.#base;
  }

  get last(): LogPosition {
    return { index: this.#last, term: this.termAt(this.#last) };
  }

  /** The last place that is remembered. */
  get lastPlace(): Place | undefined {
    return this.#spans.at(-1)?.place;
  }

  /** The terms of the entries after the base. */
  get runs(): readonly TermRun[] {
    return this.#runs;
  }

  /**
   * Computes the state after a write. Throws ERR_STORE_FAILED if the write does not fit the log.
   *
   * `oldest` is the first place that is still needed then, apart from that of the write itself.
   */
  plan({
    compactTo = 0,
    entries = [],
    reset,
    truncateFrom,
  }: LogWrite): LogMapChange & { readonly oldest: Place | undefined } {
    const start = reset ?? this.#base;
    const end = reset === undefined ? this.#last : reset.index;
    const from = Math.min(Math.max(truncateFrom ?? end + 1, start.index + 1), end + 1);
    const stray = entries.find(({ index }, place) => index !== from + place);
    if (stray !== undefined) {
      throw refused(`entry ${stray.index} leaves a gap in a log that ends at ${from - 1}`);
    }
    const last = from + entries.length - 1;
    if (compactTo > last) {
      throw refused(`${compactTo} cannot be the base of a log that ends at ${last}`);
    }
    // V8 would look up a negative index as a named property, which is slow.
    const entry = compactTo < from ? undefined : entries[compactTo - from];
    const term = entry?.term ?? (compactTo > start.index ? this.termAt(compactTo) : 0);
    const base = compactTo > start.index ? { index: compactTo, term } : start;
    const kept = this.#spans.find(({ from: first }, place) => {
      const until = Math.min(this.#spans[place + 1]?.from ?? this.#last + 1, from);
      return first < from && until > base.index + 1;
    });
    return { base, from, last, oldest: kept?.place };
  }

  /**
   * Records a write and its place. `runs` has the terms of its entries.
   *
   * `isNear`: its entries can be found by reading on from the place before, so theirs need not be
   * remembered.
   */
  add(
    { base, from, last }: LogMapChange,
    place: Place,
    runs: readonly TermRun[],
    isNear: boolean = false,
  ): void {
    if (from !== this.#last + 1) this.#isCut = true;
    dropWhile(this.#spans, (span) => span.from >= from);
    dropWhile(this.#runs, (run) => run.from >= from);
    if (last >= from && !(isNear && !this.#isCut && this.#spans.length > 0)) {
      this.#spans.push({ from, place });
      this.#isCut = false;
    }
    for (const run of runs) {
      if (this.#runs.at(-1)?.term === run.term) continue;
      this.#runs.push({ from: run.from, term: run.term });
    }
    this.#base = base;
    this.#last = last;
    const first = base.index + 1;
    const isGone = (at: number, list: readonly { from: number }[]) =>
      (list[at + 1]?.from ?? last + 1) <= first;
    this.#spans.splice(0, countWhile(this.#spans, isGone));
    this.#runs.splice(0, countWhile(this.#runs, isGone));
    const [run] = this.#runs;
    if (run !== undefined && run.from < first) this.#runs[0] = { ...run, from: first };
  }

  /** The places of entries [from, until), each with its part of them. */
  spansOf(from: number, until: number): readonly Span<Place>[] {
    const found: Span<Place>[] = [];
    for (let at = lowerBound(this.#spans, from); at < this.#spans.length; at++) {
      const span = this.#spans[at];
      if (span === undefined || span.from >= until) break;
      const end = Math.min(this.#spans[at + 1]?.from ?? until, until);
      found.push({ place: span.place, from: Math.max(span.from, from), until: end });
    }
    return found;
  }

  termAt(index: number): number {
    if (index <= this.#base.index) return this.#base.term;
    return this.#runs[lowerBound(this.#runs, index)]?.term ?? this.#base.term;
  }
}

/** The position of the last item that begins at or before `index`. */
function lowerBound(list: readonly { readonly from: number }[], index: number): number {
  let low = 0;
  let high = list.length - 1;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if ((list[middle]?.from ?? 0) <= index) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Removes items from the end of the list for as long as `isGone` returns true. */
export function dropWhile<T>(list: T[], isGone: (value: T) => boolean): void {
  for (let last = list.at(-1); last !== undefined && isGone(last); last = list.at(-1)) list.pop();
}

function countWhile<T>(list: readonly T[], holds: (at: number, list: readonly T[]) => boolean) {
  let count = 0;
  while (count < list.length && holds(count, list)) count++;
  return count;
}

function refused(message: string): CoxswainError {
  return new CoxswainError('ERR_STORE_FAILED', message);
}
