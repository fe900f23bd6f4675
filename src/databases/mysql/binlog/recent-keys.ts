// A cascade changes the key of a child whose primary key contains its foreign key. The log has no
// such key, and the old snapshot only has the one from before it began. After a second cascade,
// nothing else knows the key in between, under which the target may have been given the row.
import type { Change, Row } from '../../../contracts/index.ts';
import type { SqlConnection } from '../../shared/sql-database.ts';
import type { UnreadableRows } from '../../shared/unreadable-rows.ts';
import { readRecorded } from '../mysql-row-reader.ts';
import type { MysqlTable } from '../mysql-source-table.ts';
import { addKey, type LoggedKeys } from './log-cascades.ts';

/** No more keys of a table are kept in memory. A cascade then copies the table. */
const MAX_KEYS = 200_000;

/** The keys that a cascade can change, of the rows that were read since the old snapshot began. */
export class RecentKeys {
  readonly #unreadable: UnreadableRows;
  /** By the name that the host gave to the table. */
  readonly #keys: LoggedKeys = new Map();

  constructor(unreadable: UnreadableRows) {
    this.#unreadable = unreadable;
  }

  add(tables: readonly MysqlTable[], changes: readonly Change[]): void {
    for (const table of tables.filter(isRekeyedByCascade)) {
      const { name } = table.shape;
      for (const change of changes) {
        if (change.type !== 'put' || change.table !== name) continue;
        if ((this.#keys.get(name)?.size ?? 0) > MAX_KEYS) break;
        addKey(this.#keys, name, loggedKey(table, change.key));
      }
    }
  }

  clear(): void {
    this.#keys.clear();
  }

  /** The keys of these tables that the transaction of `connection` no longer sees. */
  async findGone(connection: SqlConnection, tables: readonly MysqlTable[]): Promise<LoggedKeys> {
    const gone: LoggedKeys = new Map();
    for (const table of tables) {
      const keys = [...(this.#keys.get(table.shape.name) ?? [])];
      if (keys.length > MAX_KEYS) throw new Error(`over ${MAX_KEYS} rows have just been read`);
      const reading = { connection, table, unreadable: this.#unreadable, isMissing: true };
      for (const change of await readRecorded(reading, keys)) {
        if (change.type === 'delete') addKey(gone, table.name, loggedKey(table, change.key));
      }
    }
    return gone;
  }
}

function loggedKey({ key }: MysqlTable, row: Row): string {
  return JSON.stringify(key.map(({ name }) => row[name]));
}

function isRekeyedByCascade({ cascades, key, name }: MysqlTable): boolean {
  const isInKey = (column: string) =>
    key.some((each) => each.name.toLowerCase() === column.toLowerCase());
  return cascades.some(
    ({ child, columns, isUpdated }) => child.name === name && isUpdated && columns.some(isInKey),
  );
}
