// Turns the changes of a batch into steps: the rows that one statement writes to one table.
import type { Change, Row } from '../../contracts/index.ts';

/** The parts of a table that a plan needs. */
export interface KeyedTable {
  readonly name: string;
  readonly key: readonly { readonly source: string }[];
  /** See `TargetTable`. */
  readonly sourceKey?: KeyedTable['key'];
  readonly constants?: Row | undefined;
}

/** Rows that one statement writes. */
export interface WriteStep<Table extends KeyedTable> {
  readonly table: Table;
  /** `insert` leaves existing rows alone, and `update` ignores missing ones. */
  readonly type: Change['type'] | 'insert' | 'update';
  /** By the columns of the source; for `delete`, only those of the key. */
  readonly rows: readonly Row[];
}

/**
 * The last change of each row counts. Children are deleted first, and parents written first.
 * Changes to other tables are ignored.
 */
export function planSteps<Table extends KeyedTable>(
  tables: readonly Table[],
  changes: readonly Change[],
): readonly WriteStep<Table>[] {
  const plans = new Map(
    tables.map((table) => [table.name, { table, last: new Map<string, Change>() }]),
  );
  const truncated = new Set<Table>();
  for (const change of changes) {
    const plan = plans.get(change.table);
    if (plan === undefined) continue;
    if (change.type === 'truncate') {
      truncated.add(plan.table);
      plan.last.clear();
    } else {
      plan.last.set(keyText(plan.table, change.key), change);
    }
  }
  const puts: WriteStep<Table>[] = [];
  const deletes: WriteStep<Table>[] = [];
  for (const { last, table } of plans.values()) {
    const all = [...last.values()];
    const put = all.flatMap((change) => (change.type === 'put' ? [change.row] : []));
    const gone = all.flatMap((change) => (change.type === 'delete' ? [change.key] : []));
    if (put.length > 0) puts.push({ table, type: 'put', rows: withConstants(table, put) });
    if (gone.length > 0)
      deletes.unshift({ table, type: 'delete', rows: withConstants(table, gone) });
    if (truncated.has(table)) deletes.unshift({ table, type: 'truncate', rows: [] });
  }
  return [...deletes, ...puts];
}

export function withConstants({ constants }: KeyedTable, rows: readonly Row[]): readonly Row[] {
  return constants === undefined ? rows : rows.map((row) => ({ ...row, ...constants }));
}

export function keyText({ key, sourceKey = key }: KeyedTable, row: Row): string {
  return JSON.stringify(sourceKey.map(({ source }) => row[source] ?? null));
}
