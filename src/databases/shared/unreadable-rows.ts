// The rows that a source cannot read: one that is too long for a string, or for which the condition
// of its table fails. They are listed as rejected, and all other rows are replicated.
//
// The list is part of the cursor, so it outlasts the process.
import type { Change, Clock, RejectedRow, RowKey } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { sqlStateOf } from './database-error.ts';

/** A string of JavaScript has up to 2^29 characters. */
export const MAX_VALUE_CHARACTERS = 500_000_000;
/** With more, the condition or the table is probably wrong. */
const MAX_ROWS = 100;

/** Whether the values of one row may be to blame for an error of a query that reads. */
export function isAboutValues(error: unknown): boolean {
  const cause = error instanceof Error && sqlStateOf(error) === undefined ? error.cause : error;
  return /^(21|22|54|P0)/.test(sqlStateOf(cause) ?? '');
}

function idOf({ key, table }: RowKey): string {
  return JSON.stringify([table, key]);
}

export class UnreadableRows {
  readonly #label: string;
  readonly #clock: Clock;
  readonly #rows = new Map<string, RejectedRow>();

  constructor(label: string, clock: Clock) {
    this.#label = label;
    this.#clock = clock;
  }

  get all(): readonly RejectedRow[] {
    return [...this.#rows.values()];
  }

  /** For a cursor, which only has the field if it is needed. */
  get stored(): readonly RejectedRow[] | undefined {
    return this.#rows.size === 0 ? undefined : this.all;
  }

  /** Adds the rows from a cursor, and keeps those of `tables`. A copy finds the others again. */
  restore(stored: readonly RejectedRow[] | undefined, tables: readonly string[]): void {
    for (const row of stored ?? []) this.#rows.set(idOf(row), row);
    for (const [id, { table }] of this.#rows) if (!tables.includes(table)) this.#rows.delete(id);
  }

  hasRowsOf(table: string): boolean {
    return this.all.some((row) => row.table === table);
  }

  add({ key, table }: RowKey, code: string, message: string): void {
    const id = idOf({ table, key });
    const known = this.#rows.get(id);
    if (known === undefined && this.#rows.size >= MAX_ROWS) {
      const fact = `more than ${MAX_ROWS} rows cannot be read, the last one of table ${table}`;
      throw new CoxswainError('ERR_DATABASE', `${this.#label}: ${fact}: ${message}`);
    }
    const sinceMs = known?.sinceMs ?? this.#clock.wallMs();
    this.#rows.set(id, { table, key, code, message, sinceMs });
  }

  /** Forgets the rows that these changes carry or delete. Returns the changes. */
  settle(changes: readonly Change[]): readonly Change[] {
    if (this.#rows.size === 0) return changes;
    for (const change of changes) {
      if (change.type !== 'truncate') this.#rows.delete(idOf(change));
      else for (const row of this.all) if (row.table === change.table) this.#rows.delete(idOf(row));
    }
    return changes;
  }

  /**
   * Reads a page of a copy. A page has no cursor, so it fails if it finds new rows for the list:
   * the stream is opened again, stores them, and only then moves past them.
   */
  async readPage(read: () => Promise<readonly Change[]>): Promise<readonly Change[]> {
    const before = new Set(this.#rows.keys());
    const changes = await read();
    const found = this.all.find((row) => !before.has(idOf(row)));
    if (found === undefined) return this.settle(changes);
    const fact = `a row of table ${found.table} cannot be read, and is listed by rejected()`;
    const message = `${this.#label}: ${fact}: ${found.message}`;
    throw new CoxswainError('ERR_DATABASE', message, { retryable: true });
  }
}
