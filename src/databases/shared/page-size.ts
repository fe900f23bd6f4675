// Adapts the number of rows in a page. Rows may be a few bytes or many megabytes long, which is
// unknown until they are read. So the number follows the size of the last rows.
import type { Change } from '../../contracts/index.ts';

const FIRST = 50;
const GROWTH = 5;

export interface PageLimits {
  /** Default 5000. */
  readonly maxRows?: number;
  /** Default 2 MiB. */
  readonly maxBytes?: number;
  /** How many times as many rows the second page may have as the first. Default 5. */
  readonly firstGrowth?: number;
}

export class PageSize {
  readonly #maxRows: number;
  readonly #maxBytes: number;
  readonly #firstGrowth: number;
  #rows = FIRST;
  /** The number of rows that must be read before the page grows again. */
  #carefulFor = 0;

  constructor({
    firstGrowth = GROWTH,
    maxBytes = 2 * 1024 * 1024,
    maxRows = 5000,
  }: PageLimits = {}) {
    this.#maxRows = maxRows;
    this.#maxBytes = maxBytes;
    this.#firstGrowth = firstGrowth;
  }

  get rows(): number {
    return this.#rows;
  }

  /** For rows of another table, or after an error, which may be due to their length. */
  reset(rows: number = FIRST): void {
    this.#rows = rows;
    this.#carefulFor = 0;
  }

  /** For rows that were too long to be read at once. The longest may be the last of them. */
  shrink(): void {
    this.#carefulFor = this.#rows;
    this.#rows = Math.max(1, this.#rows >> 5);
  }

  learn(changes: readonly Change[]): void {
    this.learnBytes(changes.length, bytesOf(changes));
  }

  learnBytes(rows: number, bytes: number): void {
    if (rows === 0) return;
    const fitting = Math.floor((this.#maxBytes * rows) / Math.max(1, bytes));
    this.#carefulFor -= rows;
    // It grows slowly, because the next rows may be longer.
    const growth = this.#carefulFor > 0 ? 1 : this.#rows === FIRST ? this.#firstGrowth : GROWTH;
    this.#rows = Math.max(1, Math.min(this.#maxRows, fitting, this.#rows * growth));
  }
}

export function bytesOf(changes: readonly Change[]): number {
  let bytes = 0;
  for (const change of changes) {
    if (change.type !== 'put') continue;
    for (const value of Object.values(change.row)) bytes += value?.length ?? 0;
  }
  return bytes;
}
