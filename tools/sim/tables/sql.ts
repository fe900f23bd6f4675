// Names and values as they are written in each dialect.
import { typeOf } from './column-types.ts';
import { type Column, dialectOf, type Kind } from './plan.ts';

export type Value = string | null;

export function quote(kind: Kind, { name }: { readonly name: string }): string {
  const mark = dialectOf(kind) === 'mysql' ? '`' : '"';
  return mark + name.replaceAll(mark, mark + mark) + mark;
}

export function quoteAll(kind: Kind, columns: readonly Column[]): string {
  return columns.map((column) => quote(kind, column)).join(', ');
}

export function literal(kind: Kind, column: Column, value: Value): string {
  if (value === null) return 'null';
  const quoted = () => `'${value.replaceAll("'", "''")}'`;
  if (kind === 'postgres') return quoted();
  const { family } = typeOf(column);
  if (kind !== 'sqlite' && column.type.startsWith('large')) {
    // As a literal, it would not fit into a packet.
    const isBytes = family === 'bytes';
    const unit = literal(
      kind,
      { ...column, type: isBytes ? 'blob' : 'text' },
      value.slice(0, isBytes ? 4 : 1),
    );
    return `repeat(${unit}, ${isBytes ? value.length / 2 - 1 : value.length})`;
  }
  if (family === 'bytes') return `x'${value.slice(2)}'`;
  if (['number', 'float', 'double', 'boolean'].includes(family)) {
    if (/^-?[\d.]+(e[+-]?\d+)?$/.test(value)) return value;
    if (value === 'Infinity') return '9e999';
  }
  if (kind === 'sqlite') return quoted().replaceAll('\0', "' || char(0) || '");
  return quoted().replaceAll('\\', '\\\\').replaceAll('\0', '\\0');
}

/**
 * The columns of a `select` that returns every digit: MariaDB and MySQL shorten a `float`. They get
 * plain names, because drivers use them as the keys of objects.
 */
export function selectList(kind: Kind, columns: readonly Column[]): string {
  const isShortened = (column: Column) =>
    dialectOf(kind) === 'mysql' && typeOf(column).family === 'float';
  const select = (column: Column) =>
    kind === 'postgres' && column.type === 'bytes of text'
      ? `convert_to(${quote(kind, column)}, 'UTF8')`
      : quote(kind, column) + (isShortened(column) ? ' + 0e0' : '');
  return columns.map((column, at) => `${select(column)} as v${at}`).join(', ');
}

/** The condition that finds a row by the values of some columns. */
export function matching(kind: Kind, columns: readonly Column[], values: readonly Value[]): string {
  return assignments(kind, columns, values).join(' and ');
}

export function assignments(
  kind: Kind,
  columns: readonly Column[],
  values: readonly Value[],
): readonly string[] {
  return columns.map(
    (column, at) => `${quote(kind, column)} = ${literal(kind, column, values[at] ?? null)}`,
  );
}
