// Rows in the text format of PostgreSQL's COPY, which is the fastest way into an empty table. Each
// row is a line; its values have tabs between them.
import type { ColumnValue } from '../../../contracts/index.ts';
import type { CopiedRows, PackedRows } from '../../shared/packed-rows.ts';

const ESCAPED: Readonly<Record<string, string>> = {
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/** Splits a line, without the line break at its end. */
export function parseLine(line: string): readonly ColumnValue[] {
  return line.split('\t').map((value) => {
    if (!value.includes('\\')) return value;
    return value === '\\N' ? null : value.replace(/\\(.)/gs, (_, of) => ESCAPED[of] ?? of);
  });
}

/** For a table that has some of the rows already. */
export function toPackedRows({ count, lines, names, table }: CopiedRows): PackedRows {
  const columns: ColumnValue[][] = names.map(() => []);
  for (const line of Buffer.from(lines.buffer, lines.byteOffset, lines.byteLength - 1)
    .toString()
    .split('\n')) {
    for (const [at, value] of parseLine(line).entries()) columns[at]?.push(value);
  }
  return { type: 'put', table, count, names, columns };
}
