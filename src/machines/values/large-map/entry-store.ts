// The entries of one `LargeMap`, as bytes, in the order of their insertion.
//
// Each insertion gets the next sequence number, and pages hold the entries in that order. The index
// and iterators refer to an entry by its number, so pages are split and merged without them.
//
// The digest is the sum of a hash of each pair of neighbours. So it covers the order, a change
// costs a few hashes, and it does not depend on sequence numbers or pages, which a restore changes.
import { LENGTH_BYTES } from '../slices/tags.ts';
import { DeletedKeys } from './deleted-keys.ts';
import { copyEntry, entryEnd, HASH_BYTES, hasSameKey, keyEnd } from './entry-codec.ts';
import { type IndexDefinition, type IndexRemovals, isSameIndex } from './index-options.ts';
import { MapIndexes } from './map-indexes.ts';
import { PAGE_BYTES, Page, SLOT_BYTES, withRoom } from './page.ts';
import type { PreparedIndex } from './prepared-index.ts';
import { PreparedIndexes } from './prepared-indexes.ts';
import { hashOfKey, SequenceIndex } from './sequence-index.ts';

/** Where an entry is, until the next change. `at` is the place of its page. */
export interface EntryPlace {
  readonly page: Page;
  readonly at: number;
  readonly slot: number;
  /** From a draft whose rows may lack their defaults. */
  readonly filler?: { entry(bytes: Buffer, start: number): Buffer | undefined };
}

/** The snapshot since which a store tracks its changes. */
export interface ChangeBase {
  /** Stands for that snapshot. */
  readonly snapshot: object;
  /** The place of the map among those in that snapshot. */
  readonly number: number;
  /** Entries from this sequence number on are not in it. */
  readonly sequence: number;
  readonly deleted: DeletedKeys;
}

/** What V8 needs for the objects of a store and of a page, and the index for an entry. */
const OVERHEAD = { store: 600, page: 400, cell: 20 };

export class EntryStore {
  size = 0;
  pages: Page[] = [];
  base: ChangeBase | undefined;
  /** Undefined until the map is sorted or gets an index. */
  indexes: MapIndexes | undefined;
  /** Only a map that its constructor has given options has this, and no copy of that map. */
  removals: IndexRemovals | undefined;
  #prepared: PreparedIndexes | undefined;
  #index = new SequenceIndex();
  #nextSequence = 0;
  #liveBytes = 0;
  #pageBytes = 0;
  #low = 0;
  #high = 0;

  get digest(): readonly number[] {
    return [this.size, this.#low, this.#high, ...(this.indexes?.digest ?? [])];
  }

  get heapBytes(): number {
    const indexBytes = (this.indexes?.heapBytes ?? 0) + (this.#prepared?.heapBytes ?? 0);
    return OVERHEAD.store + OVERHEAD.page * this.pages.length + indexBytes;
  }

  /** The keys that were deleted do not count, so deleting always makes room. */
  get externalBytes(): number {
    const indexBytes = (this.indexes?.externalBytes ?? 0) + (this.#prepared?.externalBytes ?? 0);
    return this.#pageBytes + OVERHEAD.cell * this.size + indexBytes;
  }

  /** Looks for the key of the entry in `source`. */
  find(source: Buffer, start: number, hash?: number): EntryPlace | undefined {
    let found: EntryPlace | undefined;
    const isFound = this.#index.some(hash ?? hashOfKey(source, start), (sequence) => {
      found = this.from(sequence) as EntryPlace;
      return hasSameKey(source, start, found.page.bytes, found.page.startOf(found.slot));
    });
    return isFound ? found : undefined;
  }

  /** Returns the first entry with this sequence number or a higher one. */
  from(sequence: number): EntryPlace | undefined {
    const { pages } = this;
    let at = 0;
    for (let high = pages.length - 1; at < high;) {
      const middle = (at + high + 1) >>> 1;
      if ((pages[middle] as Page).first <= sequence) at = middle;
      else high = middle - 1;
    }
    return this.#placeAt(at, pages[at]?.slotOf(sequence) ?? 0);
  }

  /**
   * Copies the entry from `source`. Throws ERR_CONDITION if it breaks a unique index, unless
   * `isRestored`: the changes in a snapshot are not in the order in which they were made.
   */
  set(source: Buffer, start: number, isRestored: boolean = false): void {
    const hash = hashOfKey(source, start);
    const place = this.find(source, start, hash);
    if (!isRestored) this.indexes?.check(source, start, place?.page.sequenceAt(place.slot));
    if (place === undefined) return this.#append(source, start, hash);
    const { page, slot } = place;
    this.indexes?.replace(page, slot, source, start);
    this.#prepared?.replace(page, slot, source, start);
    const before = this.#before(place);
    const after = this.#placeAt(place.at, slot + 1);
    this.#unlink(before, place, after);
    this.#account(page, -1);
    try {
      page.replace(slot, source, start);
    } finally {
      this.#account(page, 1);
      this.#link(1, before, place);
      this.#link(1, place, after);
    }
    this.#rebalance(place.at);
  }

  /** Deletes the entry that has the key of the one in `source`. */
  delete(source: Buffer, start: number): boolean {
    const hash = hashOfKey(source, start);
    const place = this.find(source, start, hash);
    if (place === undefined) return false;
    const { page, slot } = place;
    const sequence = page.sequenceAt(slot);
    const before = this.#before(place);
    const after = this.#placeAt(place.at, slot + 1);
    this.#unlink(before, place, after);
    this.#link(1, before, after);
    this.#index.remove(hash, sequence);
    this.indexes?.remove(page, slot);
    this.#prepared?.remove(page, slot);
    this.#account(page, -1);
    page.remove(slot);
    this.#account(page, 1);
    this.size--;
    if (this.base !== undefined && sequence < this.base.sequence) {
      this.base.deleted.add(source.subarray(start + LENGTH_BYTES, keyEnd(source, start)));
      // The whole map is then about as short as its changes.
      if (2 * this.base.deleted.length > this.#liveBytes) this.base = undefined;
    }
    this.#rebalance(place.at);
    return true;
  }

  clear(): void {
    this.pages = [];
    this.base = undefined;
    this.#index = new SequenceIndex();
    this.indexes?.clear();
    this.#prepared?.clear();
    this.size = 0;
    this.#liveBytes = 0;
    this.#pageBytes = 0;
    this.#low = 0;
    this.#high = 0;
  }

  /** A part with changes has no definitions, so the next one gets the whole map. */
  addIndex(definition: IndexDefinition): boolean {
    this.indexes ??= new MapIndexes(this);
    const isNew = this.indexes.create(definition, this.#prepared);
    if (isNew) this.base = undefined;
    return isNew;
  }

  dropIndex(name: string | null): boolean {
    const existed = this.indexes?.drop(name) === true;
    if (existed) this.base = undefined;
    return existed;
  }

  /** Builds an index ahead, as `PreparedIndexes` explains. Undefined if the map has that index. */
  prepare(definition: IndexDefinition): PreparedIndex | undefined {
    if (this.indexes?.definitions.some((own) => isSameIndex(own, definition))) return undefined;
    this.#prepared ??= new PreparedIndexes(this);
    return this.#prepared.prepare(definition);
  }

  /** Like `prepare`, for an index that sees the rows with these defaults, and is never stored. */
  prepareFilled(definition: IndexDefinition, defaults: Buffer): PreparedIndex {
    this.#prepared ??= new PreparedIndexes(this);
    return this.#prepared.prepare(definition, defaults);
  }

  discardFilled(): void {
    this.#prepared?.discardFilled();
  }

  discardPrepared(): void {
    this.#prepared = undefined;
  }

  /** Call it before the first entry, so that the indexes grow with each chunk of a snapshot. */
  restoreIndexes(definitions: readonly IndexDefinition[]): void {
    this.indexes = new MapIndexes(this);
    this.indexes.restore(definitions);
  }

  /**
   * Returns a function that undoes the next `set` or `delete` of the key in `source`. Undo the
   * latest change first. Until then, the store tracks nothing for snapshots, so take none.
   * Afterwards, only the layout of the pages may differ.
   */
  undoOfEntry(source: Buffer): () => void {
    const { base, size } = this;
    const nextSequence = this.#nextSequence;
    const { page, slot = 0 } = this.find(source, 0) ?? {};
    const old = page && copyEntry(page.bytes, page.startOf(slot));
    const sequence = page?.sequenceAt(slot) ?? 0;
    const wasChanged = page?.isChanged(slot) === true;
    this.base = undefined;
    return () => {
      if (old === undefined) this.delete(source, 0);
      else if (this.size < size) this.#reinsert(sequence, old, wasChanged);
      else {
        this.set(old, 0, true);
        const place = this.from(sequence) as EntryPlace;
        if (!wasChanged) place.page.unmark(place.slot);
      }
      this.base = base;
      this.#nextSequence = nextSequence;
    };
  }

  /** Like `undoOfEntry`, for the next `clear`, `addIndex` or `dropIndex`. It copies nothing. */
  undoOfWhole(): () => void {
    const { base, indexes, pages, size } = this;
    const kept = [this.#index, this.#liveBytes, this.#pageBytes, this.#low, this.#high] as const;
    const undoIndexes = indexes?.undoOfList();
    const prepared = this.#prepared;
    const undoPrepared = prepared?.undoOfList();
    return () => {
      if (this.#prepared === prepared) undoPrepared?.();
      else this.discardPrepared();
      if (undoIndexes === undefined) this.indexes?.clear();
      else undoIndexes();
      this.indexes = indexes;
      this.base = base;
      if (this.pages === pages) return;
      this.pages = pages;
      this.size = size;
      [this.#index, this.#liveBytes, this.#pageBytes, this.#low, this.#high] = kept;
    };
  }

  /** Changes are tracked from now on. */
  rebase(snapshot: object, number: number): void {
    for (const page of this.pages) page.forgetChanges();
    this.base = { snapshot, number, sequence: this.#nextSequence, deleted: new DeletedKeys() };
  }

  #append(source: Buffer, start: number, hash: number): void {
    const { pages } = this;
    const needed = entryEnd(source, start) - start + SLOT_BYTES;
    const last = pages[pages.length - 1];
    const isFull = last === undefined || last.liveBytes + needed > 0.95 * PAGE_BYTES;
    const page = isFull ? new Page(Math.max(needed, last ? PAGE_BYTES : 0)) : last;
    const [liveBytes, pageBytes] = isFull ? [0, 0] : [page.liveBytes, page.bytes.length];
    page.append(this.#nextSequence, source, start, true);
    if (isFull) pages.push(page);
    this.#liveBytes += page.liveBytes - liveBytes;
    this.#pageBytes += page.bytes.length - pageBytes;
    this.indexes?.add(source, start, this.#nextSequence);
    this.#prepared?.add(source, start, this.#nextSequence);
    this.#index.add(hash, this.#nextSequence++);
    this.size++;
    const place = { page, at: pages.length - 1, slot: page.count - 1 };
    this.#link(1, this.#before(place), place);
    if (isFull && last !== undefined) this.#shrink(last);
  }

  /** Puts a deleted entry back at its place in the order. */
  #reinsert(sequence: number, entry: Buffer, isChanged: boolean): void {
    const { pages } = this;
    const next = this.from(sequence);
    if (pages.length === 0) {
      pages.push(new Page(entry.length + SLOT_BYTES));
      this.#account(pages[0] as Page, 1);
    }
    const at = next?.at ?? pages.length - 1;
    const page = pages[at] as Page;
    const place = { page, at, slot: next?.slot ?? page.count };
    this.#account(page, -1);
    page.insert(place.slot, sequence, entry, isChanged);
    this.#account(page, 1);
    const previous = this.#before(place);
    const following = this.#placeAt(at, place.slot + 1);
    this.#link(-1, previous, following);
    this.#link(1, previous, place);
    this.#link(1, place, following);
    this.indexes?.add(entry, 0, sequence);
    this.#prepared?.add(entry, 0, sequence);
    this.#index.add(hashOfKey(entry, 0), sequence);
    this.size += 1;
    if (page.liveBytes > 2 * PAGE_BYTES) this.#rebalance(at);
  }

  /** Splits a page that has grown, and merges or shrinks one that has lost most of its entries. */
  #rebalance(at: number): void {
    const { pages } = this;
    const page = pages[at] as Page;
    const { count, liveBytes } = page;
    if (count === 0 || (count > 1 && liveBytes > 2 * PAGE_BYTES)) return this.#repack(at, 1);
    const fits = (other: Page | undefined) => other && liveBytes + other.liveBytes < PAGE_BYTES / 2;
    if (at > 0 && fits(pages[at - 1])) this.#repack(at - 1, 2);
    else if (fits(pages[at + 1])) this.#repack(at, 2);
    else this.#shrink(page);
  }

  #shrink(page: Page): void {
    const { length } = page.bytes;
    page.shrink();
    this.#pageBytes += page.bytes.length - length;
  }

  /** Moves the entries of `count` pages into as many new pages as they need. */
  #repack(at: number, count: number): void {
    const old = this.pages.slice(at, at + count);
    const packed: Page[] = [];
    let left = old.reduce((sum, { liveBytes }) => sum + liveBytes, 0);
    let target: Page | undefined;
    for (const page of old) {
      for (let slot = 0; slot < page.count; slot++) {
        const needed = page.lengthOf(slot) + SLOT_BYTES;
        if (target === undefined || target.liveBytes + needed > PAGE_BYTES) {
          target = new Page(Math.max(needed, Math.min(withRoom(left), PAGE_BYTES)));
          packed.push(target);
        }
        target.append(page.sequenceAt(slot), page.bytes, page.startOf(slot), page.isChanged(slot));
        left -= needed;
      }
    }
    for (const page of packed) page.shrink();
    for (const page of packed) this.#account(page, 1);
    for (const page of old) this.#account(page, -1);
    this.pages.splice(at, count, ...packed);
  }

  #account(page: Page, sign: number): void {
    this.#liveBytes += sign * page.liveBytes;
    this.#pageBytes += sign * page.bytes.length;
  }

  /** A slot beyond the last one of its page stands for the first one of the next page. */
  #placeAt(at: number, slot: number): EntryPlace | undefined {
    const page = this.pages[at];
    if (page === undefined) return undefined;
    return slot < page.count ? { page, at, slot } : this.#placeAt(at + 1, 0);
  }

  #before({ at, page, slot }: EntryPlace): EntryPlace | undefined {
    if (slot > 0) return { page, at, slot: slot - 1 };
    return at === 0 ? undefined : this.#placeAt(at - 1, (this.pages[at - 1] as Page).count - 1);
  }

  #unlink(before: EntryPlace | undefined, place: EntryPlace, after: EntryPlace | undefined): void {
    this.#link(-1, before, place);
    this.#link(-1, place, after);
  }

  /** Adds a pair of neighbours to the digest, or subtracts it. The first entry follows nothing. */
  #link(sign: number, before: EntryPlace | undefined, place: EntryPlace | undefined): void {
    if (place === undefined) return;
    const low = mixed(mixed(hashWord(before, 0) + 1) ^ hashWord(place, 0));
    const high = mixed(mixed(hashWord(before, 4) + low) ^ hashWord(place, 4));
    this.#low = (this.#low + sign * low) | 0;
    this.#high = (this.#high + sign * high) | 0;
  }
}

function hashWord(place: EntryPlace | undefined, offset: number): number {
  if (place === undefined) return 0;
  const { bytes } = place.page;
  return bytes.readInt32BE(entryEnd(bytes, place.page.startOf(place.slot)) - HASH_BYTES + offset);
}

/** The finalizer of MurmurHash3. */
function mixed(word: number): number {
  let hash = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
