// Stores the rows that do not map to a key, each with the reason, until the row changes.
import type { Change, RejectedRow, RowKey } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { Write } from '../../kv/index.ts';
import { rowName } from '../shared/row-name.ts';
import { hashText } from '../shared/sql-text.ts';
import type { UnmappableRow } from './plan-writes.ts';
import type { StreamMetadata } from './stream-metadata.ts';

/** With more rejected rows, the schema is probably wrong, so the stream stops. */
const MAX_REFUSED_ROWS = 100;
const PREFIX = 'refused/';

export async function readRefused(
  metadata: StreamMetadata,
  signal: AbortSignal,
): Promise<readonly RejectedRow[]> {
  const found = await metadata.list<UnmappableRow>(PREFIX, signal);
  return found
    .flatMap(({ timeMs, value }) => (value === undefined ? [] : [{ sinceMs: timeMs, ...value }]))
    .sort((one, other) => one.sinceMs - other.sinceMs);
}

export function removeRefused(metadata: StreamMetadata, row: RowKey): Write {
  return metadata.remove(entryNameOf(rowName(row)));
}

function entryNameOf(name: string): string {
  return PREFIX + hashText(name);
}

export class RefusedRows {
  readonly #metadata: StreamMetadata;
  #rows: ReadonlyMap<string, UnmappableRow>;

  constructor(metadata: StreamMetadata, rows: readonly UnmappableRow[]) {
    this.#metadata = metadata;
    this.#rows = new Map(rows.map((row) => [rowName(row), row]));
  }

  get count(): number {
    return this.#rows.size;
  }

  /**
   * Forgets the rows that have changed, and adds those that are refused. Returns the writes that
   * store this.
   */
  update(changes: readonly Change[], refused: readonly UnmappableRow[]): readonly Write[] {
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
      ...gone.map((name) => this.#metadata.remove(entryNameOf(name))),
      ...added.map(([name, row]) => this.#metadata.write(entryNameOf(name), row)),
    ];
  }
}
