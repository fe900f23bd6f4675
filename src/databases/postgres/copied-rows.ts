// Rows in the text format of PostgreSQL's COPY, which is the fastest way into an empty table. Each
// row is a line; its values have tabs between them.
import type { ColumnValue } from '../../contracts/index.ts';
import type { CopiedRows, PackedRows } from '../shared/packed-rows.ts';
import { baseTypeOf, type TargetTable } from '../sink/schema.ts';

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

/** Types for which `copy` has another spelling than a cast to text, by which changes travel. */
const RESPELLED: readonly (readonly [RegExp, (value: string) => string])[] = [
  [/^boolean$/, (value) => String(value === 't')],
  [/^(character\(\d+\)|bpchar)$/, (value) => value.replace(/(?<! ) +$/, '')],
  [
    /^inet$/,
    (value) => (value.includes('/') ? value : `${value}/${value.includes(':') ? 128 : 32}`),
  ],
];

/** Whether a column of another type would get another value from `copy` than from a change. */
export function isRespelled(type: string): boolean {
  return RESPELLED.some(([pattern]) => pattern.test(type));
}

/** As `toPackedRows`, with every value spelled as it is in a change. */
export function packCopied({ from }: TargetTable, copied: CopiedRows): PackedRows {
  const packed = toPackedRows(copied);
  const types = new Map(from.columns.map((column) => [column.name, baseTypeOf(column)]));
  const columns = packed.columns.map((values, at) => {
    const type = types.get(packed.names[at] ?? '') ?? '';
    const respell = RESPELLED.find(([pattern]) => pattern.test(type))?.[1];
    if (respell === undefined || values === null || typeof values === 'string') return values;
    return values.map((value) => (value === null ? null : respell(value)));
  });
  return { ...packed, columns };
}
