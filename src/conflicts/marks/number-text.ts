// Whole numbers as short ASCII text without separators. A character holds five bits, the lowest
// first, and a sixth one that says whether more follow.

const DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const BASE = 32;

export function numbersToText(numbers: readonly number[]): string {
  let text = '';
  for (let left of numbers) {
    for (; left >= BASE; left = Math.floor(left / BASE)) text += DIGITS[BASE + (left % BASE)];
    text += DIGITS[left];
  }
  return text;
}

export class NumberReader {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#text.length;
  }

  /** Throws a RangeError at the end of the text, and for anything that is not a number. */
  next(): number {
    let number = 0;
    for (let weight = 1; ; weight *= BASE) {
      const digit = DIGITS.indexOf(this.#text[this.#at++] ?? ' ');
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
