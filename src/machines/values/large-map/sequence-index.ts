// Finds the sequence number of an entry by the hash of its key: open addressing with linear
// probing, in typed arrays. A large index is 256 tables that are resized one by one, so none blocks
// for long.
import { randomInt } from 'node:crypto';
import { LENGTH_BYTES } from '../slices/tags.ts';
import { keyEnd } from './entry-codec.ts';

/** Nothing that members compare depends on it, and callers cannot choose keys that collide. */
const SEED = /* @__PURE__ */ randomInt(2 ** 31);
/** A cell is the hash, and the sequence number in two words. The hash 0 marks an empty cell. */
const CELL = 3;
const MIN_CELLS = 5;
const SHARDS = 256;
const MAX_UNSHARDED = 8192;
const FULLEST = 0.8;
const AFTER_RESIZE = 0.55;
const EMPTIEST = 0.2;

export function hashOfKey(bytes: Buffer, start: number): number {
  let hash = SEED;
  for (let at = start + LENGTH_BYTES, end = keyEnd(bytes, start); at < end; at++) {
    hash = Math.imul(hash ^ (bytes[at] as number), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  hash = Math.imul(hash, 0x85ebca6b);
  return hash ^ (hash >>> 16) || 1;
}

export class SequenceIndex {
  #tables = [new HashTable()];

  /** Returns true as soon as `isWanted` does, for a sequence number with this hash. */
  some(hash: number, isWanted: (sequence: number) => boolean): boolean {
    return this.#tableOf(hash).find(hash, isWanted) >= 0;
  }

  add(hash: number, sequence: number): void {
    const table = this.#tableOf(hash);
    table.add(hash, sequence);
    if (this.#tables.length > 1 || table.count <= MAX_UNSHARDED) return;
    this.#tables = Array.from({ length: SHARDS }, () => new HashTable());
    table.each((its, each) => this.add(its, each));
  }

  remove(hash: number, sequence: number): void {
    const table = this.#tableOf(hash);
    table.remove(table.find(hash, (each) => each === sequence));
  }

  #tableOf(hash: number): HashTable {
    return this.#tables[hash & (this.#tables.length - 1)] as HashTable;
  }
}

class HashTable {
  count = 0;
  #cells = new Int32Array(CELL * MIN_CELLS);

  /** Returns the place of the cell, or -1. */
  find(hash: number, isWanted: (sequence: number) => boolean): number {
    const cells = this.#cells;
    for (let at = this.#homeOf(hash); cells[at] !== 0; at = this.#after(at)) {
      if (cells[at] === hash && isWanted(sequenceIn(cells, at))) return at;
    }
    return -1;
  }

  add(hash: number, sequence: number): void {
    if (CELL * ++this.count > FULLEST * this.#cells.length) this.#resize();
    this.#put(hash, sequence);
  }

  /** Later cells move up into the gap, so no tombstones are needed. */
  remove(place: number): void {
    const cells = this.#cells;
    const { length } = cells;
    let gap = place;
    for (let at = this.#after(gap); cells[at] !== 0; at = this.#after(at)) {
      const home = this.#homeOf(cells[at] as number);
      if ((at - home + length) % length < (at - gap + length) % length) continue;
      for (let word = 0; word < CELL; word++) cells[gap + word] = cells[at + word] as number;
      gap = at;
    }
    cells[gap] = 0;
    if (CELL * --this.count < EMPTIEST * length && length > CELL * MIN_CELLS) this.#resize();
  }

  each(visit: (hash: number, sequence: number) => void, cells: Int32Array = this.#cells): void {
    for (let at = 0; at < cells.length; at += CELL) {
      if (cells[at] !== 0) visit(cells[at] as number, sequenceIn(cells, at));
    }
  }

  #resize(): void {
    const old = this.#cells;
    this.#cells = new Int32Array(CELL * Math.max(MIN_CELLS, Math.ceil(this.count / AFTER_RESIZE)));
    this.each((hash, sequence) => this.#put(hash, sequence), old);
  }

  #put(hash: number, sequence: number): void {
    const cells = this.#cells;
    let at = this.#homeOf(hash);
    while (cells[at] !== 0) at = this.#after(at);
    cells[at] = hash;
    cells[at + 1] = sequence;
    cells[at + 2] = sequence / 2 ** 32;
  }

  #homeOf(hash: number): number {
    return CELL * ((hash >>> 8) % (this.#cells.length / CELL));
  }

  #after(place: number): number {
    return place + CELL === this.#cells.length ? 0 : place + CELL;
  }
}

function sequenceIn(cells: Int32Array, at: number): number {
  return ((cells[at + 1] as number) >>> 0) + (cells[at + 2] as number) * 2 ** 32;
}
