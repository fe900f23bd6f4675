import { expect, test } from 'vitest';
import { checkConflictMarkers } from '../../tools/tidy/conflict-markers.ts';
import { checkTree } from '../../tools/tidy/tidy.ts';
import { places, writeTree } from '../support/gates/temp-tree.ts';

const [OURS, BASE, MIDDLE, THEIRS] = ['<', '|', '=', '>'].map((sign) => sign.repeat(7));

test.each(['src/a.ts', 'tools/reference/front-page.md', '.ci/run', 'tools/catches.jsonl'])(
  'tidy finds conflict markers in %s',
  (path) => {
    const lines = ['a', `${OURS} HEAD`, `${BASE} base`, MIDDLE, `${THEIRS} 1a2b3c (a subject)`];
    const found = places(checkTree(writeTree({ [path]: lines })));
    expect(found.filter((place) => place.endsWith('conflict-marker'))).toEqual(
      [2, 3, 5].map((line) => `${path}:${line} conflict-marker`),
    );
  },
);

test('tidy finds conflict markers that a formatter has made a table and quotations', () => {
  const lines = [`| ${OURS} HEAD |`, `| ${MIDDLE} |`, `${'> '.repeat(7)}1a2b3c (a subject)`];
  expect(places(checkConflictMarkers(writeTree({ 'a.md': lines })))).toEqual([
    'a.md:1 conflict-marker',
    'a.md:3 conflict-marker',
  ]);
});

test('tidy takes no heading, quotation, binary file or generated page for a conflict', () => {
  const tree = writeTree({
    'a.md': ['Heading', MIDDLE, '> > a quotation', `a marker is ${OURS} HEAD`, `${OURS}<`],
    'a.bin': `\0\n${OURS} HEAD`,
    'docs/api/index.html': `${OURS} HEAD`,
  });
  expect(checkConflictMarkers(tree)).toEqual([]);
});
