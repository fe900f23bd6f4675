// Resolvers and people decide about decoded values, in which 1.10 has become 1.1.
// This gives the numbers in their result the text that they had in the sides of the conflict.
import { encodeUtf8 } from '../lib/encodings.ts';
import type { Version } from '../versions/index.ts';
import type { Conflict } from './conflict.ts';
import { isFields } from './json.ts';
import { exactJson, isSameNumber, NumberText, numberTextsIn } from './number-texts.ts';
import { parseContent } from './parse-content.ts';
import { newerSide, otherSide } from './sides.ts';

/** What the later side, the earlier side and their ancestor have in one place. */
type Originals = readonly [newer: unknown, older: unknown, base: unknown];

/** Returns the content of `result`, unless it is JSON and a side has such numbers. @internal */
export function restoreNumbers(
  result: Pick<Version, 'contentType'> & { readonly content: Uint8Array },
  conflict: Conflict<Uint8Array>,
): Uint8Array {
  const newer = newerSide(conflict);
  const sides = [parseContent(conflict[newer]), parseContent(conflict[otherSide(newer)])] as const;
  const texts = numberTextsIn(sides);
  const value = texts.length === 0 ? undefined : parseContent(result);
  if (value === undefined) return result.content;
  // An item may have moved within its list. Its number is then found by its value.
  const rounded = new Map<number, NumberText | undefined>();
  for (const each of texts) {
    const number = Number(each.text);
    if (isSameNumber(each, number)) continue;
    const isUnique = !rounded.has(number) || isSameNumber(rounded.get(number), each);
    rounded.set(number, isUnique ? each : undefined);
  }
  const originals: Originals = [...sides, conflict.base && parseContent(conflict.base)];
  return encodeUtf8(exactJson(restored(value, originals, rounded)));
}

function restored(
  value: unknown,
  originals: Originals,
  rounded: ReadonlyMap<number, NumberText | undefined>,
): unknown {
  if (typeof value === 'number') return originalOf(value, originals) ?? rounded.get(value) ?? value;
  const restoredAt = (name: string | number, part: unknown) => {
    const [newer, older, base] = originals.map((each) => {
      return Object.getOwnPropertyDescriptor(each ?? {}, name)?.value;
    });
    return restored(part, [newer, older, base], rounded);
  };
  if (Array.isArray(value)) return value.map((item, at) => restoredAt(at, item));
  if (!isFields(value)) return value;
  const fields = Object.entries(value).map(([name, part]) => [name, restoredAt(name, part)]);
  return Object.fromEntries(fields);
}

/** If both sides round to the number, a side that has changed it counts first. */
function originalOf(number: number, [newer, older, base]: Originals): unknown {
  const equal = [newer, older].filter((each) => {
    return number === (each instanceof NumberText ? Number(each.text) : each);
  });
  return equal.find((each) => !isSameNumber(each, base)) ?? equal[0];
}
