// The second release let a column with fewer digits round numbers and times, and promised so. A
// stream that it has begun keeps doing that, with a warning. Newer streams reject such rows.
import { plainDecimal } from '../shared/decimal.ts';
import { baseTypeOf, type DialectName, type SourceColumn } from './schema.ts';

/** The digits that a type keeps after the point; undefined if it is neither a number nor a time. */
function digitsOf(type: string, dialect: DialectName | undefined): number | undefined {
  const [, precision, scale] = /\((\d+)(?:, ?(\d+))?\)/.exec(type) ?? [];
  if (/^(numeric|decimal)/.test(type)) {
    return precision === undefined ? Number.POSITIVE_INFINITY : Number(scale ?? 0);
  }
  if (/^(real|float)/.test(type)) return Number(scale ?? 7);
  if (type.startsWith('double')) return Number(scale ?? 17);
  if (/^interval [a-z]/.test(type)) return 0;
  if (/^(time|datetime|interval)/.test(type))
    return Number(precision ?? (dialect === 'mysql' ? 0 : 6));
  if (/^(tiny|small|medium|big)?int/.test(type)) return 0;
  return { date: -1, money: 2 }[type];
}

/** Whether the declared types say that a column of the target rounds some values of the source. */
export function hasFewerDigits(from: SourceColumn, type: string, dialect: DialectName): boolean {
  const sourceType = from.dialect === 'mysql' ? (from.native?.type ?? '') : baseTypeOf(from);
  const given = digitsOf(sourceType, from.dialect);
  const kept = digitsOf(type, dialect);
  return given !== undefined && kept !== undefined && kept < given;
}

/** Rounds half away from zero, as SQL does. Returns any other text as it is. */
export function roundDecimal(text: string, scale: number): string {
  const [, sign, whole, fraction = ''] = /^(-?)(\d+)\.?(\d*)$/.exec(plainDecimal(text) ?? '') ?? [];
  if (whole === undefined || fraction.length <= scale) return text;
  const carry = fraction.charAt(scale) >= '5' ? 1n : 0n;
  return `${sign}${BigInt(whole + fraction.slice(0, scale)) + carry}e-${scale}`;
}
