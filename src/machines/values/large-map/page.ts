// A slotted page: some entries of a `LargeMap` that follow each other, in one buffer.
//
//   | entries, and the gaps that changes leave →      free      ← slot 2 | slot 1 | slot 0 |
//
// A slot is the sequence number of an entry as f64, and its offset as u32. The top bit of the
// offset says that the entry has changed since the last snapshot.
//
// A view for a snapshot borrows the buffer. Until it gives that back, no entry in it is
// overwritten: a change is appended, or moves the page to another buffer. The slots are copied on
// write.
import { entryEnd } from './entry-codec.ts';

/** A page takes new entries up to this size, and is compacted in some µs. */
export const PAGE_BYTES: number = 16 * 1024;
export const SLOT_BYTES = 12;
const CHANGED = 2 ** 31;

/** A buffer, and the number of views that have yet to read it. */
interface PageBuffer {
  readonly bytes: Buffer;
  readers: number;
}

/** A page as it was when it was lent. */
export class PageLoan {
  readonly #buffer: PageBuffer;
  readonly #count: number;
  /** Ends with the slots. */
  #slots: Buffer;

  constructor(buffer: PageBuffer, count: number) {
    this.#buffer = buffer;
    this.#count = count;
    this.#slots = buffer.bytes;
  }

  keepSlots(): void {
    this.#slots = Buffer.from(this.#slots.subarray(this.#slots.length - SLOT_BYTES * this.#count));
  }

  /** Gives the entries to `copy`, in order and in runs, and then gives the buffer back. */
  read(isChangesOnly: boolean, copy: (entries: Uint8Array) => void): void {
    const { bytes } = this.#buffer;
    let from = 0;
    let to = 0;
    for (let slot = 0; slot < this.#count; slot++) {
      const word = this.#slots.readUInt32LE(this.#slots.length - SLOT_BYTES * (slot + 1) + 8);
      if (isChangesOnly && word < CHANGED) continue;
      const start = word & (CHANGED - 1);
      if (start !== to) {
        copy(bytes.subarray(from, to));
        from = start;
      }
      to = entryEnd(bytes, start);
    }
    copy(bytes.subarray(from, to));
    this.release();
  }

  /** Gives the buffer back unread. */
  release(): void {
    this.#buffer.readers--;
  }
}

export class Page {
  count = 0;
  /** The size of the entries and their slots, without gaps. */
  liveBytes = 0;
  hasChanges = false;
  /** The sequence number of slot 0. */
  first = 0;
  #buffer: PageBuffer;
  #loan: PageLoan | undefined;
  /** True while the slots show changes that were forgotten. */
  #hasStaleMarks = false;
  #slots: DataView;
  #end = 0;

  constructor(capacity: number) {
    this.#buffer = { bytes: Buffer.allocUnsafeSlow(capacity), readers: 0 };
    this.#slots = new DataView(this.bytes.buffer);
  }

  get bytes(): Buffer {
    return this.#buffer.bytes;
  }

  sequenceAt(slot: number): number {
    return this.#slots.getFloat64(this.#placeOf(slot), true);
  }

  startOf(slot: number): number {
    return this.#slots.getUint32(this.#placeOf(slot) + 8, true) & (CHANGED - 1);
  }

  isChanged(slot: number): boolean {
    return this.hasChanges && this.#slots.getUint32(this.#placeOf(slot) + 8, true) >= CHANGED;
  }

  lengthOf(slot: number): number {
    const start = this.startOf(slot);
    return entryEnd(this.bytes, start) - start;
  }

  /** Returns the first slot with this sequence number or a higher one; or `count`. */
  slotOf(sequence: number): number {
    let high = Math.min(this.count, Math.max(0, sequence - this.first + 1));
    // Without deletions, the numbers have no gaps.
    if (high > 0 && this.sequenceAt(high - 1) === sequence) return high - 1;
    let low = 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.sequenceAt(middle) < sequence) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  append(sequence: number, source: Buffer, start: number, isChanged: boolean): void {
    this.#beforeChange();
    const length = entryEnd(source, start) - start;
    const needed = this.liveBytes + length + SLOT_BYTES;
    if (this.#free < length + SLOT_BYTES) {
      this.#compact(Math.max(withRoom(needed), Math.min(2 * needed, PAGE_BYTES)));
    }
    if (this.count === 0) this.first = sequence;
    this.#slots.setFloat64(this.#placeOf(this.count), sequence, true);
    this.#write(this.count++, this.#end, source, start, isChanged);
    this.#end += length;
    this.liveBytes = needed;
  }

  replace(slot: number, source: Buffer, start: number): void {
    this.#beforeChange();
    const length = entryEnd(source, start) - start;
    const before = this.lengthOf(slot);
    const needed = this.liveBytes + length - before;
    const isInPlace = length <= before && this.#buffer.readers === 0;
    if (!isInPlace && this.#free < length) this.#compact(withRoom(needed), slot);
    this.#write(slot, isInPlace ? this.startOf(slot) : this.#end, source, start, true);
    if (!isInPlace) this.#end += length;
    this.liveBytes = needed;
  }

  /** Puts an entry in front of the one in `slot`. */
  insert(slot: number, sequence: number, entry: Buffer, isChanged: boolean): void {
    this.append(sequence, entry, 0, isChanged);
    const start = this.startOf(this.count - 1);
    const last = this.#placeOf(this.count - 1);
    this.bytes.copyWithin(last, last + SLOT_BYTES, this.#placeOf(slot) + SLOT_BYTES);
    this.#slots.setFloat64(this.#placeOf(slot), sequence, true);
    this.#point(slot, start, isChanged);
    this.first = this.sequenceAt(0);
  }

  /** Removes the mark that an undone change has left. */
  unmark(slot: number): void {
    this.#beforeChange();
    this.#point(slot, this.startOf(slot), false);
  }

  remove(slot: number): void {
    this.#beforeChange();
    this.liveBytes -= this.lengthOf(slot) + SLOT_BYTES;
    const lowest = this.#placeOf(--this.count);
    this.bytes.copyWithin(lowest + SLOT_BYTES, lowest, this.#placeOf(slot));
    if (this.count > 0) this.first = this.sequenceAt(0);
  }

  /** Gives memory back if most of it is unused. */
  shrink(): void {
    if (3 * this.liveBytes >= this.bytes.length) return;
    this.#beforeChange();
    this.#compact(withRoom(this.liveBytes));
  }

  /** Each borrower must read or release the loan at most once. */
  lend(): PageLoan {
    this.#buffer.readers++;
    this.#loan ??= new PageLoan(this.#buffer, this.count);
    return this.#loan;
  }

  forgetChanges(): void {
    this.#hasStaleMarks ||= this.hasChanges;
    this.hasChanges = false;
  }

  #beforeChange(): void {
    if (this.#buffer.readers > 0) this.#loan?.keepSlots();
    this.#loan = undefined;
    if (!this.#hasStaleMarks) return;
    for (let slot = 0; slot < this.count; slot++) this.#point(slot, this.startOf(slot), false);
    this.#hasStaleMarks = false;
  }

  get #free(): number {
    return this.bytes.length - SLOT_BYTES * this.count - this.#end;
  }

  #placeOf(slot: number): number {
    return this.#buffer.bytes.length - SLOT_BYTES * (slot + 1);
  }

  #point(slot: number, start: number, isChanged: boolean): void {
    this.#slots.setUint32(this.#placeOf(slot) + 8, isChanged ? start + CHANGED : start, true);
  }

  #write(slot: number, to: number, source: Buffer, start: number, isChanged: boolean): void {
    source.copy(this.bytes, to, start, entryEnd(source, start));
    this.#point(slot, to, isChanged);
    this.hasChanges ||= isChanged;
  }

  /** Closes the gaps, and leaves out the entry in the slot `dropped`. */
  #compact(capacity: number, dropped: number = -1): void {
    const { bytes: old, readers } = this.#buffer;
    // A long-lived buffer is freed only by a full garbage collection, and a temporary copy at once.
    const isReused = readers === 0 && old.length >= 0.95 * capacity && old.length < 1.5 * capacity;
    const source = isReused ? Buffer.from(old) : old;
    if (!isReused) {
      this.#buffer = { bytes: Buffer.allocUnsafeSlow(capacity), readers: 0 };
      this.#slots = new DataView(this.bytes.buffer);
      old.copy(this.bytes, this.#placeOf(this.count - 1), old.length - SLOT_BYTES * this.count);
    }
    let from = 0;
    let to = 0;
    this.#end = 0;
    for (let slot = 0; slot < this.count; slot++) {
      if (slot === dropped) continue;
      const start = this.startOf(slot);
      if (start !== to) {
        this.#end += source.copy(this.bytes, this.#end, from, to);
        from = start;
      }
      to = entryEnd(source, start);
      this.#point(slot, this.#end + start - from, this.isChanged(slot));
    }
    this.#end += source.copy(this.bytes, this.#end, from, to);
  }
}

export function withRoom(bytes: number): number {
  return bytes + (Math.min(bytes, 2 * PAGE_BYTES) >>> 3);
}
