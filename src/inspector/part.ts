// Truncates lists and strings, so that messages stay short.
import { textStart } from '../lib/clip.ts';
import type { TruncatedList } from './messages.ts';

const MAX_NAME = 80;
const MAX_TEXT = 200;
/** JSON needs six bytes for each of these characters, and no page can show them. */
const UNSEEN = /[\p{Cc}\p{Surrogate}]/gu;

export function partOf<T, S>(
  all: readonly T[],
  most: number,
  toSample: (one: T) => S,
): TruncatedList<S> {
  return { shown: all.slice(0, most).map(toSample), more: Math.max(0, all.length - most) };
}

/** Truncates a string, and replaces control characters and lone surrogates with spaces. */
export function short(text: string, most: number = MAX_TEXT): string {
  const isCut = text.length > most;
  return `${textStart(text, most).replace(UNSEEN, ' ').trimEnd()}${isCut ? '…' : ''}`;
}

/** A name may be as long as a database or a host allows. */
export function shortName(name: string): string {
  return short(name, MAX_NAME);
}

export function messageOf(error: unknown): string {
  return short(error instanceof Error ? error.message : String(error));
}
