// Hashes the results of commands, for `verifyContinuously`. That costs the same for any state, so
// members can compare these hashes far more often than digests.
//
// Commands are grouped into windows by their log time. So all members form the same windows, and
// need no entry that tells them where one ends. The messages of errors are left out, because
// versions of Node.js word them differently.
import type { LogEntry } from '../../contracts/index.ts';
import { MAX_WINDOWS, type ResultWindow } from '../../formats/index.ts';

const WINDOW_MS = 250;
/** Only the beginning of a result is hashed: so many values, and so many characters of each. */
const MAX_VALUES = 64;
const MAX_LENGTH = 256;
const FNV_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

type OpenWindow = { -readonly [Name in keyof ResultWindow]: ResultWindow[Name] };

export class OutcomeLog {
  /** True if there are outcomes that were not reported yet. */
  hasNews = false;
  #windows: OpenWindow[] = [];
  /** The number of the last window, counted from log time 0. */
  #number = 0;
  #hash = 0;
  #valuesLeft = 0;

  /** The latest windows, in order. The last one may still grow. */
  get windows(): readonly ResultWindow[] {
    return this.#windows;
  }

  add({ index, timeMs }: Pick<LogEntry, 'index' | 'timeMs'>, result: unknown): void {
    const number = Math.floor(timeMs / WINDOW_MS);
    let window = this.#windows.at(-1);
    if (window === undefined || number !== this.#number) {
      window = { first: index, last: index, hash: FNV_BASIS };
      this.#number = number;
      if (this.#windows.push(window) > MAX_WINDOWS) this.#windows.shift();
    }
    this.#hash = window.hash;
    this.#valuesLeft = MAX_VALUES;
    try {
      this.#addValue(isThrownReply(result) ? [result[1], result[3]] : result);
    } catch {
      // A getter of the result has thrown. That concerns the caller, and must not stop the member.
    }
    window.last = index;
    window.hash = this.#hash >>> 0;
    this.hasNews = true;
  }

  /** Forgets the outcomes of a state that was replaced. */
  clear(): void {
    this.#windows = [];
  }

  #addValue(value: unknown): void {
    this.#valuesLeft--;
    if (typeof value === 'number' && (value | 0) === value) this.#addWord(value);
    else if (typeof value === 'object' && value !== null) this.#addObject(value);
    else if (typeof value !== 'function') this.#addText(String(value));
    this.#addWord((typeof value).charCodeAt(0));
  }

  #addObject(value: object): void {
    if (value instanceof Uint8Array) {
      for (const byte of value.subarray(0, MAX_LENGTH)) this.#addWord(byte);
      return this.#addWord(value.length);
    }
    for (const item of itemsOf(value)) {
      if (this.#valuesLeft <= 0) return;
      this.#addValue(item);
    }
  }

  #addText(text: string): void {
    const end = Math.min(text.length, MAX_LENGTH);
    for (let at = 0; at < end; at++) this.#addWord(text.charCodeAt(at));
    this.#addWord(text.length);
  }

  #addWord(word: number): void {
    const product = Math.imul(this.#hash ^ word, FNV_PRIME);
    this.#hash = product ^ (product >>> 15);
  }
}

function itemsOf(value: object): Iterable<unknown> {
  if (Array.isArray(value) || value instanceof Map || value instanceof Set) return value;
  if (value instanceof Error) return [value.name, Reflect.get(value, 'code')];
  return value instanceof Date ? [value.getTime()] : Object.values(value);
}

/** A defined machine returns an error as `[1, name, message, code]`, also as a combined part. */
function isThrownReply(result: unknown): result is readonly unknown[] {
  if (!Array.isArray(result) || result.length !== 4 || result[0] !== 1) return false;
  return typeof result[1] === 'string' && typeof result[2] === 'string';
}
