// One page of a list, and the way back. It holds no other page, however long the list is.
//
// Nothing is read again by itself: each read goes through the leader, and rows that move under
// the pointer would invite a patch of the wrong one.
import type { ApiError } from '../edit/send-request.ts';

/** `isWanted` becomes false once another read has begun, or the list is closed. */
export type PagerSource<P> = (cursor: string | undefined, isWanted: () => boolean) => Promise<P>;

export class Pager<P extends { readonly next?: string | undefined }> {
  page: P | undefined;
  /** Why the last read has failed. */
  problem = '';
  isLoading = false;
  readAtMs = 0;
  readonly #read: PagerSource<P>;
  readonly #onChange: () => void;
  /** The cursors of the pages up to this one. The first page has none. */
  #cursors: readonly string[] = [];
  #reads = 0;

  constructor(read: PagerSource<P>, onChange: () => void) {
    this.#read = read;
    this.#onChange = onChange;
  }

  /** From 1. */
  get number(): number {
    return this.#cursors.length + 1;
  }

  reload(): Promise<void> {
    return this.#turnTo(this.#cursors);
  }

  async forward(): Promise<void> {
    const next = this.page?.next;
    if (next !== undefined) await this.#turnTo([...this.#cursors, next]);
  }

  async back(): Promise<void> {
    if (this.#cursors.length > 0) await this.#turnTo(this.#cursors.slice(0, -1));
  }

  /** Drops the response that is on its way. */
  close(): void {
    this.#reads++;
  }

  /** Is called when `page` has been replaced. */
  protected turned(): void {}

  async #turnTo(cursors: readonly string[]): Promise<void> {
    const read = ++this.#reads;
    const isWanted = () => read === this.#reads;
    this.isLoading = true;
    const page = await this.#read(cursors.at(-1), isWanted).catch((error: ApiError) => error);
    if (!isWanted()) return;
    this.isLoading = false;
    if (page instanceof Error) {
      // Only a failure that says nothing about the data leaves it in view.
      if (!page.isUnknown) this.page = undefined;
      this.problem = `${page.message}${this.page ? ' This may be old.' : ''}`;
    } else {
      this.page = page;
      this.problem = '';
      this.readAtMs = Date.now();
      this.#cursors = cursors;
    }
    this.turned();
    this.#onChange();
  }
}
