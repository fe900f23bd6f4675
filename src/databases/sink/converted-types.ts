// A new column has to hold what its converter returns, which may be another type than the source's.
import type { ConverterName } from '../shared/named-converters.ts';
import {
  baseTypeOf,
  type DialectName,
  mayBeNull,
  type SourceColumn,
  type SourceTable,
} from './schema.ts';

const INSTANT = 'timestamp with time zone';
const RESULTS: Readonly<Record<ConverterName, string | undefined>> = {
  unixMs: INSTANT,
  unixSeconds: INSTANT,
  microseconds: 'interval',
  milliseconds: 'interval',
  seconds: 'interval',
  utf8Text: 'text',
  utf8Bytes: 'bytea',
  uuid: 'uuid',
  swappedUuid: 'uuid',
  asIs: undefined,
};

function resultOf(column: SourceColumn, target: DialectName): string | undefined {
  const { converter, isKey } = column;
  const type = baseTypeOf(column);
  if (typeof converter === 'object' && type.startsWith('timestamp')) {
    // Here a `timestamp` of MariaDB or MySQL is a local time too; see `time-meanings.ts`.
    if (column.dialect === 'mysql' && target === 'postgres') return INSTANT;
    return /^timestamptz| with time zone/.test(type) ? 'timestamp' : INSTANT;
  }
  if (typeof converter !== 'string') return undefined;
  const result = RESULTS[converter];
  // These converters keep text as it is. Only PostgreSQL converts a key.
  if (result === 'uuid' && (type !== 'bytea' || (isKey && target !== 'postgres'))) return undefined;
  return result;
}

/** The column as a proposal for the target sees it. */
export function convertedColumn(column: SourceColumn, target: DialectName): SourceColumn {
  const type = resultOf(column, target);
  if (type === undefined) return column;
  return { ...column, type, isNullable: mayBeNull(column), dialect: undefined, native: undefined };
}

export function convertedTable(table: SourceTable, target: DialectName): SourceTable {
  const columns = table.columns.map((column) => convertedColumn(column, target));
  const key = table.key.flatMap(({ name }) => columns.filter((column) => column.name === name));
  return { ...table, columns, key };
}
