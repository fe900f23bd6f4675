// Parts of SQL statements. Values are always parameters; only names are written into a statement.
import { createHash } from 'node:crypto';

/** The schema in which both databases keep what replication needs. */
export const SCHEMA = 'coxswain';

/**
 * PostgreSQL writes and reads some values according to these settings. They hold until the end of
 * the transaction. Without `row_security`, a policy would hide rows instead of reporting an error.
 */
const SETTINGS = [
  "set local datestyle = 'ISO, YMD'",
  "set local intervalstyle = 'postgres'",
  "set local timezone = 'UTC'",
  "set local lc_monetary = 'C'",
  "set local bytea_output = 'hex'",
  'set local extra_float_digits = 1',
  'set local row_security = off',
  // All rows are looked up by their keys, or read in the order of an index. The planner may prefer
  // to read or sort a whole table for each batch if the table has never been analyzed.
  'set local enable_seqscan = off',
  'set local enable_bitmapscan = off',
  'set local enable_hashjoin = off',
  'set local enable_mergejoin = off',
  'set local jit = off',
  // A process that is paused in the middle of a transaction must not block its successor.
  "set local idle_in_transaction_session_timeout = '30s'",
].join('; ');

export const BEGIN_READING: string = `begin isolation level repeatable read read only; ${SETTINGS}`;
export const BEGIN_WRITING: string = `begin; ${SETTINGS}`;

/** A source is often made read-only to stop its writers, which must not stop its stream. */
export const BEGIN_IN_SOURCE = 'begin read write';
export const BEGIN_WRITING_IN_SOURCE: string = `${BEGIN_IN_SOURCE}; ${SETTINGS}`;

export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

export function quoteText(text: string): string {
  const quoted = `'${text.replaceAll("'", "''")}'`;
  return text.includes('\\') ? ` E${quoted.replaceAll('\\', '\\\\')}` : quoted;
}

/** Returns `wanted`, with a number behind it if a column has that name in any case. */
export function unusedName(wanted: string, columns: readonly { readonly name: string }[]): string {
  const used = new Set(columns.map(({ name }) => name.toLowerCase()));
  let name = wanted;
  for (let number = 2; used.has(name); number++) name = `${wanted}_${number}`;
  return name;
}

/** Joins the text that `write` returns for each item and its position. */
export function list<T>(
  items: readonly T[],
  write: (item: T, at: number) => string,
  separator = ', ',
): string {
  return items.map(write).join(separator);
}

/**
 * One text array for each column, as a table `x` with the columns c0, c1 and so on, and `n`, the
 * number of the row from 1. `first` is the number of the first parameter.
 */
export function unnest(columns: number, first = 1): string {
  const all = Array.from({ length: columns }, (_, at) => at);
  const parameters = list(all, (at) => `$${first + at}::text[]`);
  return `unnest(${parameters}) with ordinality as x(${list(all, (at) => `c${at}`)}, n)`;
}

/** 16 hexadecimal digits. */
export function hashText(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}
