// Names a row among those of all tables.
import type { RowKey } from '../../contracts/index.ts';

export function rowName({ key, table }: RowKey): string {
  const columns = Object.entries(key).sort(([one], [other]) => (one < other ? -1 : 1));
  return JSON.stringify([table, columns]);
}
