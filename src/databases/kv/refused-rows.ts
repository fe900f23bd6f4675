// Stores the rows that do not map to a key, each with the reason, until the row changes.
import type { Change, RejectedRow, RowKey } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { Write } from '../../kv/index.ts';
import { rowName } from '../shared/row-name.ts';
import { hashText } from '../shared/sql-text.ts';
import type { RefusedRow } from './plan-writes.ts';
import type { StreamNotes } from './stream-metadata.ts';

/** With more rejected rows, the schema is probably wrong, so the stream stops. */
const MAX_REFUSED_ROWS = 100;
const PREFIX = 'refused/';

export async function readRefused(
  notes: StreamNotes,
  signal: AbortSignal,
): Promise<readonly RejectedRow[]> {
  const found = await notes.list<RefusedRow>(PREFIX, signal);
  return found
    .flatMap(({ timeMs, value }) => (value === undefined ? [] : [{ sinceMs: timeMs, ...value }]))
    .sort((one, other) => one.sinceMs - other.sinceMs);
}

export function removeRefused(notes: StreamNotes, row: RowKey): Write {
  return notes.remove(noteOf(rowName(row)));
}

function noteOf(name: string): string {
  return PREFIX + hashText(name);
}

export class RefusedRows {
  readonly #notes: StreamNotes;
  #rows: ReadonlyMap<string, RefusedRow>;

  constructor(notes: StreamNotes, rows: readonly RefusedRow[]) {
    this.#notes = notes;
    this.#rows = new Map(rows.map((row) => [rowName(row), row]));
  }

  get count(): number {
    return this.#rows.size;
  }

  /**
   * Forgets the rows that have changed, and adds those that are refused. Returns the writes that
   * store this.
   */
  update(changes: readonly Change[], refused: readonly RefusedRow[]): readonly Write[] {
    if (this.#rows.size === 0 && refused.length === 0) return [];
    const before = this.#rows;
    const rows = new Map(before);
    for (const change of changes) {
      if (change.type !== 'truncate') rows.delete(rowName(change));
      else for (const [name, { table }] of rows) if (table === change.table) rows.delete(name);
    }
    // A row keeps the time of its first rejection.
    for (const row of refused) rows.set(rowName(row), { ...before.get(rowName(row)), ...row });
    if (rows.size > MAX_REFUSED_ROWS) {
      const message = `keys: more than ${MAX_REFUSED_ROWS} rows are refused, for example`;
      throw new CoxswainError('ERR_DATABASE', `${message}: ${refused[0]?.message}`);
    }
    this.#rows = rows;
    const gone = [...before.keys()].filter((name) => !rows.has(name));
    const added = [...rows].filter(([name, row]) => before.get(name)?.message !== row.message);
    return [
      ...gone.map((name) => this.#notes.remove(noteOf(name))),
      ...added.map(([name, row]) => this.#notes.write(noteOf(name), row)),
    ];
  }
}
