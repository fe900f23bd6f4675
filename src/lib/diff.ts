// Compares two texts line by line.
/*! jsdiff: Copyright (c) 2009-2015, Kevin Decker. BSD-3-Clause: see LICENSE in the package diff. */
import { diffArrays } from 'diff/lib/diff/array.js';

/** The time grows with the square of the edits, and with the edits times the lines. */
const MAX_EDITS = 2000;
const MAX_COMPARISONS = 100_000_000;

export type DiffLine = readonly [mark: ' ' | '-' | '+', text: string];

/** With too many edits, all lines from the first edit to the last are shown as replaced. */
export function diffLines(before: readonly string[], after: readonly string[]): DiffLine[] {
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && before[head] === after[head]) head++;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const middle = (lines: readonly string[]) => lines.slice(head, lines.length - tail);
  return [
    ...marked(' ', before.slice(0, head)),
    ...diffMiddle(middle(before), middle(after)),
    ...marked(' ', before.slice(before.length - tail)),
  ];
}

function diffMiddle(before: string[], after: string[]): DiffLine[] {
  const maxEditLength = Math.min(MAX_EDITS, MAX_COMPARISONS / (before.length + after.length));
  const changes = diffArrays(before, after, { maxEditLength });
  if (changes === undefined) return [...marked('-', before), ...marked('+', after)];
  return changes.flatMap(({ added, removed, value }) =>
    marked(added ? '+' : removed ? '-' : ' ', value),
  );
}

function marked(mark: DiffLine[0], lines: readonly string[]): DiffLine[] {
  return lines.map((line) => [mark, line]);
}
