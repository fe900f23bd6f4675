// The option `where` of a table, as a condition in SQL.
import type { RowFilter } from './table-options.ts';

export interface FilterDialect {
  quoteName(name: string): string;
  /** A constant that is compared with the column. No value may end it and continue as SQL. */
  constant(value: string | number | bigint | boolean, column: string): string;
}

/** The condition is in parentheses, and names columns without their table. */
export function filterCondition(
  where: RowFilter | undefined,
  dialect: FilterDialect,
): string | undefined {
  if (where === undefined) return undefined;
  // The line break ends a comment.
  if (typeof where === 'string') return `(${where}\n)`;
  const parts = Object.keys(where)
    .sort()
    .map((column) => {
      const value = where[column] ?? null;
      const test = value === null ? 'is null' : `= ${dialect.constant(value, column)}`;
      return `${dialect.quoteName(column)} ${test}`;
    });
  return `(${parts.join(' and ')})`;
}

/** The columns that an object of values names. */
export function filterColumns(where: RowFilter | undefined): readonly string[] {
  return typeof where === 'object' ? Object.keys(where) : [];
}
