// Guesses whether the next page of a copied table has only rows that the target lacks. Such rows
// can be written much faster, but one that exists spoils the whole page.
const MAX_PAGES = 64;

export class NewRows {
  /** For tables that had a row already: after how many pages it is worth another attempt. */
  readonly #pauses = new Map<string, { readonly pages: number; left: number }>();

  /** Call it once for each page. */
  areLikely(table: string): boolean {
    const pause = this.#pauses.get(table);
    if (pause === undefined || pause.left === 0) return true;
    pause.left--;
    return false;
  }

  /** The attempt has succeeded, or has failed. */
  learn(table: string, wereNew: boolean): void {
    const pages = Math.min(MAX_PAGES, 2 * (this.#pauses.get(table)?.pages ?? 0.5));
    if (wereNew) this.#pauses.delete(table);
    else this.#pauses.set(table, { pages, left: pages });
  }
}
