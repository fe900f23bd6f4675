// Reads keys and refused rows as the sinks store them.
import type { ColumnValue, RejectedRow, Row } from '../../contracts/index.ts';
import type { KeyedTable } from './steps.ts';

/** `values` are in the order of the columns of the key. */
export function keyRow({ key, sourceKey = key }: KeyedTable, values: readonly ColumnValue[]): Row {
  return Object.fromEntries(sourceKey.map(({ source }, at) => [source, values[at] ?? null]));
}

/**
 * `rows` have the table, the key as `keyText` writes it, the code, the message, and the time in ms.
 * Rows of tables that are no longer replicated are left out.
 */
export function rejectedRows(
  tables: readonly KeyedTable[],
  rows: readonly (readonly ColumnValue[])[],
): readonly RejectedRow[] {
  return rows.flatMap(([name, key, code, message, since]) => {
    const table = tables.find((each) => each.name === name);
    if (table === undefined) return [];
    return [
      {
        table: table.name,
        key: keyRow(table, JSON.parse(String(key))),
        code: String(code),
        message: String(message),
        sinceMs: Math.round(Number(since)),
      },
    ];
  });
}
