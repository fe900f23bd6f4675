// Numbers that a database writes in a form which only its own type reads correctly.
import { baseTypeOf, type SourceColumn } from './schema.ts';

/** Returns a function that turns the values of a column into decimal numbers, if they need it. */
export function plainNumbers(column: SourceColumn): ((text: string) => string) | undefined {
  const type = column.dialect === 'postgres' ? baseTypeOf(column) : '';
  if (type === 'money') return (text) => text.replace(/[$,]/g, '');
  if (!/^bit( varying)?(\(\d+\))?$/.test(type)) return undefined;
  return (text) => (/^[01]+$/.test(text) ? String(BigInt(`0b${text}`)) : text);
}

/** Writes a decimal number as a string of at least `length` bits. */
export function toBits(text: string, length: number): string {
  return /^\d+$/.test(text) ? BigInt(text).toString(2).padStart(length, '0') : text;
}

/** The opposite of `plainNumbers`, for keys. The source reads money as a plain number. */
export function toSourceNumber(column: SourceColumn, text: string): string {
  const length = column.dialect === 'postgres' && /^bit\((\d+)\)$/.exec(baseTypeOf(column))?.[1];
  return length ? toBits(text, Number(length)) : text;
}
