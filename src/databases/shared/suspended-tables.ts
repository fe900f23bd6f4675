// Sets aside the tables that a source cannot follow, so that they do not hold up the others.
import type { DescribeOptions, SuspendedTable } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { TableMapping } from './table-options.ts';

export interface DescribedTables<Table> {
  readonly tables: readonly Table[];
  readonly suspended: readonly SuspendedTable[];
}

/** Throws `error` again, unless it concerns one table and the caller can do without that table. */
export function suspend(
  table: string,
  error: unknown,
  { isPartial = false }: DescribeOptions,
): SuspendedTable {
  if (!isPartial || !(error instanceof CoxswainError) || error.code !== 'ERR_SCHEMA') throw error;
  return { table, reason: error.message };
}

export async function describeEach<Table>(
  mappings: readonly TableMapping[],
  options: DescribeOptions,
  read: (mapping: TableMapping) => Promise<Table>,
): Promise<DescribedTables<Table>> {
  const tables: Table[] = [];
  const suspended: SuspendedTable[] = [];
  for (const mapping of mappings) {
    try {
      tables.push(await read(mapping));
    } catch (error) {
      suspended.push(suspend(mapping.name, error, options));
    }
  }
  return { tables, suspended };
}
