// Keeps the text of the numbers in JSON through a merge. JavaScript would round a 64-bit ID that
// another language has written, and would turn 1.10 into 1.1.

/** A number that JavaScript would write in another way. */
export class NumberText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Most JSON has no such number, which this search finds out faster than a scan. */
const MAY_DIFFER = /(?:^|[:,[])\s*(?:-0|-?\d{16}|-?\d{1,15}[.eE])/;
const QUOTE_OR_NUMBER = /"|-?\d[\d.eE+-]*/g;
const NUMBER = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i;

/** Puts a `NumberText` wherever one is needed into `parsed`, which is `JSON.parse(text)`. */
export function withNumberTexts(parsed: unknown, text: string): unknown {
  const quoted = MAY_DIFFER.test(text) ? quoteNumbers(text) : text;
  return quoted === text ? parsed : replaceNumbers(parsed, JSON.parse(quoted));
}

/** True if both are numbers with the same exact value, as 1.10 and 1.1 are. */
export function isSameNumber(a: unknown, b: unknown): boolean {
  const [x, y] = [a, b].map((each) => {
    return each instanceof NumberText ? each.text : typeof each === 'number' ? String(each) : '';
  }) as [string, string];
  return x !== '' && y !== '' && (x === y || normalized(x) === normalized(y));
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

/** Turns each number that needs a `NumberText` into a string. */
function quoteNumbers(text: string): string {
  const tokens = new RegExp(QUOTE_OR_NUMBER);
  let [quoted, done] = ['', 0];
  for (let found = tokens.exec(text); found !== null; found = tokens.exec(text)) {
    const [token] = found;
    if (token === '"') tokens.lastIndex = endOfString(text, tokens.lastIndex);
    else if (String(Number(token)) !== token) {
      quoted += `${text.slice(done, found.index)}"${token}"`;
      done = tokens.lastIndex;
    }
  }
  return done === 0 ? text : quoted + text.slice(done);
}

function endOfString(text: string, from: number): number {
  let at = from;
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at + 1;
}

/** The two values differ only in the numbers that `quoted` has as strings. */
function replaceNumbers(parsed: unknown, quoted: unknown): unknown {
  if (typeof parsed === 'number' && typeof quoted === 'string') return new NumberText(quoted);
  if (typeof parsed !== 'object' || parsed === null) return parsed;
  const parts = parsed as Record<string, unknown>;
  for (const name of Object.keys(parts)) {
    parts[name] = replaceNumbers(parts[name], (quoted as typeof parts)[name]);
  }
  return parsed;
}

/** The sign, the digits without zeros at either end, and the exponent. */
function normalized(text: string): string {
  const [, sign, whole = '', fraction = '', exponent = '0'] = NUMBER.exec(text) ?? [];
  const digits = (whole + fraction).replace(/^0+/, '');
  let end = digits.length;
  while (digits[end - 1] === '0') end--;
  const scale = Number(exponent) - fraction.length + digits.length - end;
  return end === 0 ? '0' : `${sign}${digits.slice(0, end)}e${scale}`;
}
