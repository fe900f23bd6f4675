// Collects the paths of the fields about which a decision had to guess, as JSON Pointers.

/** The last step on the way to a part. Undefined for the whole value. */
export type PartPath =
  { readonly name: string; readonly parent: PartPath; readonly isItem: boolean } | undefined;

/** In characters, for all pointers together. */
const MAX_LENGTH = 16 * 1024;

export class Guesses {
  readonly pointers: string[] = [];
  #length = 0;

  /** Beyond the limit, one empty pointer stands for all others: it names the whole value. */
  add(path: PartPath): void {
    if (this.#length > MAX_LENGTH) return;
    let pointer = '';
    for (let at = path; at !== undefined; at = at.parent) {
      // An item has no fixed position, so the pointer names its list.
      pointer = at.isItem
        ? ''
        : `/${at.name.replaceAll('~', '~0').replaceAll('/', '~1')}${pointer}`;
    }
    if (pointer === this.pointers.at(-1)) return;
    this.#length += pointer.length;
    // JSON can hold half of a surrogate pair, but a record cannot.
    this.pointers.push(
      this.#length > MAX_LENGTH ? '' : pointer.replace(/\p{Surrogate}/gu, '\ufffd'),
    );
  }
}
