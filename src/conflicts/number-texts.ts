// Keeps the text of the numbers in JSON through a merge.
import { decimalOf } from '../lib/decimal.ts';
import { replaceRespelt } from '../lib/json-numbers.ts';

/** A number that JavaScript would write in another way. */
export class NumberText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Puts a `NumberText` wherever one is needed into `parsed`, which is `JSON.parse(text)`. */
export function withNumberTexts(parsed: unknown, text: string): unknown {
  return replaceRespelt(parsed, text, (digits) => new NumberText(digits));
}

/** True if both are numbers with the same exact value, as 1.10 and 1.1 are. */
export function isSameNumber(a: unknown, b: unknown): boolean {
  const [x, y] = [a, b].map((each) => {
    return each instanceof NumberText ? each.text : typeof each === 'number' ? String(each) : '';
  }) as [string, string];
  return x !== '' && y !== '' && (x === y || decimalOf(x) === decimalOf(y));
}

/** All `NumberText`s in a value. @internal */
export function numberTextsIn(value: unknown, found: NumberText[] = []): readonly NumberText[] {
  if (value instanceof NumberText) found.push(value);
  else if (typeof value === 'object' && value !== null) {
    for (const part of Object.values(value)) numberTextsIn(part, found);
  }
  return found;
}

/** Like `canonicalJson`, for a parsed value that may have `NumberText`s. @internal */
export function exactJson(value: unknown): string {
  if (value instanceof NumberText) return value.text;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(exactJson).join()}]`;
  const fields = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${fields.map(([name, part]) => `${JSON.stringify(name)}:${exactJson(part)}`).join()}}`;
}
