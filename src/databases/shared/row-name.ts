// Helpers for the keys of rows from several tables.
import type { Row, RowKey } from '../../contracts/index.ts';

/** Names a row among those of all tables. */
export function rowName({ key, table }: RowKey): string {
  const columns = Object.entries(key).sort(([one], [other]) => (one < other ? -1 : 1));
  return JSON.stringify([table, columns]);
}

export function keysIn(table: string, keys: readonly RowKey[]): readonly Row[] {
  return keys.filter((each) => each.table === table).map(({ key }) => key);
}
