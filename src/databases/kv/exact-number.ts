// Finds numbers that JavaScript would round. JSON has no limit for the digits of a number, and
// `JSON.parse` does not tell when it drops some.
import { decimalOf } from '../shared/decimal.ts';

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
/** Up to 15 digits without an exponent are never rounded. */
const MAY_BE_ROUNDED = /[\d.]{16}|\d[eE]/;

/** As JSON writes a number: without spaces, a plus or a point at its start. */
const PLAIN = /^-?\d\S*$/;

/** Whether a JavaScript number has the same value, and is written as the same number again. */
export function isExactNumber(text: string): boolean {
  const number = Number(text);
  const value = PLAIN.test(text) ? decimalOf(text) : undefined;
  return value !== undefined && value === decimalOf(String(number)) && !Object.is(number, -0);
}

/** The first number in a JSON text that JavaScript would round. */
export function findRoundedNumber(json: string): string | undefined {
  if (!MAY_BE_ROUNDED.test(json)) return undefined;
  for (const [token] of json.matchAll(STRING_OR_NUMBER)) {
    const isNumber = !token.startsWith('"');
    if (isNumber && decimalOf(token) !== decimalOf(String(Number(token)))) return token;
  }
  return undefined;
}
