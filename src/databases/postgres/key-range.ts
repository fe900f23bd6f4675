// Selects the rows `t` of a page by their keys, in a source or a target.
import type { ColumnValue } from '../../contracts/index.ts';
import type { KeyTuple } from '../shared/key-spellings.ts';
import { list, quoteName } from '../shared/sql-text.ts';
import type { CatalogColumn } from './catalog.ts';

type KeyColumns = readonly Pick<CatalogColumn, 'name' | 'type'>[];

export interface RangeCondition {
  readonly text: string;
  readonly values: readonly ColumnValue[];
}

/** Without the t, `order by` would mean the column of the result, and sort numbers as texts. */
export function keyOrder(key: KeyColumns, direction: 'asc' | 'desc' = 'asc'): string {
  return `order by ${list(key, ({ name }) => `t.${quoteName(name)} ${direction}`)}`;
}

/**
 * The keys after `after`, up to and including `until`. An undefined end is open. `parameter` writes
 * the text expression for the value with an index.
 */
export function keyRange(
  key: KeyColumns,
  after: KeyTuple | undefined,
  until: KeyTuple | undefined,
  parameter: (at: number) => string = (at) => `$${at + 1}::text`,
): RangeCondition {
  const names = list(key, ({ name }) => `t.${quoteName(name)}`);
  const operators = [...(after ? ['>'] : []), ...(until ? ['<='] : [])];
  const conditions = operators.map((operator, bound) => {
    const values = list(key, ({ type }, at) => `${parameter(bound * key.length + at)}::${type}`);
    return `(${names}) ${operator} (${values})`;
  });
  return { text: conditions.join(' and ') || 'true', values: [...(after ?? []), ...(until ?? [])] };
}
