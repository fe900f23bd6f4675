// A map as it was at one moment. Taking the view only borrows the pages, and their bytes are read
// later, while the map changes.
import type { ChunkPacker } from '../slices/chunk-packer.ts';
import { LENGTH_BYTES, MAP_BEGINS } from '../slices/tags.ts';
import type { EntryStore } from './entry-store.ts';
import type { PageLoan } from './page.ts';

export class MapView {
  /** The number of the map in the previous part, plus 1; or 0 if the view has all entries. */
  readonly #base: number;
  readonly #deleted: readonly Uint8Array[];
  /** The last page comes first, so that each is dropped once it is read. */
  readonly #loans: PageLoan[];

  /** Has only the changes since the snapshot `since`, if the store has tracked those. */
  constructor(store: EntryStore, since: object | undefined) {
    const base = since !== undefined && store.base?.snapshot === since ? store.base : undefined;
    const pages = base ? store.pages.filter(({ hasChanges }) => hasChanges) : store.pages;
    this.#base = base === undefined ? 0 : base.number + 1;
    this.#deleted = base?.deleted.frames().slice() ?? [];
    this.#loans = pages.map((page) => page.lend()).reverse();
  }

  /** Writes the frames of the map, and yields the chunks that are full. It can be called once. */
  *write(writer: ChunkPacker): Generator<Uint8Array, void, undefined> {
    const head = Buffer.of(0, 0, 0, 5, MAP_BEGINS, 0, 0, 0, 0);
    head.writeUInt32BE(this.#base, LENGTH_BYTES + 1);
    for (const frame of [head, ...this.#deleted]) {
      writer.add(frame);
      yield* writer.full();
    }
    for (let loan = this.#loans.pop(); loan !== undefined; loan = this.#loans.pop()) {
      loan.read(this.#base > 0, (entries) => writer.add(entries));
      yield* writer.full();
    }
  }
}
