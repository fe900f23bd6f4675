// Finds what a merge has left behind, in every text file. A formatter can disguise the markers: in
// Markdown, one becomes a cell of a table, and another seven nested quotations.
import type { Finding } from './finding.ts';
import type { Tree } from './tree.ts';

// A line of seven `=` alone may underline a heading, and a conflict always has another marker.
const MARKER = /^[ \t|]*(?:<{7}|>{7}|(?:> ){6}>)(?: |\r?$)|^\|{7}(?: |\r?$)/gm;

export function checkConflictMarkers({ texts }: Tree): readonly Finding[] {
  return [...texts].flatMap(([path, text]) =>
    [...text.matchAll(MARKER)].map(({ index }) => ({
      path,
      line: text.slice(0, index).split('\n').length,
      rule: 'conflict-marker',
      message: 'resolve this merge conflict',
    })),
  );
}
