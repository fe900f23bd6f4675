// Shortens a difference to its changes and their context, so that one changed character in a long
// value is in view.
import { textStart } from '../../../lib/clip.ts';
import type { DiffLine } from '../../../lib/diff.ts';
import { amount } from '../format.ts';

const CONTEXT_LINES = 3;
const MAX_LINES = 2000;
const LONG_LINE = 400;
const CONTEXT_CHARACTERS = 60;

/** A string says what was left out at its place. */
export function hunksOf(lines: readonly DiffLine[]): (DiffLine | string)[] {
  const shown: (DiffLine | string)[] = [];
  for (let from = 0; from < lines.length;) {
    const isSame = lines[from]?.[0] === ' ';
    let to = from;
    while (to < lines.length && (lines[to]?.[0] === ' ') === isSame) to++;
    const run = lines.slice(from, to);
    if (shown.length >= MAX_LINES) {
      shown.push(
        `${amount(lines.length - from, 'further line is', 'further lines are')} not shown`,
      );
      break;
    }
    shown.push(...(isSame ? context(run, from > 0, to < lines.length) : changes(run)));
    from = to;
  }
  return shown;
}

function context(run: DiffLine[], followsChange: boolean, precedesChange: boolean) {
  const head = followsChange ? CONTEXT_LINES : 0;
  const tail = precedesChange ? CONTEXT_LINES : 0;
  const hidden = run.length - head - tail;
  const clip = ([mark, text]: DiffLine): DiffLine => [mark, clipped(text, 0, LONG_LINE)];
  if (hidden <= CONTEXT_LINES) return run.map(clip);
  const gap = amount(hidden, 'unchanged line', 'unchanged lines');
  return [...run.slice(0, head).map(clip), gap, ...run.slice(head + hidden).map(clip)];
}

/** Pairs each removed line with an added one, and leaves out what two long lines share. */
function changes(run: DiffLine[]): (DiffLine | string)[] {
  const side = (wanted: string) => run.filter(([mark]) => mark === wanted);
  const shorten = (own: DiffLine[], other: DiffLine[], what: string) => {
    const lines = own.slice(0, MAX_LINES / 2).map(([mark, text], at): DiffLine => {
      return [mark, differingPart(text, other[at]?.[1] ?? '')];
    });
    const hidden = own.length - lines.length;
    return hidden === 0
      ? lines
      : [...lines, `${amount(hidden, 'more line', 'more lines')} ${what}`];
  };
  const removed = side('-');
  const added = side('+');
  return [...shorten(removed, added, 'removed'), ...shorten(added, removed, 'added')];
}

function differingPart(text: string, other: string): string {
  if (text.length <= LONG_LINE) return text;
  const shorter = Math.min(text.length, other.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && text[head] === other[head]) head++;
  while (head + tail < shorter && text.at(-1 - tail) === other.at(-1 - tail)) tail++;
  return clipped(text, head - CONTEXT_CHARACTERS, text.length - tail + CONTEXT_CHARACTERS);
}

function clipped(text: string, from: number, to: number): string {
  const part = textStart(text, to).slice(textStart(text, Math.max(0, from)).length);
  return `${from > 0 ? '…' : ''}${part}${to < text.length ? '…' : ''}`;
}
