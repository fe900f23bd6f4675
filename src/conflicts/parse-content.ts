// Parses the content of a version as JSON, and keeps the text of its numbers.
import { decodeUtf8 } from '../lib/encodings.ts';
import type { Version } from '../versions/index.ts';
import { withNumberTexts } from './number-texts.ts';

/** As deep as the values of `jsonValues`. Only bytes from elsewhere can be deeper. */
const MAX_DEPTH = 1000;

/** Undefined unless the content is JSON of an ordinary depth. @internal */
export function parseContent({
  content,
  contentType = 'application/json',
}: Pick<Version, 'content' | 'contentType'>): unknown {
  if (content === undefined || contentType !== 'application/json') return undefined;
  try {
    const text = decodeUtf8(content);
    const value: unknown = JSON.parse(text);
    const isTooDeep = hasManyBrackets(text) && isDeeperThan(MAX_DEPTH, value);
    return isTooDeep ? undefined : withNumberTexts(value, text);
  } catch {
    return undefined;
  }
}

/** A wide object takes long to walk, and cannot be deep without as many brackets. */
function hasManyBrackets(text: string): boolean {
  if (text.length <= MAX_DEPTH) return false;
  const brackets = /[[{]/g;
  for (let count = 0; count <= MAX_DEPTH; count++) if (!brackets.test(text)) return false;
  return true;
}

function isDeeperThan(depth: number, value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return depth === 0 || Object.values(value).some((part) => isDeeperThan(depth - 1, part));
}
