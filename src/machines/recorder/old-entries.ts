// A LargeMap is changed in place. This keeps what one transaction has overwritten, for its rules.
import { copyEntry, decodeEntryValue, decodeKey } from '../values/large-map/entry-codec.ts';
import type { EntryStore } from '../values/large-map/entry-store.ts';
import type { Page } from '../values/large-map/page.ts';
import { hashOfKey } from '../values/large-map/sequence-index.ts';
import type { RowChange } from './change-format.ts';
import { ABSENT } from './draft-row.ts';
import type { StoreJournal } from './store-journal.ts';

/** `clear` leaves the pages intact, since the journal may have to bring them back. */
type Overwritten = { readonly store: EntryStore } & (
  | { readonly entry: Buffer; readonly old: Buffer | undefined }
  | { readonly pages: readonly Page[] }
);

export class OldEntries {
  readonly #journal: StoreJournal;
  readonly #writes: Overwritten[] = [];

  constructor(journal: StoreJournal) {
    this.#journal = journal;
  }

  /** Call it before the journal gets a change to the entries. It decodes nothing. */
  keep(store: EntryStore, change: RowChange): void {
    if (!('entry' in change)) return void this.#writes.push(this.#whole(store));
    const { entry } = change;
    const hash = hashOfKey(entry, 0);
    this.#journal.flushFor(hash);
    const place = store.find(entry, 0, hash);
    const old = place && copyEntry(place.page.bytes, place.page.startOf(place.slot));
    this.#writes.push({ store, entry, old });
  }

  /** The old values of the written keys, or with `isWhole` of all keys. A new key has `ABSENT`. */
  of(store: EntryStore, isWhole: boolean): ReadonlyMap<unknown, unknown> {
    const rows = new Map<string, unknown>();
    const add = (key: string, bytes: Buffer | undefined, start: number) => {
      if (!rows.has(key)) rows.set(key, bytes ? decodeEntryValue(bytes, start, false) : ABSENT);
    };
    for (const write of isWhole ? [...this.#writes, this.#whole(store)] : this.#writes) {
      if (write.store !== store) continue;
      if ('entry' in write) add(decodeKey(write.entry, 0), write.old, 0);
      else for (const [bytes, at] of entriesOf(write.pages)) add(decodeKey(bytes, at), bytes, at);
    }
    return rows;
  }

  #whole(store: EntryStore): Overwritten {
    this.#journal.flush();
    return { store, pages: [...store.pages] };
  }
}

function* entriesOf(pages: readonly Page[]): Generator<readonly [bytes: Buffer, start: number]> {
  for (const page of pages) {
    for (let slot = 0; slot < page.count; slot++) yield [page.bytes, page.startOf(slot)];
  }
}
