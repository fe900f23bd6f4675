// One spelling for each value, whichever database has written it. It forgives the format, such as
// zeros after the point or the order of fields in JSON, but never a digit or a character.
import type { Family } from './column-types.ts';
import type { Value } from './sql.ts';

const NUMBER = /^([+-]?)(\d*)\.?(\d*)(?:e([+-]?\d+))?$/i;
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;

export function canonical(family: Family, value: Value): Value {
  if (value === null) return null;
  switch (family) {
    case 'number':
      return decimal(value);
    case 'float':
      return float(value, Math.fround);
    case 'double':
      return float(value, Number);
    case 'boolean':
      return value.replace(/^t(rue)?$/, '1').replace(/^f(alse)?$/, '0');
    case 'padded':
      return value.replace(/ +$/, '');
    case 'time':
      return value
        .replace(/(\d)T(\d)/, '$1 $2')
        .replace(/(\+00(:00)?|Z)( BC)?$/, '$3')
        .replace(/(\.\d*?)0+$/, '$1')
        .replace(/\.$/, '');
    case 'json':
      return json(value);
    default:
      return value;
  }
}

/** The significant digits and an exponent. */
function decimal(text: string): string {
  const [, sign, whole = '', fraction = '', exponent = '0'] = NUMBER.exec(text) ?? [];
  if (whole + fraction === '') return text;
  const digits = (whole + fraction).replace(/^0+/, '');
  const kept = digits.replace(/0+$/, '');
  const power = Number(exponent) - fraction.length + digits.length - kept.length;
  return kept === '' ? '0' : `${sign === '-' ? '-' : ''}${kept}e${power}`;
}

function float(text: string, round: (value: number) => number): string {
  const value = Number(text);
  return Number.isNaN(value) || text.trim() === '' ? text : String(round(value));
}

function json(text: string): string {
  // Numbers become marked strings, because JSON.parse would round them.
  const marked = text.replace(JSON_TOKEN, (token) =>
    token.startsWith('"') ? `"s${token.slice(1)}` : `"n${decimal(token)}"`,
  );
  const sorted = (_: string, value: unknown) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1)))
      : value;
  try {
    return JSON.stringify(JSON.parse(marked), sorted);
  } catch {
    return `no JSON: ${text}`;
  }
}
