// A part of a log in memory, without an object for each entry. The garbage collector would copy
// every such object several times, and that would take longer than to replicate the entry.
//
// Entries whose bodies follow one another in the same block, as they do in a frame, are packed.
// Each body has its length in front of it, so only the place of every sixteenth is kept, and the
// others are found from there. Whoever asks for an entry gets a new object.
import type { LogEntry } from '../../contracts/index.ts';
import { type Block, LENGTH_BYTES } from '../../encoding/msgpack/index.ts';
import { Deque } from '../../lib/deque.ts';
import { type EntryRun, isSameRun, PlacedEntry } from './sized-entry.ts';

/** The number of entries that share one mark. */
const STRIDE = 16;

/** Entries of one run. Between two bodies there is only the length of the second one. */
interface Pack {
  /** Index of the first entry. */
  readonly first: number;
  readonly run: EntryRun;
  readonly block: Block;
  count: number;
  /** Where the bodies 0, 16, 32 and so on begin. */
  readonly marks: number[];
  /** Where the last body ends. */
  end: number;
}

export class PackedEntries {
  readonly #packs = new Deque<Pack>();
  /** The indexes of the first entry, and of the one after the last. Only this class sets them. */
  first: number;
  next: number;
  /** The pack in which an entry was found last: the next one is probably there, too. */
  #recent: Pack | undefined;

  /** `next` is the index of the first entry that will be appended. */
  constructor(next: number) {
    this.first = next;
    this.next = next;
  }

  /** The caller has checked that the index of `entry` is `next`. */
  append(entry: LogEntry): void {
    const { at, block, index, run, size } = PlacedEntry.of(entry);
    const last = this.#packs.at(this.#packs.length - 1);
    this.next = index + 1;
    if (last !== undefined && last.block === block && isNext(last, run, at)) {
      if (last.count % STRIDE === 0) last.marks.push(at);
      last.count++;
      last.end = at + size;
    } else {
      this.#packs.push({ first: index, run, block, count: 1, marks: [at], end: at + size });
    }
  }

  /** Undefined for an entry that is not here. */
  get(index: number): PlacedEntry | undefined {
    const pack = this.#packOf(index);
    if (pack === undefined) return undefined;
    const place = index - pack.first;
    return entryOf(pack, place, startOf(pack, place));
  }

  /** Length of the body of an entry; 0 if it is not here. */
  sizeOf(index: number): number {
    const pack = this.#packOf(index);
    if (pack === undefined) return 0;
    const place = index - pack.first;
    return sizeOf(pack, place, startOf(pack, place));
  }

  /** The entries [from, until), as far as they are here. */
  slice(from: number, until: number): PlacedEntry[] {
    const entries: PlacedEntry[] = [];
    const end = Math.min(until, this.next);
    for (let index = Math.max(from, this.first); index < end;) {
      const pack = this.#packs.at(this.#placeOf(index));
      if (pack === undefined) break;
      const stop = Math.min(end - pack.first, pack.count);
      let place = index - pack.first;
      for (let at = startOf(pack, place); place < stop; place++) {
        const entry = entryOf(pack, place, at);
        entries.push(entry);
        at += entry.size + LENGTH_BYTES;
      }
      index = pack.first + stop;
    }
    return entries;
  }

  /**
   * Removes the oldest entries until they have freed `bytes`, but none from `until` on. An entry
   * counts as its body and `extra` bytes. Returns what was freed.
   */
  free(bytes: number, extra: number, until: number): number {
    let freed = 0;
    let index = this.first;
    const end = Math.min(until, this.next);
    for (let at = 0; freed < bytes && index < end; at++) {
      const pack = this.#packs.at(at);
      if (pack === undefined) break;
      const place = index - pack.first;
      const room = { bytes: bytes - freed, extra, until: end - pack.first };
      const some = oldestOf(pack, place, room);
      freed += some.bytes;
      index += some.count;
    }
    this.drop(index);
    return freed;
  }

  /** Removes the entries from `from` on. Without entries, the next one may have any lower index. */
  truncate(from: number): void {
    if (from >= this.next) return;
    this.#recent = undefined;
    this.next = Math.max(from, this.first);
    const packs = this.#packs;
    packs.cut(this.next === this.first ? 0 : this.#placeOf(this.next - 1) + 1);
    const last = packs.at(packs.length - 1);
    const kept = last === undefined ? 0 : this.next - last.first;
    if (last !== undefined && kept < last.count) {
      const at = startOf(last, kept - 1);
      last.end = at + sizeOf(last, kept - 1, at);
      last.count = kept;
      last.marks.length = Math.ceil(kept / STRIDE);
    }
    if (this.next === this.first) this.reset(Math.min(this.first, from));
  }

  /** Removes the entries before `until`. */
  drop(until: number): void {
    this.first = Math.min(Math.max(until, this.first), this.next);
    let count = 0;
    for (let pack = this.#packs.at(0); pack !== undefined; pack = this.#packs.at(count)) {
      if (pack.first + pack.count > this.first) break;
      count++;
    }
    if (count === 0) return;
    this.#packs.drop(count);
    this.#recent = undefined;
  }

  /** Removes all entries. The next one has the index `next`. */
  reset(next: number): void {
    this.#packs.drop(this.#packs.length);
    this.#recent = undefined;
    this.first = next;
    this.next = next;
  }

  #packOf(index: number): Pack | undefined {
    if (index < this.first || index >= this.next) return undefined;
    const recent = this.#recent;
    if (recent !== undefined && index >= recent.first) {
      if (index < recent.first + recent.count) return recent;
    }
    this.#recent = this.#packs.at(this.#placeOf(index));
    return this.#recent;
  }

  /** The place of the pack that has the entry, which exists. */
  #placeOf(index: number): number {
    let low = 0;
    let high = this.#packs.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((this.#packs.at(middle)?.first ?? index) <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

function isNext({ block, end, run }: Pack, entryRun: EntryRun, at: number): boolean {
  return block.hasLengths && at === end + LENGTH_BYTES && isSameRun(run, entryRun);
}

/** `at` is where the body begins. */
function entryOf(pack: Pack, place: number, at: number): PlacedEntry {
  const { block, first, run } = pack;
  return new PlacedEntry(first + place, run, block, at, sizeOf(pack, place, at));
}

/** `at` is where the body begins. */
function sizeOf({ block, count, end }: Pack, place: number, at: number): number {
  return place === count - 1 ? end - at : block.readLength(at);
}

function startOf({ block, marks }: Pack, place: number): number {
  let at = marks[Math.floor(place / STRIDE)] ?? 0;
  for (let left = place % STRIDE; left > 0; left--) at += block.readLength(at) + LENGTH_BYTES;
  return at;
}

interface Wanted {
  readonly bytes: number;
  /** What an entry counts besides its body. */
  readonly extra: number;
  /** The place before which all must be. */
  readonly until: number;
}

/** How many entries from `place` on take at least so many bytes; fewer if the pack has no more. */
function oldestOf(pack: Pack, place: number, wanted: Wanted): { bytes: number; count: number } {
  const { count, marks } = pack;
  const until = Math.min(count, wanted.until);
  let bytes = 0;
  let next = place;
  let at = startOf(pack, place);
  while (next < until && bytes < wanted.bytes) {
    const mark =
      next % STRIDE === 0 && next + STRIDE < until ? marks[next / STRIDE + 1] : undefined;
    const many = mark === undefined ? 0 : mark - at + STRIDE * (wanted.extra - LENGTH_BYTES);
    if (mark !== undefined && bytes + many <= wanted.bytes) {
      bytes += many;
      next += STRIDE;
      at = mark;
    } else {
      const size = sizeOf(pack, next, at);
      bytes += size + wanted.extra;
      next++;
      at += size + LENGTH_BYTES;
    }
  }
  return { bytes, count: next - place };
}
