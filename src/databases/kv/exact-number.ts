// Finds numbers that JavaScript would round. JSON allows any number of digits, and `JSON.parse`
// drops the excess silently.
import { decimalOf } from '../shared/decimal.ts';

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
/** Up to 15 digits without an exponent are never rounded. */
const MAY_BE_ROUNDED = /[\d.]{16}|\d[eE]/;

/** A number as JSON writes it: no spaces, and no leading plus or point. */
const PLAIN = /^-?\d\S*$/;

/** Whether the number survives a round trip through a JavaScript number. */
export function isExactNumber(text: string): boolean {
  const number = Number(text);
  const value = PLAIN.test(text) ? decimalOf(text) : undefined;
  return value !== undefined && value === decimalOf(String(number)) && !Object.is(number, -0);
}

/** Returns the first number in a JSON document that JavaScript would round. */
export function findRoundedNumber(json: string): string | undefined {
  if (!MAY_BE_ROUNDED.test(json)) return undefined;
  for (const [token] of json.matchAll(STRING_OR_NUMBER)) {
    const isNumber = !token.startsWith('"');
    if (isNumber && decimalOf(token) !== decimalOf(String(Number(token)))) return token;
  }
  return undefined;
}
