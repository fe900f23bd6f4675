// Finds the numbers in JSON that JavaScript would write with other digits. It would round a 64-bit
// ID that another language has written, and would turn 1.10 into 1.1.
import { clip } from './clip.ts';
import { isExactNumber } from './decimal.ts';

/** Most JSON has no such number, which this search finds out faster than a scan. */
const MAY_DIFFER = /(?:^|[:,[])\s*(?:-0|-?\d{16}|-?\d{1,15}[.eE])/;
const QUOTE_OR_NUMBER = /"|-?\d[\d.eE+-]*/g;
const LONG_INTEGER = /^-?\d{16,}$/;
/** Every number with at most 15 digits and a short exponent keeps its value. */
const MAY_BE_INEXACT = /\d{16}|\d[eE][+-]?\d{3}/;
const MAX_SHOWN = 200;

/** Like `JSON.parse`, but an integer that would lose digits becomes a bigint. */
export function parseWithBigInts(text: string): unknown {
  const parsed: unknown = JSON.parse(text);
  if (!/\d{16}/.test(text)) return parsed;
  return replaceRespelt(parsed, text, (digits) =>
    LONG_INTEGER.test(digits) ? BigInt(digits) : Number(digits),
  );
}

/** True if `parseWithBigInts` reads some number in this JSON with other digits. */
export function losesDigits(text: string): boolean {
  return findRoundedNumber(text, (digits) => LONG_INTEGER.test(digits)) !== undefined;
}

/** Replaces each such number in `parsed`, which is `JSON.parse(text)`. */
export function replaceRespelt(
  parsed: unknown,
  text: string,
  convert: (digits: string) => unknown,
): unknown {
  let [quoted, done] = ['', 0];
  for (const { 0: token, index } of respeltIn(text)) {
    quoted += `${text.slice(done, index)}"${token}"`;
    done = index + token.length;
  }
  // The two values differ only in the numbers that the second has as strings.
  const replace = (value: unknown, other: unknown): unknown => {
    if (typeof value === 'number' && typeof other === 'string') return convert(other);
    if (typeof value !== 'object' || value === null) return value;
    const parts = value as Record<string, unknown>;
    for (const name of Object.keys(parts)) {
      parts[name] = replace(parts[name], (other as typeof parts)[name]);
    }
    return value;
  };
  return done === 0 ? parsed : replace(parsed, JSON.parse(quoted + text.slice(done)));
}

/** Returns the first number in valid JSON that JavaScript would round, as `isKept` judges that. */
export function findRoundedNumber(
  json: string,
  isKept: (digits: string) => boolean = isExactNumber,
): string | undefined {
  for (const [token] of respeltIn(json)) if (!isKept(token)) return token;
  return undefined;
}

/** Returns the first number in valid JSON that `JSON.parse` would change, beyond a fraction. */
export function findInexactNumber(json: string): string | undefined {
  if (!MAY_BE_INEXACT.test(json)) return undefined;
  const found = findRoundedNumber(json, (digits) => {
    const value = Number(digits);
    if (!Number.isFinite(value)) return false;
    if (value === 0) return isExactNumber(digits);
    return /[.eE]/.test(digits) || BigInt(digits) === BigInt(value);
  });
  return found && clip(found, MAX_SHOWN);
}

function* respeltIn(text: string): Generator<RegExpExecArray> {
  if (!MAY_DIFFER.test(text)) return;
  const tokens = new RegExp(QUOTE_OR_NUMBER);
  for (let found = tokens.exec(text); found !== null; found = tokens.exec(text)) {
    const [token] = found;
    if (token === '"') tokens.lastIndex = endOfString(text, tokens.lastIndex);
    else if (String(Number(token)) !== token) yield found;
  }
}

function endOfString(text: string, from: number): number {
  let at = from;
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at + 1;
}
