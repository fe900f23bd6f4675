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

/** The number of bytes in a `bit` of MariaDB or MySQL, which travels as a decimal number. */
function bitBytesOf({ dialect, isTyped, native }: SourceColumn): number | undefined {
  const bits = dialect === 'mysql' && isTyped && /^bit\((\d+)\)/.exec(native?.type ?? '')?.[1];
  return bits ? Math.ceil(Number(bits) / 8) : undefined;
}

/** Returns a function that turns such a number into its bytes, if the column is a `bit`. */
export function bitsAsBytes(column: SourceColumn): ((text: string) => string) | undefined {
  const bytes = bitBytesOf(column);
  if (bytes === undefined) return undefined;
  const hexOf = (text: string) => BigInt(text).toString(16);
  return (text) => (/^\d+$/.test(text) ? `\\x${hexOf(text).padStart(2 * bytes, '0')}` : text);
}

/** The opposite, for keys. Bytes of another length are no value of the column, and stay. */
export function bytesAsBits(column: SourceColumn, text: string): string | undefined {
  const bytes = bitBytesOf(column);
  if (bytes === undefined) return undefined;
  return text.length === 2 + 2 * bytes ? String(BigInt(`0x${text.slice(2)}`)) : text;
}
