// Turns the changes of a batch into steps: the rows that one statement writes to one table.
import type { Change, Row } from '../../contracts/index.ts';

/** What a plan needs to know of a table. */
export interface KeyedTable {
  readonly name: string;
  readonly key: readonly { readonly source: string }[];
}

/** Rows that one statement writes. */
export interface Step<Table extends KeyedTable> {
  readonly table: Table;
  readonly type: Change['type'] | 'replace';
  /** By the columns of the source; for `delete`, only those of the key. */
  readonly rows: readonly Row[];
}

/** The last change of each row counts. Children are deleted first, and parents written first. */
export function planSteps<Table extends KeyedTable>(
  tables: readonly Table[],
  changes: readonly Change[],
): readonly Step<Table>[] {
  const puts: Step<Table>[] = [];
  const deletes: Step<Table>[] = [];
  for (const table of tables) {
    const last = new Map<string, Change>();
    let isTruncated = false;
    for (const change of changes) {
      if (change.table !== table.name) continue;
      if (change.type === 'truncate') {
        isTruncated = true;
        last.clear();
      } else {
        last.set(keyText(table, change.key), change);
      }
    }
    const all = [...last.values()];
    const put = all.flatMap((change) => (change.type === 'put' ? [change.row] : []));
    const gone = all.flatMap((change) => (change.type === 'delete' ? [change.key] : []));
    if (put.length > 0) puts.push({ table, type: 'put', rows: put });
    if (gone.length > 0) deletes.unshift({ table, type: 'delete', rows: gone });
    if (isTruncated) deletes.unshift({ table, type: 'truncate', rows: [] });
  }
  return [...deletes, ...puts];
}

export function keyText({ key }: KeyedTable, row: Row): string {
  return JSON.stringify(key.map(({ source }) => row[source] ?? null));
}
