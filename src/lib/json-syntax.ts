// Checks the syntax of JSON. `JSON.parse` cannot do this job: it rounds long numbers, and browsers
// do not agree on whether its errors have a position.
import { clip } from './clip.ts';

export interface JsonFault {
  /** The index of the character at which the text stops being JSON. */
  readonly at: number;
  readonly message: string;
}

export interface JsonScan {
  /** The index after the value. */
  readonly end: number;
  readonly fault?: JsonFault | undefined;
  /** The first valid part that readers may not read as it was meant. */
  readonly doubt?: JsonFault | undefined;
  /** The first name, in its quotes, that occurs twice in one object. */
  readonly duplicate?: string | undefined;
}

const SPACE = /[ \t\r\n]*/y;
const LITERAL = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;
const MAX_QUOTED = 40;

/** Checks a whole text. */
export function checkJson(text: string): JsonScan {
  const scan = scanJson(text, 0);
  const at = endOf(SPACE, text, scan.end);
  if (scan.fault !== undefined || at === text.length) return scan;
  return { ...scan, fault: { at, message: 'Expected nothing after the value.' } };
}

/** Checks the one value that begins at an index. It does not recurse, so any depth is safe. */
export function scanJson(text: string, from: number): JsonScan {
  return new Scanner(text, from).scan();
}

/** The number of the line that has this index, from 1. */
export function lineAt(text: string, index: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at >= 0 && at < index; at = text.indexOf('\n', at + 1)) line++;
  return line;
}

/** Says where a text stops being JSON, and why. Undefined for JSON. */
export function explainJson(text: string): string | undefined {
  const { fault } = checkJson(text);
  if (fault === undefined) return undefined;
  const { at, message } = fault;
  const column = at - text.slice(0, at).lastIndexOf('\n');
  const isComment = /^\s*(\/[/*]|#)/.test(text.slice(at));
  const why = isComment ? 'JSON has no comments.' : message;
  return `line ${lineAt(text, at)}, column ${column}: ${why}`;
}

/** The index after a match of a sticky pattern, or `at` if it does not match. */
function endOf(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : at;
}

class Scanner {
  readonly #text: string;
  /** The field names of each open object, and undefined for each open array. */
  readonly #open: (Set<string> | undefined)[] = [];
  #at: number;
  #fault: JsonFault | undefined;
  #doubt: JsonFault | undefined;
  #duplicate: string | undefined;

  constructor(text: string, from: number) {
    this.#text = text;
    this.#at = from;
  }

  scan(): JsonScan {
    do {
      if (this.#value()) this.#afterValue();
      const names = this.#open.at(-1);
      if (names !== undefined && this.#fault === undefined) this.#name(names);
    } while (this.#open.length > 0 && this.#fault === undefined);
    return { end: this.#at, fault: this.#fault, doubt: this.#doubt, duplicate: this.#duplicate };
  }

  /** Returns false if it has only opened an object or an array. */
  #value(): boolean {
    const isObject = this.#take('{');
    if (isObject || this.#take('[')) {
      if (this.#take(isObject ? '}' : ']')) return true;
      this.#open.push(isObject ? new Set() : undefined);
      return false;
    }
    if (this.#take('"')) this.#string();
    else this.#literal();
    return true;
  }

  /** Goes past all closing brackets, and past the comma after them. */
  #afterValue(): void {
    while (this.#open.length > 0 && this.#fault === undefined) {
      const closer = this.#open.at(-1) === undefined ? ']' : '}';
      if (this.#take(',')) {
        const comma = this.#at - 1;
        if (this.#take(closer)) this.#fail(`Remove the comma before ${closer}.`, comma);
        return;
      }
      // A missing comma belongs to the line of the value before it.
      if (this.#take(closer)) this.#open.pop();
      else this.#fail(`Expected a comma or ${closer}.`, this.#at);
    }
  }

  #name(names: Set<string>): void {
    const at = this.#next();
    if (!this.#take('"')) return this.#fail('Expected a name in double quotes.', at);
    this.#string();
    const name = this.#text.slice(at, this.#at);
    const isEscaped = this.#fault === undefined && name.includes('\\');
    const key: string = isEscaped ? JSON.parse(name) : name.slice(1, -1);
    if (names.has(key)) {
      this.#warn(at, name, 'occurs twice; most readers take the last one');
      this.#duplicate ??= clip(name, MAX_QUOTED);
    }
    names.add(key);
    if (!this.#take(':')) this.#fail('Expected a colon after the name.', this.#at);
  }

  #string(): void {
    for (;;) {
      const at = this.#at++;
      const character = this.#text[at] ?? '\n';
      if (character === '"') return;
      if (character === '\n') return this.#fail('The string has no closing quote.', at);
      if (character < ' ') return this.#fail('Write a tab as \\t, and other controls as \\u….', at);
      if (character !== '\\') continue;
      this.#at = endOf(ESCAPE, this.#text, at);
      if (this.#at === at) return this.#fail('Write a backslash as \\\\.', at);
    }
  }

  #literal(): void {
    const at = this.#next();
    this.#at = endOf(LITERAL, this.#text, at);
    const literal = this.#text.slice(at, this.#at);
    if (literal === '') this.#fail('Expected a value. A string needs double quotes.', at);
    const number = Number(literal);
    const isLong = /^-?\d+$/.test(literal) && !Number.isSafeInteger(number);
    if (isLong || Math.abs(number) === Infinity) {
      this.#warn(at, literal, 'is stored exactly, but JavaScript may round it when it reads it');
    }
  }

  #next(): number {
    return endOf(SPACE, this.#text, this.#at);
  }

  #take(character: string): boolean {
    const at = this.#next();
    if (this.#text[at] !== character) return false;
    this.#at = at + 1;
    return true;
  }

  #fail(message: string, at: number): void {
    this.#fault ??= { at, message };
  }

  #warn(at: number, part: string, what: string): void {
    const shown = clip(part, MAX_QUOTED);
    this.#doubt ??= { at, message: `${shown} ${what}.` };
  }
}
