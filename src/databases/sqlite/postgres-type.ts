// The type with which another database keeps every value that a column of SQLite usually has.
//
// SQLite accepts any words as a type, and gives an unknown one the affinity for numbers. Columns
// declared as `uuid`, `json` or `string` hold text anyway, so only known names become numbers.
import type { SqliteColumn } from './sqlite-catalog.ts';

/** The first match counts. `point` and `interval` contain `int`, but are no integers. */
const TYPES: readonly (readonly [RegExp, string])[] = [
  [/blob/i, 'bytea'],
  [/bool/i, 'boolean'],
  [/(?<!po)int(?!erval)/i, 'bigint'],
  [/char|clob|text/i, 'text'],
  [/binary|bytea/i, 'bytea'],
  [/real|floa|doub/i, 'double precision'],
  [/\b(num(eric|ber)?|dec(imal)?|fixed|\w*money|\w*serial\d?|(un)?signed)\b/i, 'numeric'],
  [/^(long|short|byte|bit|year)\s*(\(\s*\d+\s*\))?$/i, 'numeric'],
];

/** In PostgreSQL's words. Dates may have any form, so they are text. */
export function postgresType({ type }: Pick<SqliteColumn, 'type'>): string {
  return TYPES.find(([pattern]) => pattern.test(type))?.[1] ?? 'text';
}
