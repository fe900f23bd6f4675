// Whole numbers as short ASCII text without separators. A character holds five bits, the lowest
// first, and a sixth one that says whether more follow.

const DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const BASE = 32;
const DIGIT_OF_CODE = Array.from({ length: 128 }, (_, code) =>
  DIGITS.indexOf(String.fromCharCode(code)),
);
/** The stack holds the arguments of `String.fromCharCode`. */
const CODES_AT_ONCE = 4096;

export function numbersToText(numbers: readonly number[]): string {
  let text = '';
  const codes: number[] = [];
  for (let left of numbers) {
    for (; left >= BASE; left = Math.floor(left / BASE)) {
      codes.push(DIGITS.charCodeAt(BASE + (left & (BASE - 1))));
    }
    codes.push(DIGITS.charCodeAt(left));
    if (codes.length >= CODES_AT_ONCE) text += String.fromCharCode(...codes.splice(0));
  }
  return text + String.fromCharCode(...codes);
}

export class NumberReader {
  readonly #text: string;
  #at: number;

  constructor(text: string, from = 0) {
    this.#at = from;
    this.#text = text;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#text.length;
  }

  /** Throws a RangeError at the end of the text, and for anything that is not a number. */
  next(): number {
    let number = 0;
    for (let weight = 1; ; weight *= BASE) {
      const digit = DIGIT_OF_CODE[this.#text.charCodeAt(this.#at++)] ?? -1;
      number += (digit % BASE) * weight;
      if (digit < 0 || !Number.isSafeInteger(number)) throw new RangeError('a number is missing');
      if (digit < BASE) return number;
    }
  }

  /** Reads a count, and then as many items. */
  list<T>(read: () => T): readonly T[] {
    const items: T[] = [];
    for (let left = this.next(); left > 0; left--) items.push(read());
    return items;
  }
}
