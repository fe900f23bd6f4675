// Pages of a table of MariaDB, in the order of its keys.
import type { ColumnValue } from '../../contracts/index.ts';
import { list } from '../shared/sql-text.ts';
import { fromText, type MysqlColumn, quoteMysqlName } from './mysql-catalog.ts';

/**
 * The condition for rows after a key. With `(a, b) > (?, ?)`, the server would not use the index.
 * `boundsOf` returns its parameters.
 */
export function isAfter(key: readonly MysqlColumn[]): string {
  const compare = (column: MysqlColumn, operator: string) =>
    `t.${quoteMysqlName(column.name)} ${operator} ${fromText(column, '?')}`;
  const parts = key.map((column, at) => {
    const same = key.slice(0, at).map((before) => `${compare(before, '=')} and `);
    return `(${same.join('')}${compare(column, '>')})`;
  });
  return `(${list(parts, (part) => part, ' or ')})`;
}

/** For each column, the values up to that one. */
export function boundsOf(values: readonly ColumnValue[]): readonly ColumnValue[] {
  return values.flatMap((_, at) => values.slice(0, at + 1));
}
