// A map as it was at one moment. Taking the view only borrows the pages, and their bytes are read
// later, while the map changes.
import type { ChunkPacker } from '../slices/chunk-packer.ts';
import { INDEXES, LENGTH_BYTES, MAP_BEGINS } from '../slices/tags.ts';
import type { EntryStore } from './entry-store.ts';
import type { PageLoan } from './page.ts';

export class MapView {
  /** The number of the map in the previous part, plus 1; or 0 if the view has all entries. */
  readonly #base: number;
  /** The definitions of its indexes, or else the keys that were deleted since the previous part. */
  readonly #preamble: readonly Uint8Array[];
  /** The last page comes first, so that each is dropped once it is read. */
  readonly #loans: PageLoan[];

  /** Has only the changes since the snapshot `since`, if the store has tracked those. */
  constructor(store: EntryStore, since: object | undefined) {
    const base = since !== undefined && store.base?.snapshot === since ? store.base : undefined;
    const pages = base ? store.pages.filter(({ hasChanges }) => hasChanges) : store.pages;
    this.#base = base === undefined ? 0 : base.number + 1;
    this.#preamble = base?.deleted.frames().slice() ?? indexFrames(store);
    this.#loans = pages.map((page) => page.lend()).reverse();
  }

  /** Writes the frames of the map, and yields the chunks that are full. It can be called once. */
  *write(writer: ChunkPacker): Generator<Uint8Array, void, undefined> {
    const head = Buffer.of(0, 0, 0, 5, MAP_BEGINS, 0, 0, 0, 0);
    head.writeUInt32BE(this.#base, LENGTH_BYTES + 1);
    for (const frame of [head, ...this.#preamble]) {
      writer.add(frame);
      yield* writer.full();
    }
    for (let loan = this.#loans.pop(); loan !== undefined; loan = this.#loans.pop()) {
      loan.read(this.#base > 0, (entries) => writer.add(entries));
      yield* writer.full();
    }
  }

  get isAtEnd(): boolean {
    return this.#loans.length === 0;
  }

  /** Returns the entries of the next pages: at least this many bytes, unless the map ends. */
  read(leastBytes: number): Buffer {
    const copies: Uint8Array[] = [];
    let length = 0;
    while (length < leastBytes && !this.isAtEnd) {
      (this.#loans.pop() as PageLoan).read(this.#base > 0, (entries) => {
        copies.push(entries);
        length += entries.length;
      });
    }
    return Buffer.concat(copies, length);
  }

  /** Gives back the pages that were not read. */
  release(): void {
    for (const loan of this.#loans.splice(0)) loan.release();
  }
}

function indexFrames({ indexes }: EntryStore): readonly Uint8Array[] {
  if (indexes === undefined || indexes.isEmpty) return [];
  const frame = Buffer.concat([
    Buffer.alloc(LENGTH_BYTES + 1, INDEXES),
    Buffer.from(JSON.stringify(indexes.definitions)),
  ]);
  frame.writeUInt32BE(frame.length - LENGTH_BYTES);
  return [frame];
}
